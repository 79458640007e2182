package cdc

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// ExcludedNames returns the sorted column names that exclude_columns lists for a table, in lower case if the database
// ignores case. A nil Database excludes nothing.
func (d *Database) ExcludedNames(schema, table string) (names []string) {
	if d == nil {
		return nil
	}
	rel := &Relation{Schema: schema, Table: table}
	for _, entry := range d.Excluded {
		_, name := resource.SplitColumn(entry)
		if !d.refersTo(entry, rel, name) {
			continue
		}
		if d.CaseInsensitive {
			name = strings.ToLower(name)
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// WithExcluded returns the relation with Column.Excluded set as excluded reports for each column index. It returns a
// copy if any flag changes, because relations are immutable.
func (rel *Relation) WithExcluded(excluded func(i int) bool) *Relation {
	result := rel
	for i := range rel.Columns {
		if flag := excluded(i); flag != rel.Columns[i].Excluded {
			if result == rel {
				clone := *rel
				clone.Columns = slices.Clone(rel.Columns)
				result = &clone
			}
			result.Columns[i].Excluded = flag
		}
	}
	return result
}

// ResumeKey returns what a checkpoint may store of the last key that a snapshot has read. Checkpoints are written to
// the log, so the result is nil if a key column is excluded; an interrupted snapshot of that table starts over.
// The same applies to a key with invalid UTF-8, which JSON would replace with a character that sorts differently.
func (s *Streams) ResumeKey(rel *Relation, key []string) []string {
	if s.Events != nil && s.Events.Table(rel).refused != "" {
		return nil
	}
	if slices.ContainsFunc(key, func(text string) bool { return !utf8.ValidString(text) }) {
		return nil
	}
	return key
}

// SuspectedRename compares the column names of a table before and after a change that the source could not observe,
// such as a table swap. It returns why an excluded column may now have a name that is not excluded, or "".
//
// A rename keeps a column's position. The new layout is therefore trusted if no excluded column is missing, no column
// has moved past an excluded one, and no new column is directly in front of one, where the original would be if it
// had been renamed and its name reused.
func SuspectedRename(before, after []string, excluded func(name string) bool) string {
	preceding, total := map[string]int{}, 0 // the number of excluded columns in front of each captured column
	for _, name := range before {
		if excluded(name) {
			total++
		} else {
			preceding[name] = total
		}
	}
	seen, reason := 0, ""
	for i, name := range after {
		count, known := preceding[name]
		switch {
		case excluded(name):
			seen++
		case known && count != seen:
			reason = "column " + name + " changed places with an excluded column"
		case !known && seen < total && i+1 < len(after) && excluded(after[i+1]):
			reason = "new column " + name + " is in the position of an excluded column"
		}
	}
	if seen < total {
		return MissingExcluded(before, after, excluded)
	}
	return reason
}

// MissingExcluded describes the first excluded column of before that after lacks, or returns "".
func MissingExcluded(before, after []string, excluded func(name string) bool) string {
	for _, name := range before {
		if excluded(name) && !slices.Contains(after, name) {
			return "excluded column " + name + " no longer exists"
		}
	}
	return ""
}

// ContainsAll reports whether columns contains every one of names.
func ContainsAll(columns, names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(columns, name) })
}

// UncertainExclusion returns the error that stops a source which cannot tell which columns hold excluded data.
func UncertainExclusion(table, reason string, columns []string) error {
	return &source.StopError{Message: fmt.Sprintf("cannot tell which columns of %s hold excluded data: %s (columns: %s). "+
		"Update exclude_columns to the table's current column names, or, if it is already correct, resume the source "+
		"with --confirm-exclusions. If the table has changed again since, also resync the source",
		table, reason, strings.Join(columns, ", "))}
}

// RenameWarning returns the status warning for a column that is excluded only because of an earlier name.
func RenameWarning(table, column, entry string) string {
	return fmt.Sprintf("column %s of %s is excluded because it was renamed from %s; update exclude_columns",
		column, table, entry)
}

// CheckNewColumns returns a *source.StopError if a table that a pattern selects would start to capture a column that is
// named like an excluded column of any table. The table may be a detached partition, a copy, or the excluded column's
// own table under a new name, which the source cannot always trace. added lists the columns in question, and renamed
// the names that excluded columns have got by a rename.
func (d *Database) CheckNewColumns(schema, table string, added, renamed []string) error {
	rel := &Relation{Schema: schema, Table: table}
	for _, column := range added {
		same := func(name string) bool { return d.sameName(name, column) }
		listed := func(entry string) bool {
			_, name := resource.SplitColumn(entry)
			return same(name)
		}
		if (slices.ContainsFunc(d.Excluded, listed) || slices.ContainsFunc(renamed, same)) && !d.Excludes(rel, column) {
			return &source.StopError{Message: fmt.Sprintf("column %[3]s of %[1]s.%[2]s is new to the source and is named like an "+
				"excluded column, so it may hold excluded data. Add %[1]s.%[2]s.%[3]s to exclude_columns, or the table to "+
				"exclude_tables. To capture the column, resume the source with --confirm-exclusions", schema, table, column)}
		}
	}
	return nil
}
