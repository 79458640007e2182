package entity

import (
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

const (
	maxFoldCacheEntries = 4096
	maxFoldCacheBytes   = 16 * limits.MiB
	// verifiedEntryBytes is the approximate size of one entry of foldCacheEntry.verified.
	verifiedEntryBytes = 32
	// statelessScanWindow is how long a scan of consecutive revisions may build on one result of a stateless handler.
	statelessScanWindow = time.Second
)

// foldCache holds a foldCacheEntry for recently read entities and evicts the oldest first. It only saves work: a read
// completes without it.
type foldCache struct {
	entries map[foldCacheKey]*foldCacheEntry
	order   []foldCacheKey // oldest first
	bytes   int
}

type foldCacheKey struct {
	binding *binding
	key     string
}

// foldCacheEntry records what past-state reads have established about one entity. It is valid for one attached handler and
// one set of migrations, because together they define the fold. The code behind a stateless (HTTP) handler can be
// replaced while it stays attached, so verification results are never recorded for one.
type foldCacheEntry struct {
	foldCacheKey
	migrations Migrations
	size       int // bytes counted in foldCache.bytes

	last         foldedState     // the most recent result
	verified     map[uint64]bool // revisions of snapshots that passed verification; revisions are never reused
	earlyChecked bool            // the early snapshot passed verification, or cannot be verified
	stale        bool            // a snapshot failed verification, so no snapshot of the entity is used
}

// foldedState is a state that a handler computed for a read.
type foldedState struct {
	revision   uint64
	position   position.Position
	state      *event.State
	fromEvents bool      // computed from events alone, without a snapshot
	chainStart time.Time // when the oldest cached state that this one derives from was computed
}

// get returns the memo of an entity, and creates it if there is none.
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

// reset replaces a memo with an empty one. Reads in flight keep the old memo, so their results are discarded.
func (c *foldCache) reset(old *foldCacheEntry, migrations Migrations) *foldCacheEntry {
	m := &foldCacheEntry{foldCacheKey: old.foldCacheKey, migrations: migrations, size: old.size}
	if c.entries[m.foldCacheKey] == old {
		c.entries[m.foldCacheKey] = m
		c.updateSize(m)
	}
	return m
}

// updateSize updates the cache's size after a memo has changed, and evicts memos until the cache is within its limits.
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

// cachedBase returns the previous result for the entity if the read may continue from it, or else the zero value.
func (f *fold) cachedBase(now time.Time) foldedState {
	last, b := f.cacheEntry.last, f.cacheEntry.binding
	switch {
	case last.state == nil, last.revision > f.revision, f.skipCached, f.call.FromEvents, f.fromEvents && !last.fromEvents:
		return foldedState{}
	case b.stateless && (last.revision+1 != f.revision || now.Sub(last.chainStart) >= statelessScanWindow):
		return foldedState{}
	}
	return last
}

// chooseBase makes a read continue from the previous result if that is at most one snapshot interval behind, or if
// no snapshot is closer. Otherwise the read starts from a snapshot, so its cost does not depend on earlier reads.
func (f *fold) chooseBase(spec *event.LoadSpec, now time.Time) {
	last, every := f.cachedBase(now), f.cacheEntry.binding.conf.Every
	if f.fromEvents || every == 0 || f.revision-last.revision <= every || f.noCloserSnapshot {
		f.cachedStart, spec.After = last, last.revision
	}
}

// applyCache checks the first load of a past-state read against the entity's cached results (f.memo), and lets the load
// start from the cached state if that is still valid. It returns false if the read must restart from a different base.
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
	case l.Result.Base == f.cachedStart.revision: // otherwise the entity was deleted in between, and the load starts there
		l.Result.Carried, f.verifiedBase = f.cachedStart.state, f.cachedStart.revision
	}
	return true
}

// precedes reports whether the loaded events continue the stream that the state was computed from. They do not after
// the topic was deleted, whether or not it was created again.
func (s *foldedState) precedes(got *event.Loaded) bool {
	if len(got.Events) == 0 {
		return got.Position == s.position
	}
	var v eventwire.View
	return eventwire.ViewRecorded(got.Events[0], &v) == nil && !v.Begins
}

// cacheResult records the result of a read.
func (fr *foldRunner) cacheResult(f *fold, o *Outcome) {
	since := fr.now
	if f.cachedStart.state != nil {
		since = f.cachedStart.chainStart
	}
	f.cacheEntry.last = foldedState{revision: o.Revision, position: o.Position, state: o.State, fromEvents: f.fromEvents, chainStart: since}
	fr.cache.updateSize(f.cacheEntry)
}
