package entity

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
)

// The log omits the events before a tombstone, and a handler's session must not skip a revision.
func TestStaleSessionIsDroppedIfATombstoneHidesEvents(t *testing.T) {
	for tombstone, wantWarm := range map[uint64]bool{2: true, 3: false} {
		s := newHarness(t, &gestav1.EntityKind{NewLife: true})
		s.events = [][]byte{nil}
		s.send("a")
		s.respond(true)
		e := s.core.entities.kinds["k"].entities["a"]
		e.staleSession = e.session
		s.core.Execute(s.newCall("a", "{}", false))
		l := s.core.Take().Loads[0]
		l.Result = event.LoadResult{Base: tombstone, Revision: tombstone, Deleted: true, Events: [][]byte{nil}}
		s.core.Loaded(l)
		s.settle()
		if len(s.tasks) != 1 || (s.tasks[0].Base == Warm) != wantWarm {
			t.Errorf("after a tombstone at revision %d, the tasks are %+v", tombstone, s.tasks)
		}
	}
}
