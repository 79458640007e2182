package repository

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

func TestErrorsExpireNothing(t *testing.T) {
	for name, fault := range map[string]func(*cluster){
		"shipping stopped":           func(c *cluster) { c.now = c.now.Add(100 * day) },
		"a shard has no leader":      func(c *cluster) { c.now, c.shards[1].stalled = c.now.Add(100*day), true; c.ship() },
		"our clock is ahead":         func(c *cluster) { c.skew = 100 * day; c.ship() },
		"the store's clock is ahead": func(c *cluster) { c.now, c.skew = c.now.Add(100*day), -100*day; c.ship() },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 2, "")
			c.write(c.shards[0], 10)
			first := c.ship()
			c.trim(c.shards[0])
			c.ship()
			fault(c)
			c.expire(Policy{Window: day})
			c.expire(Policy{Window: day})
			c.checkTime(first)
		})
	}
}

func TestDroppedObjectsStayForADay(t *testing.T) {
	c := newCluster(t, 1, "")
	s := c.shards[0]
	c.write(s, 3)
	running := c.plan(Target{Time: c.ship()})
	c.write(s, 10)
	c.idle(day, time.Hour, Policy{Window: 14 * day})
	c.restore(running)
	c.idle(time.Hour, time.Hour, Policy{Window: 14 * day})
	// The chunks are gone because their segment is stored.
	if holders := c.holders(eventText(s, 2), eventText(s, 5)); len(holders) != 1 || holders[0] != c.catalog.Chains[0].Segments[0].Key {
		t.Errorf("the first events are in %v, want only their segment", holders)
	}
	c.checkTime(running.Time)
}

func TestSmallChunksAreMerged(t *testing.T) {
	c := newCluster(t, 1, "")
	var times []time.Time
	for range minMergedChunks {
		c.append(c.shards[0], event.KindEvent, []byte("small"))
		times = append(times, c.ship())
		c.now = c.now.Add(time.Second)
	}
	c.expire(Policy{Window: day})
	if chunks := c.catalog.Chains[0].Chunks; len(chunks) != 1 {
		t.Errorf("%d chunks remain", len(chunks))
	}
	for _, at := range times {
		c.checkTime(at)
	}
}

// TestPointBeforeTheEndOfAShard creates a point whose time precedes entries that were already shipped or skipped. The
// point must outlive those entries.
func TestPointBeforeTheEndOfAShard(t *testing.T) {
	for _, gap := range []bool{false, true} {
		c := newCluster(t, 2, "")
		s := c.shards[0]
		c.write(s, 3)
		c.appendRemoval(s)
		c.ship()
		c.shards[1].stalled = true
		if last := c.write(s, 2); gap {
			c.erase(s, last)
		}
		c.ship()
		c.commit(Checkpoint{CreatePoints: []string{"point"}})
		c.shards[1].stalled = false
		c.write(s, 10)
		c.trim(s)
		c.trim(s)
		c.idle(4*time.Hour, time.Hour, Policy{Window: time.Hour})
		c.wantOffsets(Target{Point: "point"}, 4, 0)
	}
}

func TestMonthlyPoints(t *testing.T) {
	c := newCluster(t, 1, "")
	for range 9 { // until the end of April
		c.write(c.shards[0], 4)
		c.trim(c.shards[0])
		c.idle(10*day, 5*day, Policy{Window: day, Monthly: 2})
	}
	points := c.catalog.Points
	if !slices.EqualFunc(points, []string{"monthly-2026-03", "monthly-2026-04"}, func(p Point, name string) bool { return p.Name == name }) {
		t.Fatalf("the points are %v", points)
	}
	c.wantOffsets(Target{Point: points[0].Name}, c.offsetsAt(points[0].Time)...)
}

func TestAbandonedUploadsAreDeleted(t *testing.T) {
	c := newCluster(t, 1, "")
	c.ship()
	c.write(c.shards[0], 10)
	abandoned := c.upload()
	keys := []string{abandoned.Chunks[0].Key, abandoned.Segments[0].Key, objects.TempPrefix + "gesta-abcdefghijklmnopqrstuvwxyz"}
	foreign := []string{"notes.txt", testTimeline + "/notes.txt", "another/log/0001/1", "tmp/notes.txt", "tmp/listed.txt"}
	for _, dir := range []string{"log/0001", "meta", "inventories", "checkpoints", "catalogs"} {
		foreign = append(foreign, testTimeline+"/"+dir+"/notes.txt")
	}
	for _, key := range append(foreign, keys[2]) {
		must(t, c.store.Put(t.Context(), key, nil))
	}
	if v := c.verify(false); len(v.Unnamed) > 0 {
		t.Errorf("recent uploads count as abandoned: %v", v.Unnamed)
	}
	// An older release has listed a foreign file as abandoned.
	c.commit(Checkpoint{Verification: &Verification{Time: c.now, Unnamed: []Garbage{{Key: "tmp/listed.txt", Parts: 1, Since: c.now}}}})
	c.idle(day+2*time.Hour, time.Hour, Policy{Window: 14 * day})
	for _, key := range slices.Concat(keys, foreign) {
		if exists := slices.Contains(c.store.Keys(), key); exists != slices.Contains(foreign, key) {
			t.Errorf("%s exists: %t", key, exists)
		}
	}
}

