package cdc

import (
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
)

// Splitter decides where a transaction is split into parts. The zero value is ready for use.
type Splitter struct {
	bytes  int
	shapes shapeSet
}

// Split must be called after each change. events holds the events of the current part, and those from index before on
// belong to the change. It reports whether the change must start a new part, because the commit would exceed the bounds
// or have rows of one table under two definitions. The caller must then emit events[:before].
func (s *Splitter) Split(events []source.Event, before int, bounds Bounds) bool {
	if before == 0 {
		s.restart(events)
		return false
	}
	if s.add(events[before:]) && bounds.fit(len(events), s.bytes) {
		return false
	}
	s.restart(events[before:])
	return true
}

func (s *Splitter) restart(events []source.Event) {
	s.bytes, s.shapes = 0, shapeSet{}
	s.add(events)
}

// add accounts for events, and reports whether their shapes agree with those of the earlier ones.
func (s *Splitter) add(events []source.Event) (consistent bool) {
	consistent = true
	for i := range events {
		s.bytes += SizeOf(&events[i])
		if _, conflict := s.shapes.add(events[i].Table); conflict {
			consistent = false
		}
	}
	return consistent
}

// shapeSet holds the shape of each table in a commit. It does not allocate for a few tables.
type shapeSet struct {
	last *tabledef.Table
	few  [8]*tabledef.Table
	more map[tableKey]*tabledef.Table
}

// add records a shape, which may be nil. It reports whether its table is new to the set, or has a different shape.
func (s *shapeSet) add(shape *tabledef.Table) (added, conflict bool) {
	if shape == s.last || shape == nil {
		return false, false
	}
	s.last = shape
	key := keyOf(shape)
	for i, known := range s.few {
		if known == nil || keyOf(known) == key {
			s.few[i] = shape
			return known == nil, known != nil && !sameShape(known, shape)
		}
	}
	if s.more == nil {
		s.more = map[tableKey]*tabledef.Table{}
	}
	known := s.more[key]
	s.more[key] = shape
	return known == nil, known != nil && !sameShape(known, shape)
}
