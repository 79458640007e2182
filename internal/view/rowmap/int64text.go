package rowmap

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// HasInt64 reports whether a column without a type has held a 64-bit integer of a state, and whether it has held only
// numbers.
func (p *Plan) HasInt64(column int) (has, onlyNumbers bool) {
	x := p.valueOf(column)
	has = x != nil && x.hasInt64.Load()
	return has, has && !x.hasText.Load()
}

// valueOf returns the expression of a column in a view with states, or nil if the column is built in.
func (p *Plan) valueOf(column int) *expression {
	if i := column - p.builtins; 0 <= i && i < len(p.values) {
		return p.values[i]
	}
	return nil
}

// Int64Columns returns the names of those columns that have held such an integer, and of those that have held text.
func (p *Plan) Int64Columns() (names, withText []string) {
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

// RestoreInt64Columns restores what Int64Columns has returned.
func (p *Plan) RestoreInt64Columns(names, withText []string) {
	for _, x := range p.values {
		x.hasInt64.Store(slices.Contains(names, x.name))
		x.hasText.Store(slices.Contains(withText, x.name))
	}
}

// convertResult is like convert, but records that a column without a type has a 64-bit integer of a state. It stores a
// uint64 as text if that is too large for SQLite.
//
// Release 0.4 stored these integers as text, so its programs query `cents = '0'`. That matches the number 0 only
// because the query knows from this record to compare both forms.
func (m *Mapper) convertResult(x *expression, value filter.Result, columnType string) (any, error) {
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
