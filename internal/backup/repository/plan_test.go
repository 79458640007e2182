package repository

import (
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

func TestPlanUsesTheMetaStateBeforeTheTime(t *testing.T) {
	c := newCluster(t, 1, "")
	c.ship()
	c.write(c.shards[0], 3)
	c.write(c.addShard(), 2)
	at := c.now // the next state has a new shard, and perhaps a deleted topic
	c.ship()
	c.metaChanged = true // a token is revoked
	c.ship()
	p := c.wantOffsets(Target{Time: at}, 3, 2)
	if p.Meta.Index != 0 || p.NextMeta.Index != 1 || p.NewestMeta.Index != 2 || p.Cursors.Index != 0 {
		t.Errorf("the plan has the states %d, %d, %d and the cursors %d", p.Meta.Index, p.NextMeta.Index, p.NewestMeta.Index, p.Cursors.Index)
	}
	if p := c.wantOffsets(Target{}, 3, 2); p.Meta.Index != 2 || p.Bytes() == 0 {
		t.Errorf("the latest plan has state %d and %d bytes", p.Meta.Index, p.Bytes())
	}
}

func TestPlanNeverChoosesAnotherTarget(t *testing.T) {
	c := newCluster(t, 1, "")
	_, err := c.catalog.Plan(Target{})
	wantError(t, err, errs.NotFound, "no backup yet")
	c.write(c.shards[0], 2)
	first := c.ship()
	c.now = c.now.Add(time.Hour)
	last := c.ship()
	c.wantOffsets(Target{Time: last}, 2) // long after the last write
	for text, target := range map[string]Target{
		"before the start": {Time: first.Add(-1)}, "complete only through": {Time: last.Add(1)},
		"9999-01-30": {Time: epoch.AddDate(9999-2026, 0, 0)}, "no restore point": {Point: "none"},
	} {
		_, err := c.catalog.Plan(target)
		wantError(t, err, errs.NotFound, text)
	}
}

func TestRewriteBeforeUploadLeavesAGap(t *testing.T) {
	c := newCluster(t, 1, "")
	s := c.shards[0]
	c.write(s, 2)
	before := c.ship()
	c.erase(s, c.write(s, 2)) // during an outage
	removal := c.now
	c.ship()
	c.ship()
	if gaps := Gaps(c.catalog.Ranges()); len(gaps) != 1 || !gaps[0].From.Equal(before.Add(1)) || !gaps[0].To.Equal(removal.Add(-1)) {
		t.Fatalf("the gaps are %v, want one from %s to %s", gaps, before, removal)
	}
	_, err := c.catalog.Plan(Target{Time: before.Add(1)})
	wantError(t, err, errs.Corrupt, "lacks entry 4 of shard 1")
	c.checkTime(before)
	c.checkTime(removal)
}

func TestShardWithoutLeader(t *testing.T) {
	c := newCluster(t, 2, "")
	c.write(c.shards[0], 1)
	c.write(c.shards[1], 1)
	c.ship()
	c.shards[1].stalled = true
	c.now = c.now.Add(3 * time.Hour)
	c.write(c.shards[0], 4)
	c.ship()
	if p := c.wantOffsets(Target{}, 1, 1); p.Discarded.Round(time.Hour) != 3*time.Hour {
		t.Errorf("the plan discards %s, want 3h", p.Discarded)
	}
	c.wantOffsets(Target{EachShardLatest: true}, 5, 1)
}

func TestNewShardWithoutUploads(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 1)
	before := c.ship()
	c.addShard().stalled = true
	c.write(c.shards[0], 1)
	c.ship()
	if p := c.wantOffsets(Target{}, 1, 0); !p.Time.Equal(before) || len(p.Shards) != 2 {
		t.Errorf("the plan is for %s and %d shards", p.Time, len(p.Shards))
	}
	if ranges := c.catalog.Ranges(); len(ranges) != 1 || !ranges[0].To.Equal(before) {
		t.Errorf("the ranges are %v", ranges)
	}
}

func TestOldHistoryStaysRestorable(t *testing.T) {
	c := newCluster(t, 1, "")
	s := c.shards[0]
	c.write(s, 12)
	before := c.ship()
	s.id.History, c.metaChanged = 7, true
	c.write(s, 1)
	after := c.ship()
	if old, now := c.wantOffsets(Target{Time: before}, 12), c.wantOffsets(Target{Time: after}, 13); old.Shards[0].Chain.History != 0 || now.Shards[0].Chain.History != 7 {
		t.Errorf("the plans use the chains %v and %v", old.Shards[0].Chain, now.Shards[0].Chain)
	}
}

