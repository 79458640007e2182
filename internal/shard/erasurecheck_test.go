package shard

import (
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/claim"
)

// newCheckFixture returns a shard that rewrites no file.
func newCheckFixture(t *testing.T) *fixture {
	r := newFixture(t)
	r.o.NeededByBackup = func(_, _ uint64) bool { return true }
	r.open().mustServe()
	t.Cleanup(r.close)
	return r
}

// completedErasure returns the record of an erasure of user/1 that follows all events so far.
func completedErasure(t *testing.T, r *fixture) *event.Erasure {
	r.mustAppend(one("other", "1", event.Expect{}, "x", "y"))
	r.hideBefore(t, "other", "1", 2)
	offset, _, _ := r.s.tail.end()
	return &event.Erasure{Topic: "user", Key: "1", First: 1, End: 1, Offset: offset, Removal: r.s.LastRemoval()}
}

func wantRewrite(t *testing.T, r *fixture, e *event.Erasure, want bool) {
	t.Helper()
	segments, err := r.s.segmentsToErase(e)
	if got := len(segments) > 0; err != nil || got != want {
		t.Errorf("for %+v, the check finds the segments %v, %v; want a rewrite: %t", e, segments, err, want)
	}
}

func TestErasureCheckIgnoresTheKeptClaim(t *testing.T) {
	for _, erased := range []string{"", "an-event"} {
		r := newCheckFixture(t)
		r.mustAppend(claiming("first", map[string][]string{"1": {"a"}}))
		e := completedErasure(t, r)
		e.ClaimsEnd = 1
		e.Event = erased
		r.mustAppend(claiming("second", map[string][]string{"1": {"b"}}))
		r.hideBefore(t, event.Unique, claim.StreamKey([]byte("user"), []byte("1")), 2)
		wantRewrite(t, r, e, false)

		e.ClaimsEnd = 2
		wantRewrite(t, r, e, true)
		e.ClaimsEnd = 0
		wantRewrite(t, r, e, true)
	}
}

func TestErasureCheckIgnoresTheKeptMarker(t *testing.T) {
	key := action.Prefix(action.Entity{Kind: "user", Key: "1"})
	marker := eventwire.Event{ID: "marker", Type: event.Tombstone, Metadata: map[string]string{event.RemovesHistoryName: "true"}}
	timer := eventwire.Event{ID: "timer", Type: "Set", Data: []byte("private")}
	for _, first := range []*eventwire.Event{&marker, &timer} {
		r := newCheckFixture(t)
		r.mustAppend(event.NewSystem(event.Timers, key, event.Expect{}, first, nil))
		e := completedErasure(t, r)
		r.mustAppend(event.NewSystem(event.Timers, key, event.Expect{}, &eventwire.Event{ID: "later", Type: "Set"}, nil))
		r.hideBefore(t, event.Timers, key, 2)
		wantRewrite(t, r, e, first == &timer)
	}
}

// expireAnotherTopic expires an event that follows all events so far, in a segment of its own.
func expireAnotherTopic(t *testing.T, r *fixture) {
	t.Helper()
	r.fill("before", 1)
	segments := r.s.Segments()
	segment := segments[len(segments)-1].First
	r.mustAppend(one("expiring", "1", event.Expect{}, "z"))
	r.fill("after", 1)
	until(t, "the segment is sealed", func() bool {
		_, isIndexed := r.s.ix.Summary(segment)
		return isIndexed
	})
	var x Selection
	if err := r.s.SelectExpired(t.Context(), &x, segment, []string{"expiring"}); err != nil {
		t.Fatal(err)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil {
		t.Fatal(err)
	}
}

func TestErasureCheckIgnoresALaterExpiry(t *testing.T) {
	r := newCheckFixture(t)
	e := completedErasure(t, r)
	expireAnotherTopic(t, r)
	wantRewrite(t, r, e, false)

	e.Removal = r.s.LastRemoval()
	wantRewrite(t, r, e, true)
}

// The leader may have rewritten a segment with expired copies, so that the erasure's removal omits it.
func TestErasureCheckSeesPastALaterRemoval(t *testing.T) {
	for _, hiddenBefore := range []bool{true, false} {
		r := newCheckFixture(t)
		segment := r.s.Segments()[0].First
		r.mustAppend(one("copies", "1", event.Expect{}, "x", "y", "z"))
		if hiddenBefore {
			r.hideBefore(t, "copies", "1", 2)
		}
		expireAnotherTopic(t, r)
		e := completedErasure(t, r)
		r.hideBefore(t, "copies", "1", 3)
		if segments, err := r.s.segmentsToErase(e); err != nil || segments[segment] != hiddenBefore {
			t.Errorf("the check finds the segments %v, %v; want segment %d among them: %t", segments, err, segment, hiddenBefore)
		}
	}
}
