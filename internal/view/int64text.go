package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// mayStoreInt64 reports whether a column has no type, and may receive a 64-bit integer of a state.
func (p *plan) mayStoreInt64(column int) bool {
	x := p.valueOf(column)
	return x != nil && x.mayStoreInt64
}

// hasInt64 reports whether such a column has held one, and whether it has held only numbers.
func (p *plan) hasInt64(column int) (has, onlyNumbers bool) {
	x := p.valueOf(column)
	has = x != nil && x.hasInt64.Load()
	return has, has && !x.hasText.Load()
}

// valueOf returns the expression of a column in a view with states, or nil if the column is built in.
func (p *plan) valueOf(column int) *expression {
	if i := column - p.builtins; 0 <= i && i < len(p.values) {
		return p.values[i]
	}
	return nil
}

// int64Columns returns the names of those columns that have held such an integer, and of those that have held text.
func (p *plan) int64Columns() (names, withText []string) {
	for _, x := range p.values {
		if x.hasInt64.Load() {
			names = append(names, x.name)
		}
		if x.hasText.Load() {
			withText = append(withText, x.name)
		}
	}
	return names, withText
}

// restoreInt64Columns restores what Int64Columns has returned.
func (p *plan) restoreInt64Columns(names, withText []string) {
	for _, x := range p.values {
		x.hasInt64.Store(slices.Contains(names, x.name))
		x.hasText.Store(slices.Contains(withText, x.name))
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
