package shard

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// A later rewrite does not reopen a complete erasure, but a fetched file may.
func TestErasedUpToDuringFileChanges(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	before, _, _ := r.s.ErasedUpTo()
	for _, step := range []struct {
		dir  string
		want uint64
	}{{compactDir, before}, {incomingDir, 0}, {compactDir, 0}} {
		dir := filepath.Join(r.s.o.Dir, step.dir)
		if err := r.s.o.FS.MkdirAll(filepath.Join(dir, "copy")); err != nil {
			t.Fatal(err)
		}
		upTo, known, err := r.s.ErasedUpTo()
		if err != nil || before == 0 || upTo != step.want || known != (step.want > 0) {
			t.Errorf("with a copy in %s, got %d, %t and %v; want %d", step.dir, upTo, known, err, step.want)
		}
		if err := r.s.o.FS.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRemovedStream deletes a stream with its history. The stream accepts new events, readers with any filter see the
// tombstone, and the files keep the events until they are compacted.
func TestRemovedStream(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "x", "y"))
	r.mustAppend(event.NewErasureTombstone("a", "1", "gone", event.Expect{Kind: event.Exact, Revision: 2}, time.Unix(1, 0)))
	r.mustAppend(one("a", "1", event.Expect{Kind: event.Exact, Revision: 3}, "z"))
	span := Span{Topic: []byte("a"), Key: []byte("1"), First: 1, End: 3}
	if e, err := r.s.Extent(span); err != nil || e.Events != 2 || e.First.IsZero() {
		t.Errorf("%+v %v", e, err)
	}
	var x Selection
	if next, err := r.s.SelectSpan(&x, span, 1); err != nil || next != 2 || x.Len() != 1 {
		t.Fatal(next, x.Len(), err)
	}
	if next, err := r.s.SelectSpan(&x, Span{Topic: span.Topic, Key: span.Key, First: 2, End: 3}, 9); err != nil || next != 3 || x.Len() != 2 {
		t.Fatal(next, x.Len(), err)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, true); err != nil {
		t.Fatal(err)
	}
	removal := r.s.LastRemoval()
	until(t, "the events are erased from the files", func() bool {
		upTo, known, err := r.s.ErasedUpTo()
		return err == nil && known && upTo >= removal
	})
	for _, s := range r.s.Segments()[:1] {
		if s.Generation != removal {
			t.Errorf("segment %d has generation %d, and not %d", s.First, s.Generation, removal)
		}
	}
	if ids := r.ids(); !slices.Equal(ids, []string{"gone", "z"}) {
		t.Errorf("%v are left", ids)
	}
	for _, spec := range []event.ReadSpec{
		{Scope: event.ScopeTopic, Topic: []byte("a"), Types: [][]byte{[]byte("none")}},
		{Scope: event.ScopeAll, Tags: [][]byte{[]byte("none")}},
		{Scope: event.ScopeTopic, Topic: []byte("a"), Types: [][]byte{[]byte("none")}, Tags: [][]byte{[]byte("none")}},
	} {
		spec.Removals = true
		if found, err := r.read(spec); err != nil || len(found) != 1 {
			t.Errorf("%d events, %v", len(found), err)
		}
	}
	_, err := r.s.Load(context.Background(), event.LoadSpec{Topic: []byte("a"), Key: []byte("1"), MaxBytes: 1 << 20})
	if err != nil {
		t.Errorf("what follows the removal is an entity of its own: %v", err)
	}
}

// TestDeletedEventsAreDeduplicated deletes events within the deduplication window. A late retry must be recognized until they are erased.
func TestDeletedEventsAreDeduplicated(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "x"))
	r.mustAppend(one("a", "1", event.Expect{}, "newest"))
	for _, hold := range []bool{true, false} {
		x := Selection{Hold: hold}
		if _, err := r.s.SelectSpan(&x, Span{Topic: []byte("a"), Key: []byte("1"), First: 1, End: 2}, 9); err != nil {
			t.Fatal(err)
		}
		if err := r.s.RemoveSelected(t.Context(), &x, !hold); err != nil {
			t.Fatal(err)
		}
		if segments := len(r.s.Segments()); hold && segments > 1 {
			t.Errorf("a removal for which files wait has made %d segments", segments)
		}
		if err := r.s.Remove(t.Context(), func(*event.Removal) error { return nil }); err != nil {
			t.Fatal(err)
		}
		until(t, "the removal is sealed", func() bool { return len(r.s.ix.Ingested()) > 0 })
		r.s.maint.compact(r.s.maint.compactionPolicy())
		if !hold {
			until(t, "the event is erased from the files", func() bool { return r.s.Segments()[0].Generation > 0 })
		}
		if o := r.mustAppend(one("a", "1", event.Expect{}, "x")); o.Duplicate != hold {
			t.Errorf("held %v, and the repeat is %+v", hold, o)
		}
	}
}

