package shard

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/event"
)

// erasureCacheFixture is a shard that has hidden the first event of the stream a/1, without rewriting its segment.
type erasureCacheFixture struct {
	*fixture
	test *testing.T
	// delayed prevents rewrites.
	delayed atomic.Bool
	// newest is the offset of the newest erasure.
	newest uint64
}

func newErasureCacheFixture(t *testing.T) *erasureCacheFixture {
	r := &erasureCacheFixture{fixture: newFixture(t), test: t}
	r.o.Cache = &localcache.Cache{FS: crashfs.New(2), Dir: "cache", Logger: r.o.Logger}
	r.o.NeededByBackup = func(_, _ uint64) bool { return r.delayed.Load() }
	r.open().mustServe()
	t.Cleanup(r.close)
	r.mustAppend(one("a", "1", event.Expect{}, "x", "y"))
	r.hideBefore(t, "a", "1", 2)
	return r
}

// complete records an erasure whose leader has found nothing in its own files.
func (r *erasureCacheFixture) complete(key string) {
	e := &event.Erasure{Topic: "a", Key: key, First: 1, End: 2, Due: fixtureStart, Removed: true, Removal: r.s.LastRemoval()}
	r.mustAppend(event.NewErasure(key, e))
	r.newest, _, _ = r.s.tail.end()
}

// awaitSaved waits until the saved check covers all erasures.
func (r *erasureCacheFixture) awaitSaved() (saved savedErasureCheck) {
	until(r.test, "the check is saved", func() bool {
		wake(r.s.maint.merging)
		return r.o.Cache.Load(r.s.maint.erasureCacheName(), &saved) && saved.Offset >= r.newest
	})
	return saved
}

// uncheckedAtStart returns the number of erasures that a new maintainer has to check.
func (r *erasureCacheFixture) uncheckedAtStart() int {
	k := &maintainer{s: &r.s.store}
	k.loadErasureCheck()
	found, _, err := r.s.BackupLog().Erasures(k.erasureCheck.upTo, erasuresPerCheck)
	if err != nil {
		r.t.Fatal(err)
	}
	return len(found)
}

func TestErasureCheckResumes(t *testing.T) {
	const erasures = 20
	r := newErasureCacheFixture(t)
	for i := range erasures {
		r.complete(fmt.Sprint("other", i))
	}
	saved := r.awaitSaved()
	r.mustAppend(one("a", "2", event.Expect{}, "later")) // the newest entry is applied only after the start
	r.close()
	r.open().mustServe()
	if got := r.uncheckedAtStart(); got != 0 {
		t.Errorf("a restart checks %d erasures, want 0", got)
	}
	for name, change := range map[string]func(*savedErasureCheck){
		"another history":  func(s *savedErasureCheck) { s.History++ },
		"an untrimmed log": func(s *savedErasureCheck) { s.FirstEntry++ },
	} {
		other := saved
		change(&other)
		r.o.Cache.Store(r.s.maint.erasureCacheName(), other)
		if got := r.uncheckedAtStart(); got != erasures {
			t.Errorf("with %s, a restart checks %d erasures, want %d", name, got, erasures)
		}
	}
}

// A rewrite that only the check has scheduled survives a restart, and is repeated if the old file returns.
func TestSavedErasureCheckLosesNoRewrite(t *testing.T) {
	r := newErasureCacheFixture(t)
	r.delayed.Store(true)
	r.complete("1")
	r.fill("later", 1)
	if _, err := r.s.CheckErasures(); err != nil {
		t.Fatal(err)
	}
	if saved, ok := r.s.maint.completedErasureCheck(); ok {
		t.Fatalf("%+v can be saved before the rewrite", saved)
	}
	r.close()
	r.delayed.Store(false)
	for _, disk := range []*crashfs.FS{r.disk, r.disk.Clone()} {
		r.use(disk)
		r.mem = vfs.NewMem()
		r.open().mustServe()
		until(t, "the segment is rewritten", func() bool { return r.s.Segments()[0].Generation > 0 })
		r.awaitSaved()
		r.close()
	}
}

// A copy of a running node's directory can have a cache that is newer than its log, whose offsets are then reused.
func TestSavedErasureCheckOfALongerLog(t *testing.T) {
	r := newErasureCacheFixture(t)
	r.close()
	shorter := r.disk.Clone()
	r.open().mustServe()
	r.complete("other")
	r.awaitSaved()
	r.close()

	r.use(shorter)
	r.mem = vfs.NewMem()
	r.clock.Advance(time.Second)
	r.delayed.Store(true)
	r.open().mustServe()
	r.complete("1")
	if got := r.uncheckedAtStart(); got != 1 {
		t.Errorf("a restart checks %d erasures, want 1", got)
	}
}
