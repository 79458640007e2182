package indexes

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	// minCountedRows is the size that a smaller table is assumed to have, because it can grow quickly.
	minCountedRows = 16
	// minDistinct is the number of values that a column is assumed to have at least.
	minDistinct = 3
	// fewValues is the number of values below which a column's rare values count more than its common ones.
	fewValues = 50
	// maxDrift is the factor by which a count may change before it is saved again, which recompiles all statements.
	maxDrift = 1.25
)

// Counts has, by the name of an index, the number of its entries, followed by the typical number of entries that
// share each prefix of its columns.
type Counts map[string][]int64

// Rows returns the number of rows in the table.
func (c Counts) Rows() (rows int64) {
	for _, counts := range c {
		rows = max(rows, counts[0])
	}
	return rows
}

// Resembles reports whether the counts are so close to others that saving them is not worthwhile.
func (c Counts) Resembles(other Counts) bool {
	isClose := func(a, b int64) bool { return float64(max(a, b)) <= maxDrift*float64(min(a, b)) }
	return maps.EqualFunc(c, other, func(a, b []int64) bool { return slices.EqualFunc(a, b, isClose) })
}

// Covers reports whether there are counts for all b-trees among some indexes.
func (c Counts) Covers(all []Index) bool {
	return !slices.ContainsFunc(all, func(x Index) bool {
		tree, isTree := x.(treeIndex)
		return isTree && c[sqlite.Unquote(tree.name)] == nil
	})
}

// Count counts the b-trees among the indexes of a table.
func Count(conn *sqlite.Conn, n Names, all []Index) (Counts, error) {
	c := Counts{}
	for _, x := range all {
		tree, isTree := x.(treeIndex)
		if !isTree {
			continue
		}
		counts, err := countIndex(conn, tree.Source(n), tree)
		if err != nil {
			return nil, err
		}
		c[sqlite.Unquote(tree.name)] = counts
	}
	return c, nil
}

func countIndex(conn *sqlite.Conn, table string, x treeIndex) ([]int64, error) {
	columns := x.terms
	entries := table + x.where()
	sql := "select count(*) from " + entries
	for i := range columns {
		values := entries
		if hasDuplicates := !x.unique || i < len(columns)-1; hasDuplicates {
			values = "(select distinct " + strings.Join(columns[:i+1], ", ") + " from " + entries + ")"
		}
		sql += "; select count(*) from " + values
	}
	var counts []int64
	err := conn.Query(sql, func(row *sqlite.Stmt) error {
		counts = append(counts, row.Column(0).Int())
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i := 1; i < len(counts); i++ {
		distinct := max(counts[i], minDistinct)
		matches := (counts[0] + distinct/2) / distinct
		if distinct < fewValues {
			typical, err := typicalMatches(conn, entries, columns[:i])
			if err != nil {
				return nil, err
			}
			matches = min(matches, max(typical, counts[0]/fewValues))
		}
		counts[i] = max(min(matches, counts[i-1]), 1)
	}
	counts[0] = max(counts[0], minCountedRows)
	if x.versioned { // an offset identifies a version
		counts = append(counts, 1, 1, 1)
	}
	return counts, nil
}

// typicalMatches returns the geometric mean of the numbers of entries that share a value, or 0 if there is only one value.
// A column such as a status is indexed for its rare values, for which the average would make the planner scan the table.
//
// With 999,900 orders that are done and 100 that are open, the average is 500,000, and the geometric mean 10,000.
func typicalMatches(conn *sqlite.Conn, entries string, columns []string) (matches int64, err error) {
	groups := "select count(*) as n from " + entries + " group by " + strings.Join(columns, ", ")
	err = conn.Query("select round(exp(avg(ln(n)))) from ("+groups+") having count(*) > 1", func(row *sqlite.Stmt) error {
		matches = row.Column(0).Int()
		return nil
	})
	return matches, err
}
