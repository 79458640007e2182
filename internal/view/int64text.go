package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// lacksInt64Text reports whether a table must be built again, because it may have rows for which the 64-bit integers of
// Protobuf states were only numbers, as in release 0.5. An expression that needed their text has either failed, or is
// one that MayUseInt64Text reports. Such a table has also not recorded its Int64Columns. The caller holds the read lock.
func (t *table) lacksInt64Text(states States) bool {
	p := &t.progress
	if p.Int64Text && !p.Unmarked {
		return false
	}
	if !t.plan.mayUseInt64Text && p.Errors == 0 && !t.mayHaveInt64Columns() {
		return false
	}
	d := t.def.deployment(states)
	return d.HasProtobufStates && !d.HasUnmarkedStates
}

func anyMayUseInt64Text(all []*expression) bool {
	return slices.ContainsFunc(all, func(x *expression) bool { return x.MayUseInt64Text() })
}

// mayHaveInt64Columns reports whether a column without a type has held a number that may come from a state.
func (t *table) mayHaveInt64Columns() bool {
	for i, x := range t.plan.values {
		if x.mayStoreInt64 && !t.onlyText[t.plan.builtins+i].Load() {
			return true
		}
	}
	return false
}

// HasInt64 reports whether a column without a type has held a 64-bit integer of a Protobuf state, and whether it has
// held only numbers. Both change before the value is committed.
func (t *Table) HasInt64(column int) (has, onlyNumbers bool) {
	p := t.t.plan
	i := column - p.builtins
	has = 0 <= i && i < len(p.values) && p.values[i].hasInt64.Load()
	return has, has && !p.values[i].hasText.Load()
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
