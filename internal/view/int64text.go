package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

func anyMayUseInt64Text(all []*expression) bool {
	return slices.ContainsFunc(all, func(x *expression) bool { return x.MayUseInt64Text() })
}

// int64Columns returns the values of progress.Int64Columns and progress.StateTextColumns.
func (t *table) int64Columns() (names, withText []string) {
	for _, x := range t.plan.values {
		if x.hasInt64.Load() {
			names = append(names, x.name)
		}
		if x.hasText.Load() {
			withText = append(withText, x.name)
		}
	}
	return names, withText
}

// loadInt64Columns restores what int64Columns has returned.
func (t *table) loadInt64Columns() {
	for _, x := range t.plan.values {
		x.hasInt64.Store(slices.Contains(t.progress.Int64Columns, x.name))
		x.hasText.Store(slices.Contains(t.progress.StateTextColumns, x.name))
	}
}

// convertResult is like convert, but records that a column without a type has a 64-bit integer of a state. It stores a
// uint64 as text if that is too large for SQLite.
func (m *mapper) convertResult(x *expression, value filter.Result, columnType string) (any, error) {
	stored, err := convert(value, columnType)
	if _, isText := stored.(string); isText && x.mayStoreInt64 {
		x.hasText.Store(true)
	}
	isRecorded := err == nil && x.hasInt64.Load()
	if !x.mayStoreInt64 || isRecorded || value.Kind != filter.Number || !x.IsInt64(&m.scope) {
		return stored, err
	}
	x.hasInt64.Store(true)
	if err != nil {
		x.hasText.Store(true)
		return value.Text, nil
	}
	return stored, nil
}
