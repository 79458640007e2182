package cdc

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// AmbiguousKeyNotes returns the status note, if any, for key columns in which different values can have the same text.
func AmbiguousKeyNotes(columns []string, remedy string) []string {
	if len(columns) == 0 {
		return nil
	}
	note := "different values of key column " + slices.Min(columns) + " can have the same text, " +
		"and the source cannot distinguish rows that differ only in such values; if there are any, " + remedy
	if len(columns) > 1 {
		note += fmt.Sprintf(" (%d columns are affected)", len(columns))
	}
	return []string{note}
}

// UncertainKeys holds the keys of a lookup that a query may miss, because their text does not identify the stored value.
type UncertainKeys struct {
	Table   *tabledef.Table
	Yield   func(tabledef.Row) error // receives the result of the lookup
	missing map[string]bool
}

// Add adds a key before the query.
func (u *UncertainKeys) Add(key []tabledef.Value) {
	if u.missing == nil {
		u.missing = map[string]bool{}
	}
	u.missing[fmt.Sprintf("%q", key)] = true
}

// Found yields a row of the query.
func (u *UncertainKeys) Found(row tabledef.Row) error {
	if len(u.missing) > 0 {
		delete(u.missing, u.keyOf(row))
	}
	return u.Yield(row)
}

// ScanMissing scans the table for the keys that the query has not found, if there are any.
func (u *UncertainKeys) ScanMissing(ctx context.Context, r tabledef.RowReader) error {
	if len(u.missing) == 0 {
		return nil
	}
	return r.Scan(ctx, u.Table, func(row tabledef.Row) error {
		if u.missing[u.keyOf(row)] {
			return u.Yield(row)
		}
		return nil
	})
}

func (u *UncertainKeys) keyOf(row tabledef.Row) string {
	var key []tabledef.Value
	for _, name := range u.Table.Key {
		key = append(key, row[u.Table.Index(name)])
	}
	return fmt.Sprintf("%q", key)
}
