package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
)

// lacksInt64Text reports whether a table must be built again, because it may have rows for which the 64-bit integers of
// Protobuf states were only numbers, as in release 0.5. An expression that needed their text has either failed, or is
// one that MayUseInt64Text reports. The caller holds s.mu.
func (s *Store) lacksInt64Text(t *table) bool {
	p := &t.progress
	hadText := p.Int64Text && !p.Unmarked
	mayNeedText := t.plan.mayUseInt64Text || p.Errors > 0
	if hadText || !mayNeedText {
		return false
	}
	d := s.deploymentOf(&t.def)
	return d.HasProtobufStates && !d.HasUnmarkedStates
}

func anyMayUseInt64Text(all []*expression) bool {
	return slices.ContainsFunc(all, func(x *expression) bool { return x.MayUseInt64Text() })
}

// convertResult is like convert, but a column without a type stores a state's uint64 as text if it is too large for SQLite.
func (m *mapper) convertResult(x *expression, value filter.Result, columnType string) (any, error) {
	stored, err := convert(value, columnType)
	if err != nil && columnType == "" && value.Kind == filter.Number && x.IsInt64(&m.scope) {
		return value.Text, nil
	}
	return stored, err
}
