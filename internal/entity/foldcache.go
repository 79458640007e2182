package entity

import (
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// maxFoldCacheEntries and maxFoldCacheBytes limit the size of a foldCache.
	maxFoldCacheEntries = 4096
	maxFoldCacheBytes   = 16 * limits.MiB
	// verifiedEntryBytes is the approximate size of one entry of foldCacheEntry.verified.
	verifiedEntryBytes = 32
	// statelessScanWindow is how long reads of consecutive revisions may each continue from the previous result of a
	// stateless handler. It is short because that handler's code can be replaced without notice.
	statelessScanWindow = time.Second
)

// foldCache remembers the last computed state and the verified snapshots of entities whose past states were read
// recently. It evicts the oldest entry first. It only saves work: a read completes without it.
type foldCache struct {
	entries map[foldCacheKey]*foldCacheEntry
	order   []foldCacheKey // oldest first
	bytes   int
}

// foldCacheKey identifies a foldCacheEntry by handler and entity key.
type foldCacheKey struct {
	binding *binding
	key     string
}

// foldCacheEntry records the results of past-state reads of one entity. It is valid for one attached handler and one
// set of migrations, because together they determine the computed states. The code behind a stateless (HTTP) handler
// can be replaced while it stays attached, so verification results are never recorded for one.
type foldCacheEntry struct {
	foldCacheKey
	migrations Migrations
	typesKey   uint64 // fleet.typesKey when it was last used
	size       int    // bytes counted in foldCache.bytes

	last         foldedState     // the most recent result
	verified     map[uint64]bool // revisions of snapshots that passed verification; revisions are never reused
	earlyChecked bool            // the early snapshot passed verification, or cannot be verified
	stale        bool            // a snapshot failed verification, so no snapshot of the entity is used
}

// foldedState is the cached result of a past-state read. A read of a later revision can continue from it instead of
// from a snapshot.
type foldedState struct {
	revision   uint64
	position   position.Position
	state      *event.State
	fromEvents bool // computed from events alone, without a snapshot
	// chainStart is when the first state in this one's chain was computed. A read that continues from a cached state
	// inherits the time, so that statelessScanWindow limits the age of the whole chain.
	chainStart time.Time
}

// get returns the entry for a handler and an entity key, and creates it if there is none.
func (c *foldCache) get(b *binding, key string) *foldCacheEntry {
	k := foldCacheKey{b, key}
	m := c.entries[k]
	if m == nil {
		if c.entries == nil {
			c.entries = map[foldCacheKey]*foldCacheEntry{}
		}
		m = &foldCacheEntry{foldCacheKey: k}
		c.entries[k], c.order = m, append(c.order, k)
		c.updateSize(m)
	}
	return m
}

// forTypes returns an entry, or an empty one if its results were not validated against the builds with a typesKey.
func (c *foldCache) forTypes(m *foldCacheEntry, typesKey uint64) *foldCacheEntry {
	if typesKey != 0 && typesKey != m.typesKey {
		m = c.reset(m, m.migrations)
	}
	m.typesKey = typesKey
	return m
}

// reset replaces an entry with an empty one for new migrations, and returns it. Reads in flight keep the old entry, so
// their results are discarded.
func (c *foldCache) reset(old *foldCacheEntry, migrations Migrations) *foldCacheEntry {
	m := &foldCacheEntry{foldCacheKey: old.foldCacheKey, migrations: migrations, typesKey: old.typesKey, size: old.size}
	if c.entries[m.foldCacheKey] == old {
		c.entries[m.foldCacheKey] = m
		c.updateSize(m)
	}
	return m
}

