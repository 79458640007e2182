package resource

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// checkCaptured rejects the fields that would make a captured view differ from its table.
func (v *View) checkCaptured(report reportFunc) {
	if !v.Captured {
		return
	}
	const removeOne = "remove one of the two"
	reportConflicts(report, "captured", []conflict{
		{"types", len(v.Types) > 0, "select rows with where"},
		{"delete", v.Delete != "", "deleted rows leave the view anyway, and where selects the others"},
		{"rules", len(v.Rules) > 0, removeOne},
		{"split", v.Split != "", removeOne},
		{"per_event", v.PerEvent, removeOne},
		{"with_state", v.WithState, removeOne},
	})
}

// CheckCapturedTable returns an error if a captured view cannot follow the table of a topic. definitions lists the topic's
// retained definitions in log order, and is not empty.
func CheckCapturedTable(definitions []*tabledef.Table) error {
	newest := definitions[len(definitions)-1]
	switch {
	case slices.ContainsFunc(definitions, func(t *tabledef.Table) bool { return t.KeyPrefix != "" }):
		return fmt.Errorf("topic %s can hold several tables; give each its own topic, with {table} in the topic of source %s",
			newest.Topic, newest.Source)
	case len(newest.Key) == 0:
		return fmt.Errorf("table %s has no key to identify its rows; add a primary key", newest.QualifiedName())
	case len(newest.Columns) > maxViewColumns:
		return fmt.Errorf("table %s has %d columns, and a view can have %d; list some in exclude_columns of source %s",
			newest.QualifiedName(), len(newest.Columns), maxViewColumns, newest.Source)
	}
	return nil
}

// CapturedNames returns the names that the columns of a captured table have in the view. A name that is taken gets
// trailing underscores. SQL ignores the case of names.
func (v *View) CapturedNames(columns []string) []string {
	taken := map[string]bool{}
	for _, name := range append(v.ReservedColumns(), keys(v.Columns)...) {
		taken[strings.ToLower(name)] = true
	}
	names := slices.Clone(columns)
	var colliding []int
	for i, name := range names {
		if taken[strings.ToLower(name)] {
			colliding = append(colliding, i)
		}
		taken[strings.ToLower(name)] = true
	}
	for _, i := range colliding {
		for taken[strings.ToLower(names[i])] {
			names[i] += "_"
		}
		taken[strings.ToLower(names[i])] = true
	}
	return names
}
