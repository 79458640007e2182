package shard

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
)

// Status is a shard as this replica sees it.
type Status struct {
	replica.Status
	History    uint64
	own        uint64 // the history that the log began with
	LastOffset uint64
	// LastEvent is the offset of the newest event that is not the server's own.
	LastEvent        uint64
	Serving          bool
	Segments         int
	UnsealedSegments int
	LogBytes         int64
	Queued           int64
	// Pace is what a write takes on this replica's disk, see replica.Pump.
	Pace    time.Duration
	segment uint64 // the one being applied
	window  event.Settings
	Stopped error
	Refusal *errs.Error
	// Members are the group's replicas as its leader saw them last; nil elsewhere.
	Members []replica.Member
	// Committed is what was committed then.
	Committed uint64
	Conf      replica.Conf
	// Doubt is what this replica may have acknowledged and lost.
	Doubt replica.Doubt
}

// publish shows the core's state to other goroutines.
func (s *Shard) publish() {
	s.status.Store(&Status{Status: s.core.rep.Status(), History: s.core.cfg.Lineage.history(s.core.settings.History), own: s.core.settings.History, LastOffset: s.core.lastOffset, LastEvent: s.core.lastEvent, Serving: s.core.serving, segment: s.core.segment, window: s.core.settings, Members: s.members, Committed: s.committed, Conf: s.core.rep.Conf(), Doubt: s.core.rep.Doubt()})
}

// Newest is the last entry of this replica's log, committed or not.
func (s *Shard) Newest() (term, index uint64, err error) {
	if err := s.enter(); err != nil {
		return 0, 0, err
	}
	defer s.leave()
	index = s.disk.Log.Last()
	term, err = s.disk.Log.Term(index)
	return term, index, err
}

// Status tells how the shard is.
func (s *Shard) Status() Status {
	st := *s.status.Load()
	if s.enter() == nil {
		st.Segments, st.UnsealedSegments = s.disk.Log.Count()
		st.LogBytes = s.disk.Log.Bytes()
		s.leave()
	}
	st.Queued, st.Pace = s.queued.Load(), s.pump.Pace()
	s.mu.Lock()
	st.Stopped = s.stopped
	s.mu.Unlock()
	st.Refusal = s.refusal.Load()
	return st
}

// IndexBytes is what the index takes on disk. It is no part of Status, which is asked for all the time: this question costs more than all
// of that.
func (s *Shard) IndexBytes() int64 {
	if s.enter() != nil {
		return 0
	}
	defer s.leave()
	return s.ix.Bytes()
}

// Index tells what the index holds, and how often its caches had what was looked for; nothing once the shard is closed.
func (s *Shard) Index() index.Metrics {
	if s.enter() != nil {
		return index.Metrics{}
	}
	defer s.leave()
	return s.ix.Metrics()
}

// doubts says why a replica withholds its vote, and what is to be done.
func doubts(d replica.Doubt) string {
	switch {
	case len(d.Differ) > 0:
		return ": its replicas' logs have diverged, probably because a data directory was restored from a stale copy; see the node's log"
	case d.UpTo == 0:
		return ""
	case d.Older:
		return olderCopy + "; start the other nodes"
	case len(d.Unheard) == 0:
		return ": this replica lost the end of its log and votes only for the most up-to-date candidate"
	}
	return fmt.Sprintf(": this replica lost the end of its log, possibly including acknowledged entries, and cannot vote until it reaches %d more voters; start their nodes, or see \"Disaster recovery\" in the documentation", len(d.Unheard))
}

const olderCopy = ": the replica's directory on this node is a stale copy, and rejoins the quorum after catching up"

// Ready reports whether the shard answers, and if not why, one sentence each.
func (s *Shard) Ready() (bool, []string) {
	st := s.Status()
	var why []string
	if st.Stopped != nil {
		why = append(why, fmt.Sprintf("shard %d stopped: %v", s.o.Number, st.Stopped))
	} else if !st.Serving && (st.Leader == 0 || st.Role == replica.Leader) {
		why = append(why, fmt.Sprintf("shard %d has no leader yet%s", s.o.Number, doubts(st.Doubt)))
	} else if st.Doubt.Older {
		why = append(why, fmt.Sprintf("shard %d is under-replicated%s", s.o.Number, olderCopy))
	}
	if st.Refusal != nil {
		why = append(why, st.Refusal.Message)
	}
	return len(why) == 0, why
}
