package shard

import (
	"sync/atomic"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Fork is the point at which a forced recovery left an older history. The log contains that history's events up to
// Offset, but no later ones.
type Fork struct{ History, Offset uint64 }

// Lineage holds the history to which a shard's positions belong after a forced recovery or a restore has forked its
// log. Before any fork, that is the log's original history. The meta group stores the lineage. A nil Lineage means that
// the log was never forked.
type Lineage struct {
	now atomic.Pointer[lineage]
}

type lineage struct {
	history uint64
	forks   []Fork
}

// Set sets the current history and the earlier forks, oldest first.
func (l *Lineage) Set(history uint64, forks []Fork) { l.now.Store(&lineage{history, forks}) }

// history returns the current history. original is the one recorded in the log.
func (l *Lineage) history(original uint64) uint64 {
	if l == nil {
		return original
	}
	if n := l.now.Load(); n != nil && n.history != 0 && original != 0 {
		return n.history
	}
	return original
}

// contains reports whether a position belongs to this log: to its current history, or to an earlier one at or before
// the fork. original is the history recorded in the log. A position with history 0 and offset 0, which an empty log
// issues, always belongs to it.
func (l *Lineage) contains(original uint64, p position.Position) bool {
	if p.History == l.history(original) || p.History == 0 && p.Offset == 0 {
		return true
	}
	end, known := l.forkOffset(p.History)
	return known && p.Offset <= end
}

// forkOffset returns the last offset that the log shares with an earlier history.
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

// Recover makes the replica in dir the only member of its shard, for a forced recovery. The shard must not be open. See
// replica.Alone.
func Recover(cfg Config, fsys vfs.FS, dir string) error {
	if err := finishInstall(cfg, fsys, dir); err != nil {
		return err
	}
	return replica.Alone(logOptions(cfg, fsys, dir, nil), cfg.Replica)
}
