package shard

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
)

// Status is this replica's view of a shard.
type Status struct {
	replica.Status
	// History is the ID of the current history, which positions carry.
	History         uint64
	originalHistory uint64 // the history ID in the log's settings
	// LastOffset is the offset of the newest applied event.
	LastOffset uint64
	// LastRecorded is the recorded time of the newest applied entry, in Unix nanoseconds.
	LastRecorded int64
	// LastEvent is the offset of the newest non-system event.
	LastEvent uint64
	// Serving is set if this replica is the leader and validates appends.
	Serving          bool
	Segments         int
	UnsealedSegments int
	LogBytes         int64 // before compression
	LogDiskBytes     int64
	// Queued is the total size in bytes of the appends in progress.
	Queued int64
	// WriteLatency is the write latency of this replica's disk; see replica.Pump.
	WriteLatency time.Duration
	segment      uint64 // the segment being applied
	settings     event.Settings
	settled      bool // see Core.settled
	// Stopped is the reason why the shard has stopped, or nil while it runs.
	Stopped error
	// Rejection is the error with which appends are being rejected, or nil.
	Rejection *errs.Error
	// Members is the leader's latest view of the group's replicas. It is nil on a follower.
	Members []replica.Member
	// Committed is the commit index at the time when Members was sampled.
	Committed uint64
	// Conf is the Raft group's membership as applied on this replica.
	Conf replica.Conf
	// VotingRestriction describes the entries that this replica may have acknowledged and then lost.
	VotingRestriction replica.VotingRestriction
}

// LastEntry returns the term and index of the last entry in this replica's log, committed or not.
func (s *store) LastEntry() (term, index uint64, err error) {
	if err := s.acquire(); err != nil {
		return 0, 0, err
	}
	defer s.release()
	index = s.disk.Log.Last()
	term, err = s.disk.Log.Term(index)
	return term, index, err
}

// Status returns the shard's current status.
func (s *Shard) Status() Status {
	st := *s.status.Load()
	if s.acquire() == nil {
		st.Segments, st.UnsealedSegments = s.disk.Log.Count()
		st.LogBytes = s.disk.Log.Bytes()
		st.LogDiskBytes = s.disk.Log.DiskBytes()
		s.release()
	}
	st.Queued, st.WriteLatency = s.admission.queued.Load(), s.pump.Latency()
	st.Stopped = s.mail.err()
	st.Rejection = s.admission.rejection.Load()
	return st
}

// Activity returns Status.LastEvent and Status.Queued, at a fraction of the cost of Status.
func (s *Shard) Activity() (lastEvent uint64, queued int64) {
	return s.status.Load().LastEvent, s.admission.queued.Load()
}

// IndexBytes returns the size of the index on disk. It is separate from Status, which is called constantly and is much
// cheaper.
func (s *store) IndexBytes() int64 {
	if s.acquire() != nil {
		return 0
	}
	defer s.release()
	return s.ix.Bytes()
}

// PreallocatedBytes returns the space that the log has reserved for future entries, or 0 once the shard is closed.
func (s *store) PreallocatedBytes() int64 {
	if s.acquire() != nil {
		return 0
	}
	defer s.release()
	return s.disk.Log.PreallocatedBytes()
}

// Index returns the index's size and cache metrics, or zero values once the shard is closed.
func (s *store) Index() index.Metrics {
	if s.acquire() != nil {
		return index.Metrics{}
	}
	defer s.release()
	return s.ix.Metrics()
}

// describeVotingRestriction explains why a replica that may have lost acknowledged entries withholds its vote, and
// suggests a remedy. The result is a suffix for a message, and is empty if nothing was lost.
func describeVotingRestriction(d replica.VotingRestriction) string {
	switch {
	case len(d.Diverged) > 0:
		return ": its replicas' logs have diverged, probably because a data directory was restored from a stale copy; see the node's log"
	case d.UpTo == 0:
		return ""
	case d.StaleCopy:
		return staleCopyDetail + "; start the other nodes"
	case len(d.Unreported) == 0:
		return ": this replica lost the end of its log and votes only for the most up-to-date candidate"
	}
	return fmt.Sprintf(": this replica lost the end of its log, possibly including acknowledged entries, and cannot vote until it reaches %d more voters; start their nodes, or see \"Disaster recovery\" in the documentation", len(d.Unreported))
}

// staleCopyDetail ends a readiness message about a replica whose directory was restored from an outdated copy.
const staleCopyDetail = ": the replica's directory on this node is a stale copy, and rejoins the quorum after catching up"

// Ready reports whether the shard is serving. If not, it returns one sentence per reason.
func (s *Shard) Ready() (bool, []string) {
	st := s.Status()
	var reason []string
	if st.Stopped != nil {
		reason = append(reason, fmt.Sprintf("shard %d stopped: %v", s.o.Number, st.Stopped))
	} else if !st.Serving && (st.Leader == 0 || st.Role == replica.Leader) {
		reason = append(reason, fmt.Sprintf("shard %d has no leader yet%s", s.o.Number, describeVotingRestriction(st.VotingRestriction)))
	} else if st.VotingRestriction.StaleCopy {
		reason = append(reason, fmt.Sprintf("shard %d is under-replicated%s", s.o.Number, staleCopyDetail))
	}
	if st.Rejection != nil {
		reason = append(reason, st.Rejection.Message)
	}
	return len(reason) == 0, reason
}
