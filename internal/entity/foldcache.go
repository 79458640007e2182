package entity

import (
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

const (
	maxFoldMemos     = 4096
	maxFoldMemoBytes = 16 * limits.MiB
	// verifiedEntryBytes is the approximate size of one entry of foldMemo.verified.
	verifiedEntryBytes = 32
	// statelessScanWindow is how long a scan of consecutive revisions may build on one result of a stateless handler.
	statelessScanWindow = time.Second
)

// foldCache holds a foldMemo for recently read entities and evicts the oldest first. It only saves work: a read
// completes without it.
type foldCache struct {
	memos map[foldMemoKey]*foldMemo
	order []foldMemoKey // oldest first
	bytes int
}

type foldMemoKey struct {
	binding *binding
	key     string
}

// foldMemo records what past-state reads have established about one entity. It is valid for one attached handler and
// one set of migrations, because together they define the fold. The code behind a stateless (HTTP) handler can be
// replaced while it stays attached, so verification results are never recorded for one.
type foldMemo struct {
	foldMemoKey
	migrations Migrations
	charged    int // bytes counted in foldCache.bytes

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
	since      time.Time // when the oldest cached state that this one derives from was computed
}

// get returns the memo of an entity, and creates it if there is none.
func (c *foldCache) get(s *binding, key string) *foldMemo {
	k := foldMemoKey{s, key}
	m := c.memos[k]
	if m == nil {
		if c.memos == nil {
			c.memos = map[foldMemoKey]*foldMemo{}
		}
		m = &foldMemo{foldMemoKey: k}
		c.memos[k], c.order = m, append(c.order, k)
		c.charge(m)
	}
	return m
}

// reset replaces a memo with an empty one. Reads in flight keep the old memo, so their results are discarded.
func (c *foldCache) reset(old *foldMemo, migrations Migrations) *foldMemo {
	m := &foldMemo{foldMemoKey: old.foldMemoKey, migrations: migrations, charged: old.charged}
	if c.memos[m.foldMemoKey] == old {
		c.memos[m.foldMemoKey] = m
		c.charge(m)
	}
	return m
}

// charge updates the cache's size after a memo has changed, and evicts memos until the cache is within its limits.
func (c *foldCache) charge(m *foldMemo) {
	if c.memos[m.foldMemoKey] != m {
		return
	}
	size := len(m.key) + len(m.verified)*verifiedEntryBytes
	if m.last.state != nil {
		size += len(m.last.state.Data)
	}
	c.bytes, m.charged = c.bytes+size-m.charged, size
	for len(c.order) > maxFoldMemos || c.bytes > maxFoldMemoBytes {
		c.bytes -= c.memos[c.order[0]].charged
		delete(c.memos, c.order[0])
		c.order[0] = foldMemoKey{}
		c.order = c.order[1:]
	}
}

// cachedBase returns the previous result for the entity if the read may continue from it, or else the zero value.
func (f *fold) cachedBase(now time.Time) foldedState {
	last, s := f.memo.last, f.memo.binding
	switch {
	case last.state == nil, last.revision > f.at, f.skipCached, f.call.FromEvents, f.all && !last.fromEvents:
		return foldedState{}
	case s.stateless && (last.revision+1 != f.at || now.Sub(last.since) >= statelessScanWindow):
		return foldedState{}
	}
	return last
}

// chooseBase makes a read continue from the previous result if that is at most one snapshot interval behind, or if
// no snapshot is closer. Otherwise the read starts from a snapshot, so its cost does not depend on earlier reads.
func (f *fold) chooseBase(spec *event.LoadSpec, now time.Time) {
	last, every := f.cachedBase(now), f.memo.binding.conf.Every
	if f.all || every == 0 || f.at-last.revision <= every || f.noCloserSnapshot {
		f.from, spec.After = last, last.revision
	}
}

// applyCache checks the first load of a past-state read against the entity's cached results (f.memo), and lets the load
// start from the cached state if that is still valid. It returns false if the read must restart from a different base.
func (fr *foldRunner) applyCache(f *fold, l *Loading) bool {
	if f.memo == nil || l.task != 0 || l.Err != nil {
		return true
	}
	changed := f.memo.migrations != l.migrations
	if changed {
		f.memo = fr.cache.reset(f.memo, l.migrations)
	}
	switch {
	case f.from.state == nil:
		if !f.noCloserSnapshot && f.cachedBase(fr.now).revision > l.Got.Base {
			f.noCloserSnapshot = true
			return false
		}
	case changed || !f.from.precedes(&l.Got):
		f.skipCached = true
		return false
	case l.Got.Base == f.from.revision: // otherwise the entity was deleted in between, and the load starts there
		l.Got.Carried, f.verifiedBase = f.from.state, f.from.revision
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
	if f.from.state != nil {
		since = f.from.since
	}
	f.memo.last = foldedState{revision: o.Revision, position: o.Position, state: o.State, fromEvents: f.all, since: since}
	fr.cache.charge(f.memo)
}