func TestRecordedTimeInTheFuture(t *testing.T) {
	c := newCluster(t, 2, "")
	s := c.shards[0]
	c.write(s, 1)
	before := c.ship()
	c.skew = 1000 * day
	c.write(s, 1)
	c.metaChanged = true
	c.ship()
	c.skew = 0
	c.write(s, 10)
	first := c.ship()
	c.write(s, 10)
	second := c.ship()
	c.ship()
	c.wantOffsets(Target{Time: before}, 1, 0)
	c.wantOffsets(Target{Time: first}, 12, 0)
	c.wantOffsets(Target{Time: second.Add(-1)}, 12, 0)
	if p := c.wantOffsets(Target{Time: second}, 22, 0); !p.Shards[0].ClockAhead || p.Shards[1].ClockAhead || p.Meta.Index != p.NewestMeta.Index {
		t.Errorf("the plan is %+v", p)
	}
	c.commit(Checkpoint{CreatePoints: []string{"point"}})
	c.write(s, 1)
	c.idle(3*time.Hour, time.Hour, Policy{Window: time.Hour})
	c.wantOffsets(Target{Point: "point"}, 22, 0)
	c.wantOffsets(Target{Time: c.catalog.Since}, 23, 0)
	c.wantOffsets(Target{}, 23, 0)
}

func TestExtend(t *testing.T) {
	c := newCluster(t, 1, "")
	s := c.shards[0]
	c.write(s, 2)
	c.ship()
	put := func(entries ...seglog.Entry) string {
		chunk, err := c.repo.PutChunk(t.Context(), testTimeline, s.id, entries)
		must(t, err)
		return chunk.Key
	}
	committed := c.catalog
	wantExtended := func(offset uint64) {
		t.Helper()
		var err error
		c.catalog, err = c.repo.Extend(t.Context(), committed)
		must(t, err)
		c.wantOffsets(Target{}, offset)
	}
	c.write(s, 6)
	put(s.entries[2:5]...)
	second := put(s.entries[4:7]...)
	put(s.entries[8:]...) // after a hole
	wantExtended(6)
	_, err := c.repo.Commit(t.Context(), c.catalog, Checkpoint{})
	wantError(t, err, errs.Invalid, "modified for a restore")
	c.store.Corrupt(second)
	wantExtended(4)
	put(seglog.Entry{Index: 4, Term: 2}) // from a clone
	wantExtended(2)
}

func TestPoints(t *testing.T) {
	c := newCluster(t, 2, "")
	c.write(c.shards[1], 3)
	c.shards[1].stalled = true
	c.ship()
	create := func(name string) error {
		_, err := c.repo.Commit(t.Context(), c.catalog, Checkpoint{CreatePoints: []string{name}})
		return err
	}
	wantError(t, create("early"), errs.NotFound, "shard 2") // a point covers every shard
	c.shards[1].stalled = false
	c.ship()
	c.commit(Checkpoint{CreatePoints: []string{"before-upgrade"}})
	c.write(c.shards[1], 3)
	c.ship()
	c.wantOffsets(Target{Point: "before-upgrade"}, 0, 3)
	wantError(t, create("before-upgrade"), errs.Exists, "already exists")
	for _, name := range []string{"", "latest", "monthly-2026-01", "2026-01-30", "a b"} {
		wantError(t, create(name), errs.Invalid, "name")
	}
}

func TestErasuresOutliveTheirTimeline(t *testing.T) {
	c := newCluster(t, 1, "")
	erasure := func(key string, at time.Duration) Erasure {
		return Erasure{Shard: 1, Erasure: event.Erasure{Topic: "users", Key: key, Requested: epoch.Add(at)}}
	}
	c.ship()
	c.commit(Checkpoint{Erasures: []Erasure{erasure("ann", 1), erasure("cy", 3)}})
	c.now = c.now.Add(time.Hour)
	c.startTimeline("another")
	c.commit(Checkpoint{Erasures: []Erasure{erasure("ann", 1), erasure("bo", 2), erasure("bo", 2)}})
	for _, want := range [][]string{{testTimeline, "another"}, {"another"}} {
		timelines, err := c.repo.Timelines(t.Context())
		must(t, err)
		if !slices.EqualFunc(timelines, want, func(t Timeline, id string) bool { return t.ID == id }) {
			t.Fatalf("the timelines are %v, want %v", timelines, want)
		}
		all, err := c.repo.Survey(t.Context())
		must(t, err)
		if erasures := slices.Concat(all[0].Erasures, all[1].Erasures); !slices.EqualFunc(erasures, []string{"ann", "cy", "ann", "bo"}, func(e Erasure, key string) bool { return e.Key == key }) {
			t.Fatalf("the erasures are %v", erasures)
		}
		must(t, c.repo.DeleteTimeline(t.Context(), want[0]))
		if left := c.keys(want[0] + "/"); len(left) > 0 {
			t.Errorf("the deleted timeline still has %v", left)
		}
	}
	wantError(t, c.repo.CreateTimeline(t.Context(), Timeline{ID: testTimeline, Cluster: "origin"}), errs.Gone, "was deleted")
	_, err := c.repo.Commit(t.Context(), c.catalog, Checkpoint{})
	wantError(t, err, errs.NotFound, "no timeline")
}
