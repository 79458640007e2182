package mysql

import (
	"slices"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// lineage tracks the excluded columns of a table at the checkpoint's position. MySQL has no stable column identifiers,
// so renames are followed through the ALTER TABLE statements in the binlog, and every column layout is compared with
// the previous one to detect changes that the binlog does not explain. All names are in lower case.
//
// It is stored as a JSON merge patch, so no field may be omitted and none may be a map.
type lineage struct {
	// Entries are the column names that exclude_columns lists.
	Entries []string `json:"entries"`
	// Aliases are the other names that excluded columns have had.
	Aliases []alias `json:"aliases"`
	// Columns is the last verified layout, with later renames and drops applied.
	Columns []string `json:"columns"`
	// Altered reports that an ALTER TABLE statement explains differences from Columns. Replaced overrides it: the table
	// was swapped or recreated, or part of the binlog was skipped.
	Altered  bool `json:"altered"`
	Replaced bool `json:"replaced"`
	// EditedAt is the server's GTID set when exclude_columns was last edited or confirmed, until the stream has passed
	// it. Earlier transactions use the names of their time, so removed entries still apply to them.
	EditedAt string `json:"edited_at"`
	// Approved is the layout that the operator confirmed at EditedAt, if any.
	Approved []string `json:"approved"`
	// Confirmed reports that the operator explicitly confirmed exclude_columns at EditedAt, which also covers table
	// renames up to that position.
	Confirmed bool `json:"confirmed"`
}

// alias is a name that is excluded because of an entry in exclude_columns.
type alias struct {
	Name  string `json:"name"`
	Entry string `json:"entry"`
}

// excludes reports whether the column with this name is excluded.
func (l *lineage) excludes(name string) bool { return len(l.excludedBy(name)) > 0 }

// excludedBy returns the entries of exclude_columns that exclude the named column, directly or through a rename.
func (l *lineage) excludedBy(name string) (entries []string) {
	if slices.Contains(l.Entries, name) {
		entries = append(entries, name)
	}
	for _, a := range l.Aliases {
		if a.Name == name {
			entries = append(entries, a.Entry)
		}
	}
	return entries
}

func (l *lineage) addAlias(a alias) {
	if !slices.Contains(l.Aliases, a) {
		l.Aliases = append(slices.Clone(l.Aliases), a)
	}
}

// edit replaces the entries after an operator has edited exclude_columns. at is the server's current GTID set. It
// reports whether a renamed column is no longer excluded as a result, which requires a new snapshot.
func (l *lineage) edit(entries []string, at string) (releases bool) {
	releases = slices.ContainsFunc(l.Aliases, func(a alias) bool {
		return !slices.Contains(entries, a.Entry) && !slices.Contains(entries, a.Name)
	})
	for _, entry := range l.Entries {
		if !slices.Contains(entries, entry) {
			l.addAlias(alias{entry, entry})
		}
	}
	l.Entries, l.EditedAt = entries, at
	return releases
}

// finishEdit completes an edit once the stream has passed EditedAt.
func (l *lineage) finishEdit() {
	l.Aliases = slices.DeleteFunc(slices.Clone(l.Aliases), func(a alias) bool {
		return !slices.Contains(l.Entries, a.Entry)
	})
	if l.Approved != nil {
		l.Columns, l.Altered, l.Replaced = l.Approved, false, false
	}
	l.EditedAt, l.Approved, l.Confirmed = "", nil, false
}

// alter applies the result of statement.columnRenames.
func (l *lineage) alter(renames map[string]string) {
	before := *l
	for from, to := range renames {
		for _, entry := range before.excludedBy(from) {
			if to != "" {
				l.addAlias(alias{to, entry})
			}
		}
	}
	l.Columns, l.Altered = nil, true
	for _, name := range before.Columns {
		if to, changed := renames[name]; !changed {
			l.Columns = append(l.Columns, name)
		} else if to != "" {
			l.Columns = append(l.Columns, to)
		}
	}
}

// observe verifies a layout and makes it the current one. It returns a reason instead if excluded data may be in a
// column that is not excluded.
func (l *lineage) observe(columns []string) (suspicion string) {
	switch {
	case slices.Equal(columns, l.Approved):
	case l.Altered && !l.Replaced:
		suspicion = cdc.MissingExcluded(l.Columns, columns, l.excludes)
	default:
		suspicion = cdc.SuspectedRename(l.Columns, columns, l.excludes)
	}
	if suspicion == "" {
		l.Columns, l.Altered, l.Replaced = columns, false, false
	}
	return suspicion
}
