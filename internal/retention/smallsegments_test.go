package retention

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// newLargeSegmentFixture returns a fixture whose segments are far larger than the data that a test writes.
func newLargeSegmentFixture(t *testing.T) *fixture {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 1<<20, 64<<10, 64<<10, 64
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	return newFixtureWith(t, l)
}

// remove deletes or erases a stream.
func (x *fixture) remove(q eraseRequest) {
	x.t.Helper()
	if e, offset, err := x.w.execute(x.t.Context(), &q); err != nil || offset == 0 {
		x.t.Fatalf("%+v, %v", e, err)
	}
}

// TestDeletionsShareSegments deletes streams one by one. Each is hidden at once without creating a segment, and the
// files are rewritten within two days.
func TestDeletionsShareSegments(t *testing.T) {
	x := newLargeSegmentFixture(t)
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
	for startedAt := time.Now(); x.s.Segments()[0].Generation == 0; x.round(0) {
		if time.Since(startedAt) > time.Minute {
			t.Fatal("files were not rewritten")
		}
	}
}

// TestErasuresShareSegments erases streams one by one for hours. Each is hidden at once, and the fewer small segments
// there are, the sooner the files are rewritten.
func TestErasuresShareSegments(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	x := newLargeSegmentFixture(t)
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
			t.Fatalf("no rewrite was requested for stream %d: %+v, %v", i, e, err)
		}
	}
}

// TestDeletionDoesNotDelayErasure deletes a stream right after an erasure from the same segment, as a derived topic
// does. The file must be rewritten although the clock is stopped.
func TestDeletionDoesNotDelayErasure(t *testing.T) {
	x := newMemoryFixture(t, smallLimits(), 1)
	x.put("people", "ann", "1", 100, nil)
	x.put("copies", "ann", "1", 100, nil)
	x.remove(eraseRequest{Topic: "people", Key: "ann", Erase: true, Now: true})
	x.w.Log = &deletingLog{Log: x.w.Log, delete: func() { x.remove(eraseRequest{Topic: "copies", Key: "ann"}) }}
	testkit.Eventually(t, "the erasure is complete", func() bool {
		x.round(0)
		_, erases := x.s.PendingRemovals()
		return !erases
	})
}

// deletingLog calls delete before its first append, which records the progress of an erasure.
type deletingLog struct {
	Log
	delete func()
}

func (l *deletingLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	if once := l.delete; once != nil {
		l.delete = nil
		once()
	}
	return l.Log.Append(ctx, c)
}

// TestTrimsShareSegments checks that, once there are many segments, a trim frees more of them than it creates.
func TestTrimsShareSegments(t *testing.T) {
	r := newTrimFixture(t)
	for _, x := range []struct {
		all, gone int
		worth     bool
	}{{maxRolls, 1, true}, {2 * maxRolls, 1, false}, {2 * maxRolls, 2, true}} {
		p := &logState{now: noon, size: int64(100 * x.all), allSegments: make([]shard.SegmentStats, x.all)}
		for range x.all {
			p.segments = append(p.segments, segmentInfo{SegmentStats: shard.SegmentStats{Sealed: true, Bytes: 100}, topics: map[string]usage{"beats": {events: 1}}})
		}
		if got := r.f.worthTrimming(p, x.gone); got != x.worth {
			t.Errorf("%d of %d segments are worth a removal: %v", x.gone, x.all, got)
		}
	}
}

func TestReceiptReportsBatching(t *testing.T) {
	l := smallLimits()
	l.SegmentBytes = 1 << 20
	x := newMemoryFixture(t, l, 1)
	for i := range 3 * smallSegmentAllowance {
		key := fmt.Sprint(i)
		x.put("people", key, key, 1, nil)
		x.remove(eraseRequest{Topic: "people", Key: key, Erase: true, Now: true})
		x.round(0)
		listed, err := x.w.list(t.Context(), &listRequest{Topic: "people", Keys: []string{key}, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		f := &listed[0]
		f.NextBatch = x.w.eraseJob.pauseEnd()
		c := receipt.Cluster{Replicas: map[uint32][]string{f.Shard: {"n"}}, Nodes: map[string]receipt.NodeReport{"n": {}}}
		reason := fmt.Sprint(receipt.Of(receipt.Facts{Record: *f, Cluster: c}).Holders)
		waits := f.Removal == 0
		if strings.Contains(reason, "batches") != waits {
			t.Fatalf("erasure %d has the reason %q; want it to mention batches: %t", i, reason, waits)
		}
		if waits {
			x.round(f.NextBatch.Sub(x.clock.Now()))
			if e, _, err := x.w.erasure(t.Context(), f.Name()); err != nil || e.Removal == 0 {
				t.Errorf("got %+v, %v; want a rewrite at the reported time", e, err)
			}
			return
		}
	}
	t.Error("no erasure was batched")
}
