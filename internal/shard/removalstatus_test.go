package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestRemovals blocks compaction. Removed events must be reported, with their age, until they have left the files.
func TestRemovals(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.fill("x", recentSegments+3)
	eventually(t, func() bool { return len(r.s.ix.Ingested()) > recentSegments })
	if got := r.s.RemovalStatus(); got != (RemovalStatus{}) {
		t.Fatalf("%+v before any removal", got)
	}
	first := r.s.ix.Ingested()[0]
	list := twoOfThree(first)
	r.s.maint.compactMu.Lock()
	err := r.s.Remove(t.Context(), func(next *event.Removal) error {
		next.Topics, next.Lists = []event.TopicRemoval{{Topic: "filler", Offset: first.LastOffset}}, []event.RemovalList{list}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := r.s.RemovalStatus(); got.Events != list.Offsets.Len() || !got.Oldest.Equal(r.clock.Now()) || got.Freed != 0 {
		t.Errorf("%+v while %d events wait", got, list.Offsets.Len())
	}
	r.s.maint.compactMu.Unlock()
	eventually(t, func() bool {
		got := r.s.RemovalStatus()
		return got.Events == 0 && got.Oldest.IsZero() && got.Freed > 0
	})
}

// TestOneSegmentFails corrupts one of three segments that are due for compaction. That is reported, and the others are
// compacted.
func TestOneSegmentFails(t *testing.T) {
	testkit.PlainSegments(t, "it finds an event in the file")
	r := newFixture(t)
	corruptions := make(chan error, 100)
	r.o.Listener.OnCorruption = func(err error) { corruptions <- err }
	r.open().mustServe()
	defer r.close()
	r.fill("x", recentSegments+4)
	eventually(t, func() bool { return len(r.s.ix.Ingested()) > recentSegments+1 })
	marks := r.s.ix.Ingested()[:3]
	r.corruptEvent(r.s.Segments()[0])
	err := r.s.Remove(t.Context(), func(next *event.Removal) error {
		next.Topics = []event.TopicRemoval{{Topic: "filler", Offset: marks[2].LastOffset}}
		for _, m := range marks {
			next.Lists = append(next.Lists, twoOfThree(m))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, func() bool { return len(corruptions) > 0 && r.s.Segments()[2].Generation > 0 })
	if _, ok := corruptSegment(<-corruptions); !ok || r.s.Segments()[0].Generation > 0 || r.s.Segments()[1].Generation == 0 {
		t.Errorf("%+v", r.s.Segments()[:3])
	}
	list := twoOfThree(marks[0])
	if got := r.s.RemovalStatus(); got.Events != list.Offsets.Len() || got.Oldest.IsZero() {
		t.Errorf("%+v while the corrupt segment waits", got)
	}
	if _, _, err := r.s.ErasedUpTo(); err != nil {
		t.Error(err)
	}
}
