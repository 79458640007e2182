package repository

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func wantProblem(t *testing.T, v *Verification, key string) {
	t.Helper()
	if !v.found(key) {
		t.Fatalf("the problems are %v, want %s", v.Problems, key)
	}
}

func TestThirtyVerificationsReadEverythingOnce(t *testing.T) {
	c := newCluster(t, 1, "")
	for range 20 {
		c.write(c.shards[0], 5)
		c.ship()
	}
	var total int64
	for range readBackDays {
		c.catalog = c.load(testTimeline)
		v := c.verify(false)
		if total += v.BytesRead; len(v.Problems) > 0 {
			t.Fatal(v.Problems)
		}
	}
	if total != c.catalog.StoredBytes() {
		t.Errorf("read back %d of %d bytes", total, c.catalog.StoredBytes())
	}
}

func TestLostSegmentIsReplaced(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 20)
	c.idle(2*time.Hour, time.Hour, Policy{Window: day})
	ranges := c.catalog.Ranges()
	key := c.catalog.Chains[0].Segments[0].Key
	c.store.Lose(key)
	if _, _, err := readLog(t, c.repo, c.plan(Target{}).Shards[0]); DamagedKey(err) != key {
		t.Fatalf("the restore returned %v, want an error that names %s", err, key)
	}
	wantProblem(t, c.verify(false), key)
	_, err := c.catalog.Plan(Target{})
	if wantError(t, err, errs.Corrupt, key); len(c.catalog.Ranges()) > 0 {
		t.Errorf("the catalog still offers %v", c.catalog.Ranges())
	}
	c.expire(Policy{Window: time.Second}) // nothing is restorable, so nothing expires
	c.ship()
	c.checkTime(ranges[0].From)
	if v := c.verify(true); len(v.Problems) > 0 {
		t.Error(v.Problems)
	}
}

func TestPlanAvoidsDamagedObjects(t *testing.T) {
	c := newCluster(t, 1, "")
	c.write(c.shards[0], 10)
	c.ship()
	key := c.catalog.Chains[0].Segments[0].Key
	c.store.Corrupt(key)
	c.catalog = c.catalog.WithDamaged(key)
	c.wantOffsets(Target{}, 10) // from the chunk
}

func TestVerificationRepairsTheBookkeeping(t *testing.T) {
	for _, kind := range []string{"/checkpoints/", "/catalogs/", "/inventories/", timelinePrefix} {
		c := newCluster(t, 1, "")
		for range 3 {
			c.write(c.shards[0], 1)
			c.ship()
		}
		keys := c.keys(kind)
		key := keys[len(keys)/2]
		c.store.Corrupt(key)
		wantProblem(t, c.verify(false), key)
		c.catalog = c.load(testTimeline)
		c.wantOffsets(Target{}, 3)
		if v := c.verify(true); len(v.Problems) > 0 {
			t.Errorf("after the repair, the problems are %v", v.Problems)
		}
	}
}

func TestOutageIsNotDamage(t *testing.T) {
	c := newCluster(t, 1, "")
	c.ship()
	for _, kind := range []string{"/log/", "/catalogs/", "/inventories/"} {
		c.fail(memstore.Get, kind, -1, memstore.Fault{Err: memstore.ErrUnavailable})
		_, err := c.repo.Verify(t.Context(), c.catalog, VerifyOptions{All: true})
		wantError(t, err, errs.Unavailable, "unavailable")
	}
}
