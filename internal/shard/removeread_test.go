package shard

import (
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// withGaps runs a test on a stream of ten events without its second, fourth, fifth and sixth, both while those are hidden
// and after compaction.
func withGaps(t *testing.T, test func(*testing.T, *fixture)) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	for _, id := range []string{"1", "2", "3", "4", "5", "6", "7", "8", "9", "10"} {
		r.mustAppend(one("a", "k", event.Expect{}, id))
	}
	r.fill("x", recentSegments+2)
	r.s.maint.compactMu.Lock()
	var x Selection
	for _, revision := range []uint64{2, 4, 5, 6} {
		p, ok, err := lockedPostingAt(r.s, []byte("a"), []byte("k"), revision)
		if !ok || err != nil {
			t.Fatal(ok, err)
		}
		x.Add(r.s, []byte("a"), p)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, true); err != nil {
		t.Fatal(err)
	}
	t.Run("hidden", func(t *testing.T) { test(t, r) })
	r.s.maint.compactMu.Unlock()
	eventually(t, func() bool { return r.s.RemovalStatus().Events == 0 })
	t.Run("compacted", func(t *testing.T) { test(t, r) })
}

// TestReadAcrossAGap starts reads at removed revisions, in both directions.
func TestReadAcrossAGap(t *testing.T) {
	withGaps(t, func(t *testing.T, r *fixture) {
		for _, test := range []struct {
			from      uint64
			backwards bool
			want      []string
		}{
			{1, false, []string{"1", "3", "7", "8", "9", "10"}},
			{2, false, []string{"3", "7", "8", "9", "10"}},
			{5, false, []string{"7", "8", "9", "10"}},
			{5, true, []string{"3", "1"}},
			{2, true, []string{"1"}},
			{7, true, []string{"7", "3", "1"}},
		} {
			got, err := r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("k"), Backwards: test.backwards, From: event.Point{Kind: event.Number, Number: test.from}})
			if ids := idsOf(t, got); err != nil || !slices.Equal(ids, test.want) {
				t.Errorf("from %d, backwards %v: %v, want %v (%v)", test.from, test.backwards, ids, test.want, err)
			}
		}
	})
}

// TestRetryOfRemovedEvents retries appends with an expected revision long after the deduplication window. One whose
// events are still in the files is recognized. One whose events are gone gets a conflict that does not claim that
// nothing was written.
func TestRetryOfRemovedEvents(t *testing.T) {
	withGaps(t, func(t *testing.T, r *fixture) {
		r.clock.Advance(2 * time.Hour) // past the deduplication window
		if o, err := r.append(one("a", "k", event.Expect{Kind: event.Exact, Revision: 2}, "3")); err != nil || !o.Duplicate {
			t.Errorf("%+v, %v", o, err)
		}
		for _, lost := range []struct {
			after uint64
			id    string
		}{{1, "2"}, {4, "5"}} {
			o, err := r.append(one("a", "k", event.Expect{Kind: event.Exact, Revision: lost.after}, lost.id))
			if r.s.RemovalStatus().Events > 0 && o.Duplicate && err == nil {
				continue
			}
			wantCode(t, err, errs.Conflict)
			if errs.As(err).Details["lasting"] != "" {
				t.Errorf("event %s was written, but the conflict is marked as lasting: %v", lost.id, err)
			}
		}
		_, err := r.append(one("filler", "x", event.Expect{Kind: event.Exact, Revision: 1}, "never"))
		if wantCode(t, err, errs.Conflict); errs.As(err).Details["lasting"] == "" {
			t.Errorf("a topic that has lost nothing: %v", err)
		}
	})
}

// TestStartAfterATrim checks that nothing is rebuilt, although the index still lists trimmed segments.
func TestStartAfterATrim(t *testing.T) {
	u := newRemovalFixture(t)
	u.g.start(u.m)
	s := u.m.s
	if err := s.disk.Log.Trim(s.core.removed.load().Entry); err != nil {
		t.Fatal(err)
	}
	u.g.stop(u.m)
	r := u.fixture(u.m.disk, u.m.mem)
	built, discarded := 0, 0
	r.o.IndexListener = &index.Listener{
		Built:     func(index.BuiltTable, time.Duration) { built++ },
		Discarded: func(string, error) { discarded++ },
	}
	ix, err := index.Open(index.Options{Dir: r.o.IndexDir, FS: r.mem, BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20, Listener: r.o.IndexListener})
	if err != nil {
		t.Fatal(err)
	}
	m, err := OpenStepped(r.o.Config, r.o.FS, r.o.Dir, nil, ix)
	if err != nil {
		t.Fatal(err)
	}
	if built+discarded > 0 || len(ix.Ingested()) != len(m.SealedSegments()) {
		t.Errorf("%d tables were built, %d are there for %d segments", built, len(ix.Ingested()), len(m.SealedSegments()))
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	if err := ix.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestRecoverWithRemovals makes the replica the sole member of its shard, before and after its files are compacted.
func TestRecoverWithRemovals(t *testing.T) {
	u := newRemovalFixture(t)
	for _, name := range []string{"before", "after"} {
		disk, mem := u.m.disk.Clone(), copyIndex(t, u.m.mem)
		if err := Recover(u.g.config(u.m), disk, "data"); err != nil {
			t.Fatal(err)
		}
		u.checkRecovered("recovered "+name, disk, mem)
		u.g.start(u.m)
		if err := applyRemovals(u.m.s); err != nil {
			t.Fatal(err)
		}
		u.g.stop(u.m)
	}
}

// TestCompactedEntriesAreNotReplicated has a follower that lacks entries which the leader has since compacted. It must
// receive files, because different entries under the same indexes would be a different log.
func TestCompactedEntriesAreNotReplicated(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(5)
	g.until("all replicas are in sync", g.inSync)
	leader := g.leader()
	slow := g.members[0]
	if slow == leader {
		slow = g.members[1]
	}
	slow.isolated = true
	lacks := slow.s.Status().Last + 1
	g.fill(1) // few enough for log replication
	marks := leader.s.ix.Ingested()
	removed := false
	leader.s.Remove(false, func(r *event.Removal) error {
		r.Topics = []event.TopicRemoval{{Topic: "filler", Offset: marks[len(marks)-1].LastOffset}}
		r.Lists = []event.RemovalList{twoOfThree(marks[len(marks)-1])}
		return nil
	}, func(err error) { removed = err == nil })
	g.until("it is removed, and that is sealed", func() bool { return removed && leader.s.core.removed.load().at < leader.s.disk.Log.SealedBefore(0) })
	if err := applyRemovals(leader.s); err != nil {
		t.Fatal(err)
	}
	if seg := leader.s.disk.Log.SegmentOf(lacks); !slices.ContainsFunc(leader.s.Segments(), func(s seglog.Segment) bool { return s.First >= seg && s.Generation > 0 }) {
		t.Fatal("none of the missing entries were compacted")
	}
	slow.isolated = false
	g.until("an offer", func() bool { return slow.offer != nil })
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: leader})); err != nil {
		t.Fatal(err)
	}
	g.install(slow)
	g.mustCompactIdentically()
}
