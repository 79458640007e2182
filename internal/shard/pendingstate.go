package shard

import (
	"math"
	"time"
)

// pendingState is the state that a leader has validated but not yet applied: the last assigned offset and time, and the
// stream heads and IDs of the entries in flight. Readers never see it. It lets validation take those entries into
// account.
type pendingState struct {
	lastOffset uint64
	lastTime   int64
	heads      map[string]pendingHead // by streamKey
	ids        hashSet                // hashes of event and command IDs
	scratch    []byte                 // buffer for building keys of heads
	claims     recentClaims
	recent     *recentEvents // nil unless a condition was validated recently
}

// pendingHead is a stream's newest proposed event: its revision, its ID hash, its entry, and whether it is a tombstone.
type pendingHead struct {
	revision uint64
	id       uint64
	entry    uint64
	deleted  bool
}

// pendingUndo restores a stream's pending head if Raft rejects the entry that changed it.
type pendingUndo struct {
	stream string // see streamKey
	before pendingHead
	had    bool // the stream had a pending head, namely before
}

// reset discards all pending state and continues from the given applied offset and time.
func (p *pendingState) reset(lastOffset uint64, lastTime int64) {
	*p = pendingState{lastOffset: lastOffset, lastTime: lastTime, heads: map[string]pendingHead{}}
	p.claims.from = lastOffset
}

// head returns a stream's newest proposed event, or false if the stream has none in flight.
func (p *pendingState) head(topic, key []byte) (pendingHead, bool) {
	p.scratch = streamKey(p.scratch[:0], topic, key)
	h, ok := p.heads[string(p.scratch)]
	return h, ok
}

// setHead records a stream's newest proposed event, and returns the information needed to revert that.
func (p *pendingState) setHead(topic, key []byte, h pendingHead) pendingUndo {
	p.scratch = streamKey(p.scratch[:0], topic, key)
	s := string(p.scratch)
	before, had := p.heads[s]
	p.heads[s] = h
	return pendingUndo{stream: s, before: before, had: had}
}

// applied drops an entry's pending state, now that the index has it. lastOffset is the applied offset.
func (p *pendingState) applied(f *proposal, lastOffset uint64) {
	p.claims.trim(lastOffset)
	if p.recent != nil {
		p.recent.trim(lastOffset)
	}
	for i := range f.undo {
		if u := &f.undo[i]; p.heads[u.stream].entry == f.index {
			delete(p.heads, u.stream)
		}
	}
	p.forgetIDs(f)
}

// rollback reverts the newest entry after Raft has rejected it, and continues from the offset and time before it.
func (p *pendingState) rollback(f *proposal, lastOffset uint64, lastTime int64) {
	p.claims.truncate(lastOffset)
	if p.lastOffset, p.lastTime = lastOffset, lastTime; p.recent != nil {
		p.recent.truncate(lastOffset)
	}
	for i := len(f.undo) - 1; i >= 0; i-- {
		if u := &f.undo[i]; u.had {
			p.heads[u.stream] = u.before
		} else {
			delete(p.heads, u.stream)
		}
	}
	p.forgetIDs(f)
}

// forgetIDs drops the ID hashes of an entry. Those that a later entry has proposed again remain.
func (p *pendingState) forgetIDs(f *proposal) {
	for _, id := range f.ids {
		p.ids.remove(id)
	}
}

// recentFrom returns the offset after which recent has every event, or the maximum if there is no such index.
func (p *pendingState) recentFrom() uint64 {
	if p.recent == nil {
		return math.MaxUint64
	}
	return p.recent.from
}

// dropIdleRecent releases the recent events once conditions are no longer in use.
func (p *pendingState) dropIdleRecent(now time.Time) {
	if p.recent != nil && now.Sub(p.recent.usedAt) > recentIdleTimeout {
		p.recent = nil
	}
}
