package shard

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
)

// Fork is the point at which a forced recovery left an older history. The log contains that history's events up to
// Offset, but no later ones.
type Fork struct {
	History, Offset uint64
	// Recorded is the recorded time at Offset, and Forked is the time of the recovery, both in Unix nanoseconds.
	Recorded, Forked int64
}

// Lineage holds the history to which a shard's positions belong after a forced recovery or a restore has forked its
// log. Before any fork, that is the log's original history. The meta group stores the lineage. A nil Lineage means that
// the log was never forked.
type Lineage struct {
	now atomic.Pointer[lineage]
}

// lineage is an immutable value of a Lineage: the current history ID and the earlier forks, oldest first.
type lineage struct {
	history uint64
	forks   []Fork
}

// Set sets the current history and the earlier forks, oldest first.
func (l *Lineage) Set(history uint64, forks []Fork) { l.now.Store(&lineage{history, forks}) }

// history returns the ID of the current history. original is the ID that was written to the log when the shard was
// created; it is returned unless the log has been forked.
func (l *Lineage) history(original uint64) uint64 {
	if l == nil {
		return original
	}
	if n := l.now.Load(); n != nil && n.history != 0 && original != 0 {
		return n.history
	}
	return original
}

// contains reports whether a client's position is valid in this log: it is in the current history, or in an earlier one
// at or before the offset where that was forked. original is the history ID that was written to the log when the shard
// was created. The zero position, which an empty log issues, is always valid.
func (l *Lineage) contains(original uint64, p position.Position) bool {
	if p.History == l.history(original) || p.History == 0 && p.Offset == 0 {
		return true
	}
	end, known := l.forkOffset(p.History)
	return known && p.Offset <= end
}

// forkOffset returns the last offset that the log shares with an earlier history. known is false if the log was not
// forked from that history.
func (l *Lineage) forkOffset(history uint64) (offset uint64, known bool) {
	if l == nil || l.now.Load() == nil {
		return 0, false
	}
	for _, f := range l.now.Load().forks {
		if f.History == history {
			return f.Offset, true
		}
	}
	return 0, false
}

// ForkedAfter reports whether a restore or a forced recovery has forked the log after a time.
func (s *store) ForkedAfter(t time.Time) bool {
	l := s.o.Lineage
	if l == nil || l.now.Load() == nil {
		return false
	}
	return slices.ContainsFunc(l.now.Load().forks, func(f Fork) bool { return time.Unix(0, f.Forked).After(t) })
}

// widen returns the length of the deduplication window at time now, given its configured length. For one window after a
// recovery, it covers all IDs that it covered at the fork. The writers that the recovery has rewound repeat those IDs,
// however old the restored data is.
func (l *Lineage) widen(window time.Duration, now int64) time.Duration {
	if l == nil || l.now.Load() == nil {
		return window
	}
	var extra int64
	for _, f := range l.now.Load().forks {
		if f.Recorded != 0 && now-f.Forked < int64(window) {
			extra = max(extra, now-f.Recorded)
		}
	}
	return window + time.Duration(extra)
}

// Recover performs a forced recovery after a permanent loss of quorum: it makes the replica stored in dir the only
// member of its Raft group. Entries that only other replicas had are lost. No Shard may have dir open. See
// replica.ForceSingleMember.
func Recover(cfg Config, fsys vfs.FS, dir string) error {
	if err := finishInstall(cfg, fsys, dir); err != nil {
		return err
	}
	return replica.ForceSingleMember(logOptions(cfg, fsys, dir, nil), cfg.Replica)
}