// updateSize recomputes the size of an entry that has changed, and evicts the oldest entries until the cache is within
// its limits.
func (c *foldCache) updateSize(m *foldCacheEntry) {
	if c.entries[m.foldCacheKey] != m {
		return
	}
	size := len(m.key) + len(m.verified)*verifiedEntryBytes
	if m.last.state != nil {
		size += len(m.last.state.Data)
	}
	c.bytes, m.size = c.bytes+size-m.size, size
	for len(c.order) > maxFoldCacheEntries || c.bytes > maxFoldCacheBytes {
		c.bytes -= c.entries[c.order[0]].size
		delete(c.entries, c.order[0])
		c.order[0] = foldCacheKey{}
		c.order = c.order[1:]
	}
}

// cachedBase returns the cached result of an earlier read of the entity if this read may continue from it, or else the
// zero value. An incomplete state answers only a read of the same revision.
func (f *fold) cachedBase(now time.Time) foldedState {
	last, b := f.cacheEntry.last, f.cacheEntry.binding
	switch {
	case last.state == nil, last.revision > f.revision, f.skipCached, f.call.FromEvents, f.fromEvents && !last.fromEvents:
		return foldedState{}
	case b.conf.IncompleteState && last.revision != f.revision:
		return foldedState{}
	case b.stateless && (last.revision+1 != f.revision || now.Sub(last.chainStart) >= statelessScanWindow):
		return foldedState{}
	}
	return last
}

// chooseBase makes a read continue from the cached result of an earlier read, by adjusting spec, if that result is at
// most one snapshot interval behind or no snapshot is closer. Otherwise the read starts from a snapshot, so its cost
// does not depend on earlier reads.
func (f *fold) chooseBase(spec *event.LoadSpec, now time.Time) {
	last, every := f.cachedBase(now), f.cacheEntry.binding.conf.SnapshotInterval
	if f.fromEvents || every == 0 || f.revision-last.revision <= every || f.noCloserSnapshot {
		f.cachedStart, spec.After = last, last.revision
	}
}

// applyCache compares the first load of a past-state read with the cached result of an earlier read. If the read was
// planned to continue from that result and it is still valid, it becomes the load's starting state. applyCache returns
// false if the read must be planned again, because the cached result is outdated or is closer than the snapshot found.
func (fr *foldRunner) applyCache(f *fold, l *LoadRequest) bool {
	if f.cacheEntry == nil || l.taskID != 0 || l.Err != nil {
		return true
	}
	changed := f.cacheEntry.migrations != l.migrations
	if changed {
		f.cacheEntry = fr.cache.reset(f.cacheEntry, l.migrations)
	}
	switch {
	case f.cachedStart.state == nil:
		if !f.noCloserSnapshot && f.cachedBase(fr.now).revision > l.Result.Base {
			f.noCloserSnapshot = true
			return false
		}
	case changed || !f.cachedStart.precedes(&l.Result):
		f.skipCached = true
		return false
	case f.cachedStart.revision < f.revision && f.cachedBase(fr.now).revision == f.revision:
		return false // the result has arrived during the load
	case l.Result.Base == f.cachedStart.revision:
		// Otherwise the entity was deleted in between, and the load starts there.
		l.Result.Snapshot, f.verifiedBase = f.cachedStart.state, f.cachedStart.revision
	}
	return true
}

// precedes reports whether the loaded events continue the stream that the cached state was computed from. They do not
// after the topic was deleted, whether or not it was created again.
func (s *foldedState) precedes(got *event.LoadResult) bool {
	if len(got.Events) == 0 {
		return got.Position == s.position
	}
	var v eventwire.View
	return eventwire.ViewRecorded(got.Events[0], &v) == nil && !v.Begins
}

// cacheResult stores the state that a past-state read computed, so that a read of a later revision can continue from
// it, and an audit can compare it.
func (fr *foldRunner) cacheResult(f *fold, o *Outcome) {
	fr.sampleForAudit(f, o)
	since := fr.now
	if f.cachedStart.state != nil {
		since = f.cachedStart.chainStart
	}
	f.cacheEntry.last = foldedState{revision: o.Revision, position: o.Position, state: o.State, fromEvents: f.fromEvents, chainStart: since}
	fr.cache.updateSize(f.cacheEntry)
}
