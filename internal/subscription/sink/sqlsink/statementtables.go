package sqlsink

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// statementTables returns the tables whose rows the custom statements produce. It fails unless these are all that the
// statements write, because a rebuild would otherwise repeat their effects.
func (p *Plan) statementTables(x *Syntax) (tables []string, err error) {
	changedBy := make([][]string, len(p.Statements))
	for i, s := range p.Statements {
		writes, complete := x.Writes(s.SQL)
		for _, w := range writes {
			if x.Embedded {
				w.Table = w.Table[len(w.Table)-1:] // the only schema is main
			}
			table := strings.Join(w.Table, ".")
			complete = complete && len(w.Table) <= 2 && strings.Count(table, ".") < len(w.Table) // or SplitName would misread it
			if w.Verb == "insert" || w.Verb == "merge" {
				tables = append(tables, table)
			} else {
				changedBy[i] = append(changedBy[i], table)
			}
		}
		if !complete {
			return nil, errs.New(errs.Invalid, "cannot determine which tables %s writes", s.Field)
		}
	}
	slices.Sort(tables)
	tables = slices.Compact(tables)
	for i, changed := range changedBy {
		for _, table := range changed {
			if !slices.Contains(tables, table) {
				return nil, errs.New(errs.Invalid, "%s changes table %s, into which no statement inserts", p.Statements[i].Field, table)
			}
		}
	}
	for i, table := range tables {
		if _, name := SplitName(table); indexOfTable(tables, name) != i {
			return nil, errs.New(errs.Invalid, "the statements write %s and another table of that name; use the same spelling throughout", table)
		}
	}
	return tables, nil
}

// indexOfTable returns the index of the first table that has the given unqualified name, or -1.
func indexOfTable(tables []string, name string) int {
	return slices.IndexFunc(tables, func(table string) bool {
		_, own := SplitName(table)
		return strings.EqualFold(own, name)
	})
}