// TestDeletionAfterErasureIsDeduplicated deletes an event from a file that was rewritten for an erasure. That must not trigger another
// rewrite, and a late retry must be recognized. Both remain true after a restart.
func TestDeletionAfterErasureIsDeduplicated(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	for _, id := range []string{"x", "y", "newest"} {
		r.mustAppend(one("a", "1", event.Expect{}, id))
	}
	remove := func(revision uint64, erase bool) {
		t.Helper()
		x := Selection{Hold: !erase}
		if _, err := r.s.SelectSpan(&x, Span{Topic: []byte("a"), Key: []byte("1"), First: revision, End: revision + 1}, 9); err != nil {
			t.Fatal(err)
		}
		if err := r.s.RemoveSelected(t.Context(), &x, erase); err != nil {
			t.Fatal(err)
		}
		if err := r.s.Remove(t.Context(), func(*event.Removal) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	erased := func() bool {
		upTo, known, err := r.s.ErasedUpTo()
		return err == nil && known && upTo == r.s.LastRemoval() && r.s.Segments()[0].Generation > 0
	}
	remove(1, true)
	until(t, "the file lacks the erased event", erased)
	generation := r.s.Segments()[0].Generation
	remove(2, false)
	until(t, "the removal is sealed", func() bool { open, _ := r.s.PendingRemovals(); return !open })
	r.s.maint.compact(r.s.maint.compactionPolicy())
	if now := r.s.Segments()[0].Generation; now != generation || !erased() {
		t.Errorf("the file was rewritten by removal %d", now)
	}
	if o := r.mustAppend(one("a", "1", event.Expect{}, "y")); !o.Duplicate {
		t.Errorf("the repeat is %+v", o)
	}
	r.close()
	r.open().mustServe()
	until(t, "the erasure is confirmed", erased)
	r.s.maint.compact(r.s.maint.compactionPolicy())
	if now := r.s.Segments()[0].Generation; now != generation {
		t.Errorf("after a restart, the file has generation %d, want %d", now, generation)
	}
	if o := r.mustAppend(one("a", "1", event.Expect{}, "y")); !o.Duplicate {
		t.Errorf("after a restart, the retry is %+v, want a duplicate", o)
	}
}

// A restart confirms the erasures that a file reflects, and no others, although its newest list does not show which.
func TestErasedUpToSurvivesRestart(t *testing.T) {
	for _, pending := range [][]bool{{false}, {true}, {false, true, false}} {
		r := newFixture(t).open().mustServe()
		r.mustAppend(one("a", "1", event.Expect{}, "v", "w", "x", "y", "newest"))
		erasedUpTo := func() uint64 {
			upTo, _, _ := r.s.ErasedUpTo()
			return upTo
		}
		for i, erase := range append([]bool{true}, pending...) {
			x := Selection{Hold: !erase, Deferred: i > 0} // an unsealed removal is not applied to the file
			span := Span{Topic: []byte("a"), Key: []byte("1"), First: uint64(i + 1), End: uint64(i + 2)}
			if _, err := r.s.SelectSpan(&x, span, 9); err != nil {
				t.Fatal(err)
			}
			if err := r.s.RemoveSelected(t.Context(), &x, erase); err != nil {
				t.Fatal(err)
			}
			until(t, "the first erasure is complete", func() bool { return i > 0 || erasedUpTo() == r.s.LastRemoval() })
		}
		r.mustAppend(one("a", "2", event.Expect{}, "later")) // the newest entry is applied only after the start
		want := erasedUpTo()
		r.close()
		r.open().mustServe()
		if got := erasedUpTo(); got != want {
			t.Errorf("with the pending removals %v, got %d after a restart, want %d", pending, got, want)
		}
		r.close()
	}
}