func TestFailedDeletionsAreReportedAndRetried(t *testing.T) {
	c := newCluster(t, 1, "")
	policy := Policy{Window: time.Hour}
	c.write(c.shards[0], 10)
	c.fail(memstore.Delete, "", -1, memstore.Fault{Err: errs.New(errs.Forbidden, "access denied")})
	c.idle(2*day, 12*time.Hour, policy)
	e := c.expire(policy)
	if wantError(t, e.DeleteError, errs.Forbidden, "denied"); e.FailedDeletions == 0 || len(c.catalog.garbage) == 0 {
		t.Fatalf("%d deletions failed, and %d objects remain", e.FailedDeletions, len(c.catalog.garbage))
	}
	c.store.Inject(nil)
	if e := c.expire(policy); e.FailedDeletions > 0 || len(c.catalog.garbage) > 0 {
		t.Errorf("%d deletions failed, and %d objects remain", e.FailedDeletions, len(c.catalog.garbage))
	}
}

func TestOutdatedExpiryIsIgnored(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 10)
	c.ship()
	e := c.expire(Policy{Window: day})
	garbage := len(c.catalog.garbage)
	if c.commit(Checkpoint{Expiry: e}); len(c.catalog.garbage) != garbage {
		t.Error("an expiry was applied twice")
	}
	c.now = c.now.Add(time.Minute)
	e, err := c.repo.Expire(t.Context(), c.catalog, Policy{Window: day})
	must(t, err)
	c.now = c.now.Add(2 * MaxUploadAge)
	if c.commit(Checkpoint{Expiry: e}); c.catalog.Expired.Equal(e.Time) {
		t.Error("an old expiry was applied")
	}
}

func TestSchedulesSurviveARestart(t *testing.T) {
	c := newCluster(t, 1, "")
	c.idle(time.Hour, time.Hour, Policy{Window: day})
	loaded := c.load(testTimeline)
	for after, want := range map[time.Duration][2]bool{time.Minute: {false, false}, time.Hour: {true, false}, day: {true, true}} {
		if got := [2]bool{loaded.ExpiryDue(c.now.Add(after)), loaded.VerificationDue(c.now.Add(after))}; got != want {
			t.Errorf("after %s, expiry and verification are due: %v, want %v", after, got, want)
		}
	}
}

func TestIdleCostIsIndependentOfLogSize(t *testing.T) {
	cost := func(segments uint64) memstore.Stats {
		c := newCluster(t, 1, "")
		cp := c.upload()
		cp.Chunks, cp.Ends[0].Index = nil, segments*1000
		for i := range segments { // only the descriptions of 64 MiB segments, which an idle hour does not read
			o := Object{Key: fmt.Sprintf("%s/segments/0001/%d", testTimeline, i), Bytes: 8 * partBytes, Parts: make([]Part, 8), Uploaded: c.now}
			cp.Segments = append(cp.Segments, Segment{Chain: cp.Ends[0].Chain, Span: Span{First: i*1000 + 1, Last: (i + 1) * 1000}, Object: o})
		}
		c.shards[0].end = cp.Ends[0]
		c.commit(cp)
		var before memstore.Stats
		for range 27 {
			before = c.store.Stats()
			for range 3 {
				c.now = c.now.Add(20*time.Minute - time.Second)
				c.ship()
			}
			c.expire(Policy{Window: 2 * time.Hour})
		}
		if len(c.keys("/inventories/")) != inventoryCopies || len(c.catalog.Ranges()) != 1 {
			t.Fatalf("the inventories are %v, and the ranges %v", c.keys("/inventories/"), c.catalog.Ranges())
		}
		after := c.store.Stats()
		return memstore.Stats{
			Requests: after.Requests - before.Requests, Listed: after.Listed - before.Listed,
			BytesWritten: after.BytesWritten - before.BytesWritten, BytesRead: after.BytesRead - before.BytesRead,
		}
	}
	small, large := cost(16), cost(160)
	t.Logf("an idle hour costs %+v for 1 GiB and %+v for 10 GiB", small, large)
	// Larger numbers have more digits.
	if small.Requests != large.Requests || small.Listed != large.Listed || large.BytesWritten > small.BytesWritten*11/10 || large.BytesRead > small.BytesRead*11/10 {
		t.Error("the cost depends on the size of the log")
	}
}
