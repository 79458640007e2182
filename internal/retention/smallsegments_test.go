package retention

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/shard"
)

// newFew makes a shard whose segments are far larger than what a test writes.
func newFew(t *testing.T) *lone {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 1<<20, 64<<10, 64<<10, 64
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	return newLoneWith(t, l)
}

// remove has a stream deleted or erased.
func (x *lone) remove(q eraseRequest) {
	x.t.Helper()
	if e, offset, err := x.w.execute(x.t.Context(), &q); err != nil || offset == 0 {
		x.t.Fatalf("%+v, %v", e, err)
	}
}

// TestDeletionsShareSegments deletes one stream after the other: nobody is given them, and no segment is made for each. Files follow within two days.
func TestDeletionsShareSegments(t *testing.T) {
	x := newFew(t)
	const streams = 50
	for i := range 10 * streams {
		x.put("people", fmt.Sprint(i%streams), fmt.Sprint(i), 100, nil)
	}
	for i := range streams {
		x.remove(eraseRequest{Topic: "people", Key: fmt.Sprint(i)})
		x.round(time.Second)
		if got := x.revisions("people", fmt.Sprint(i)); len(got) != 1 || got[0] != 11 {
			t.Fatalf("revisions %v are left of a stream that was deleted", got)
		}
	}
	if n := len(x.s.Segments()); n > 2 {
		t.Errorf("%d deletions have made %d segments", streams, n)
	}
	for range 3 {
		x.round(24 * time.Hour)
	}
	for began := time.Now(); x.s.Segments()[0].Generation == 0; x.round(0) {
		if time.Since(began) > time.Minute {
			t.Fatal("files do not follow")
		}
	}
}

// TestErasuresShareSegments erases one stream after the other for hours. Nobody is given them, and files follow the sooner the fewer small segments there are.
func TestErasuresShareSegments(t *testing.T) {
	x := newFew(t)
	const streams = 100
	for i := range streams {
		x.put("people", fmt.Sprint(i), fmt.Sprint(i), 100, nil)
	}
	for i := range streams {
		x.remove(eraseRequest{Topic: "people", Key: fmt.Sprint(i), Erase: true, Now: true})
		x.round(30 * time.Second)
		if got := x.revisions("people", fmt.Sprint(i)); len(got) != 1 || got[0] != 2 {
			t.Fatalf("revisions %v are left of a stream that was erased", got)
		}
	}
	if n := len(x.s.Segments()); n > 60 {
		t.Errorf("%d erasures have made %d segments", streams, n)
	}
	x.round(maxErasePause)
	for i := range streams {
		e, _, err := x.w.erasure(t.Context(), fmt.Sprint("people/", i))
		if err != nil || e == nil || e.Removal == 0 {
			t.Fatalf("files have not been told to lose stream %d: %+v, %v", i, e, err)
		}
	}
}

// TestTrimsShareSegments has a removal free more segments than it ends, once there are many of them.
func TestTrimsShareSegments(t *testing.T) {
	r := newRig(t)
	for _, x := range []struct {
		all, gone int
		worth     bool
	}{{maxRolls, 1, true}, {2 * maxRolls, 1, false}, {2 * maxRolls, 2, true}} {
		p := &logState{now: noon}
		for range x.all {
			p.segments = append(p.segments, segmentInfo{Portion: shard.Portion{Sealed: true, Bytes: 100}, topics: map[string]usage{"beats": {events: 1}}})
		}
		if got := r.f.worthTrimming(p, x.gone); got != x.worth {
			t.Errorf("%d of %d segments are worth a removal: %v", x.gone, x.all, got)
		}
	}
}
