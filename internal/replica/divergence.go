package replica

import (
	"bytes"
	"math"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// logComparer detects that this replica's log has diverged from a peer's, which Raft cannot do because it compares only
// indexes and terms. It stamps outgoing messages (stamp.go), checks incoming ones against the log (this file), and asks
// peers about committed entries (agreement.go). If both sides have committed different entries, it stops the replica by
// setting store.failed.
type logComparer struct {
	cfg       *Config
	state     *raftState
	store     *storage
	log       *logView
	control   *controlQueue
	runs      *runHistory // only read
	readIndex *readIndexRequests

	matched    matched
	counted    map[uint64]uint64     // per replica, the first run whose acks this leader counted in its term
	agreements map[uint64]*agreement // per peer, for the current term
}

// matched records how far this log has been verified to equal a leader's log in that leader's term.
type matched struct {
	leader, term, upTo uint64
}

// compare checks a leader's message against this log and reports whether it may be passed to Raft. If the two logs had
// different entries at one index, Raft would confuse them, acknowledge an entry that it has not stored, or panic.
func (c *logComparer) compare(m *pb.Message) (accept bool) {
	if m.GetTerm() < c.state.term {
		return true // Raft rejects it
	}
	switch m.GetType() {
	case pb.MsgApp:
		return c.compareEntries(m)
	case pb.MsgReadIndexResp:
		return c.compareReadIndex(m)
	}
	return true
}

// compareEntries reports whether a leader's append may be passed to Raft. It compares the entry before the append, and
// any entries that this log already has, and records how far the two logs match.
func (c *logComparer) compareEntries(m *pb.Message) (accept bool) {
	peerStamp, stamped := stampOf(m)
	if !stamped {
		peerStamp.last = math.MaxUint64
	}
	if known := c.knownBefore(m, peerStamp); peerStamp.last < known {
		return c.handleConflict(m, known)
	}
	prev := m.GetIndex()
	localTerm, ok := c.log.termAt(prev)
	ok = ok && prev <= c.log.last
	if ok && (localTerm != m.GetLogTerm() && prev <= c.state.commit || localTerm == m.GetLogTerm() && fingerprintsDiffer(peerStamp.fingerprint, c.log.fingerprint(prev))) {
		return c.handleConflict(m, prev)
	}
	if at := c.firstConflict(m); at > 0 {
		return c.handleConflict(m, at)
	}
	if c.matched.leader != m.GetFrom() || c.matched.term != m.GetTerm() {
		if !(ok && localTerm == m.GetLogTerm()) && prev > c.state.commit {
			return true
		}
		c.matched = matched{leader: m.GetFrom(), term: m.GetTerm()}
	}
	// Entries from consecutive messages may not be in the log yet. Entries after a gap are not compared, because Raft
	// rejects them.
	if prev <= max(c.matched.upTo, c.state.commit) || ok && localTerm == m.GetLogTerm() {
		c.matched.upTo = max(c.matched.upTo, prev+uint64(len(m.GetEntries())))
	}
	return true
}

// knownBefore returns an index that was certainly committed here before the leader sent m. A legitimate leader has that
// entry.
func (c *logComparer) knownBefore(m *pb.Message, peerStamp stamp) uint64 {
	switch {
	case m.GetTerm() > c.state.term:
		return c.state.commit
	case peerStamp.countedRun != 0 && peerStamp.countedRun == c.runs.current():
		// The leader has had a response from this run.
		return max(c.state.commitAtTermChange, c.cfg.Disk.commit)
	}
	return c.state.commitAtTermChange // later entries may come from this leader and be newer than m
}

// compareReadIndex is like compareEntries for a leader's response to Confirm, which names an entry that the leader has
// committed. That index must be at least the local commit index at the time of the request.
func (c *logComparer) compareReadIndex(m *pb.Message) (accept bool) {
	if len(m.GetEntries()) != 1 {
		return true
	}
	n, ok := c.readIndex.number(m.GetEntries()[0].GetData())
	known := c.readIndex.committed[n]
	delete(c.readIndex.committed, n)
	if s, _ := stampOf(m); m.GetIndex() <= c.state.commit && fingerprintsDiffer(s.fingerprint, c.log.fingerprint(m.GetIndex())) {
		return c.handleConflict(m, m.GetIndex())
	}
	return !ok || m.GetIndex() >= known || c.handleConflict(m, known)
}

// firstConflict compares the entries of m with the local entries at the same indexes and returns the first index that
// conflicts, or 0. It stops where the terms differ in the uncommitted part of the log, because Raft replaces those
// entries.
func (c *logComparer) firstConflict(m *pb.Message) uint64 {
	for _, e := range m.GetEntries() {
		term, ok := c.log.termAt(e.GetIndex())
		switch {
		case e.GetIndex() > c.log.last || !ok:
			return 0
		case term != e.GetTerm() && e.GetIndex() <= c.state.commit:
			return e.GetIndex()
		case term != e.GetTerm():
			return 0
		}
		if own := c.log.entry(e.GetIndex()); own != nil && (own.GetType() != e.GetType() || !bytes.Equal(own.GetData(), e.GetData())) {
			return e.GetIndex()
		}
	}
	return 0
}

// fingerprintsDiffer reports whether both fingerprints are known and differ.
func fingerprintsDiffer(a, b uint32) bool { return a != 0 && b != 0 && a != b }

// clampAck limits an acknowledgement to the entries that were compared. When a leader probes an old entry, Raft
// responds with the local commit index, and the leader would count those entries as matching its own.
func (c *logComparer) clampAck(m *pb.Message) {
	if m.GetType() != pb.MsgAppResp || m.GetReject() || m.GetTo() != c.matched.leader || m.GetTerm() != c.matched.term {
		return
	}
	if m.GetIndex() > c.matched.upTo {
		m.Index = new(c.matched.upTo)
	}
}

// acceptAck reports whether this leader may count an acknowledgement. An acknowledgement beyond the end of the leader's
// log comes from a replica that has diverged and that runs a version without log comparison.
func (c *logComparer) acceptAck(m *pb.Message) bool {
	if m.GetReject() || m.GetTerm() != c.state.term || c.state.role != Leader {
		return true
	}
	if m.GetIndex() > c.log.last {
		c.warnDiverged(m.GetFrom(), c.log.last+1)
	}
	if s, _ := stampOf(m); c.counted[m.GetFrom()] == 0 {
		c.counted[m.GetFrom()] = max(s.runID, 1)
	}
	return !c.agreement(m.GetFrom()).diverged
}

// handleConflict handles a local entry that is different or missing in the leader's log. If the leader has committed
// that index, the histories have diverged and this replica stops. Until then the replica only ignores the leader, which
// may still be replaced by one that has the entry.
func (c *logComparer) handleConflict(m *pb.Message, at uint64) (accept bool) {
	committed := m.GetCommit()
	if m.GetType() == pb.MsgReadIndexResp {
		committed = m.GetIndex()
	}
	if c.warnDiverged(m.GetFrom(), at); at <= committed {
		c.store.failed = c.divergedError(m.GetFrom(), at)
	}
	return false
}

// warnDiverged records that a peer's log differs from this one, and logs it once per term.
func (c *logComparer) warnDiverged(id, at uint64) {
	a := c.agreement(id)
	if !a.diverged {
		c.cfg.Logger.Error("committed log has diverged from another replica's, so replication between them has stopped; a data directory was probably restored from a stale copy", "replica", c.cfg.name(id), "index", at)
	}
	a.diverged = true
}

// DivergedAtDetail is the error detail that is set when a replica stops because its log has diverged from the group's.
// Its value is the first index known to differ.
const DivergedAtDetail = "differs_at"

// divergedError returns the error that stops a replica whose committed entry at index at differs from the leader's.
func (c *logComparer) divergedError(leader, at uint64) error {
	return errs.New(errs.Internal, "committed log has diverged from that of the leader %s at entry %d, probably because a data directory was "+
		"restored from a stale copy and the group continued without this node's entries. This replica is stopped and "+
		"its directory is left unchanged. To discard the entries that only this node has, back up its data directory, "+
		"remove the node (gesta cluster remove) and restart it with an empty one", c.cfg.name(leader), at).With(DivergedAtDetail, strconv.FormatUint(at, 10))
}
