package replica

import (
	"bytes"
	"math"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/errs"
)

// matched records how far this log has been verified to equal a leader's log in that leader's term.
type matched struct {
	leader, term, upTo uint64
}

// compare checks a leader's message against this log and reports whether it may be passed to Raft. If the two logs had
// different entries at one index, Raft would confuse them, acknowledge an entry that it has not stored, or panic.
func (r *Replica) compare(m *pb.Message) (accept bool) {
	if m.GetTerm() < r.term {
		return true // Raft rejects it
	}
	switch m.GetType() {
	case pb.MsgApp:
		return r.compareEntries(m)
	case pb.MsgReadIndexResp:
		return r.compareReadIndex(m)
	}
	return true
}

func (r *Replica) compareEntries(m *pb.Message) (accept bool) {
	peerStamp, stamped := stampOf(m)
	if !stamped {
		peerStamp.last = math.MaxUint64
	}
	if known := r.knownBefore(m, peerStamp); peerStamp.last < known {
		return r.conflicts(m, known)
	}
	prev := m.GetIndex()
	mine, ok := r.termAt(prev)
	ok = ok && prev <= r.last
	if ok && (mine != m.GetLogTerm() && prev <= r.commit || mine == m.GetLogTerm() && fingerprintsDiffer(peerStamp.fingerprint, r.fingerprint(prev))) {
		return r.conflicts(m, prev)
	}
	if at := r.firstConflict(m); at > 0 {
		return r.conflicts(m, at)
	}
	if r.matched.leader != m.GetFrom() || r.matched.term != m.GetTerm() {
		if !(ok && mine == m.GetLogTerm()) && prev > r.commit {
			return true
		}
		r.matched = matched{leader: m.GetFrom(), term: m.GetTerm()}
	}
	// Entries from consecutive messages may not be in the log yet. Entries after a gap are not compared, because Raft
	// rejects them.
	if prev <= max(r.matched.upTo, r.commit) || ok && mine == m.GetLogTerm() {
		r.matched.upTo = max(r.matched.upTo, prev+uint64(len(m.GetEntries())))
	}
	return true
}

// knownBefore returns an index that was certainly committed here before the leader sent m. A legitimate leader has that
// entry.
func (r *Replica) knownBefore(m *pb.Message, peerStamp stamp) uint64 {
	switch {
	case m.GetTerm() > r.term:
		return r.commit
	case peerStamp.counts != 0 && peerStamp.counts == r.opened(): // the leader has had a response from this opening
		return max(r.commitAtTermChange, r.cfg.Disk.commit)
	}
	return r.commitAtTermChange // later entries may come from this leader and be newer than m
}

// compareReadIndex is like compareEntries for a leader's response to Confirm, which names an entry that the leader has
// committed. That index must be at least the local commit index at the time of the request.
func (r *Replica) compareReadIndex(m *pb.Message) (accept bool) {
	if len(m.GetEntries()) != 1 {
		return true
	}
	n, ok := r.confirms.number(m.GetEntries()[0].GetData())
	known := r.confirms.committed[n]
	delete(r.confirms.committed, n)
	if s, _ := stampOf(m); m.GetIndex() <= r.commit && fingerprintsDiffer(s.fingerprint, r.fingerprint(m.GetIndex())) {
		return r.conflicts(m, m.GetIndex())
	}
	return !ok || m.GetIndex() >= known || r.conflicts(m, known)
}

// firstConflict compares the entries of m with the local entries at the same indexes and returns the first index that
// conflicts, or 0. It stops where the terms differ in the uncommitted part of the log, because Raft replaces those
// entries.
func (r *Replica) firstConflict(m *pb.Message) uint64 {
	for _, e := range m.GetEntries() {
		term, ok := r.termAt(e.GetIndex())
		switch {
		case e.GetIndex() > r.last || !ok:
			return 0
		case term != e.GetTerm() && e.GetIndex() <= r.commit:
			return e.GetIndex()
		case term != e.GetTerm():
			return 0
		}
		if own := r.entry(e.GetIndex()); own != nil && (own.GetType() != e.GetType() || !bytes.Equal(own.GetData(), e.GetData())) {
			return e.GetIndex()
		}
	}
	return 0
}

// fingerprintsDiffer reports whether both fingerprints are known and differ.
func fingerprintsDiffer(a, b uint32) bool { return a != 0 && b != 0 && a != b }

// clampAck limits an acknowledgement to the entries that were compared. When a leader probes an old entry, Raft
// responds with the local commit index, and the leader would count those entries as matching its own.
func (r *Replica) clampAck(m *pb.Message) {
	if m.GetType() != pb.MsgAppResp || m.GetReject() || m.GetTo() != r.matched.leader || m.GetTerm() != r.matched.term {
		return
	}
	if m.GetIndex() > r.matched.upTo {
		m.Index = new(r.matched.upTo)
	}
}

// acceptAck reports whether this leader may count an acknowledgement. An acknowledgement beyond the end of the leader's
// log comes from a replica that has diverged and that runs a version without log comparison.
func (r *Replica) acceptAck(m *pb.Message) bool {
	if m.GetReject() || m.GetTerm() != r.term || r.role != Leader {
		return true
	}
	if m.GetIndex() > r.last {
		r.warnDiverged(m.GetFrom(), r.last+1)
	}
	if s, _ := stampOf(m); r.counted[m.GetFrom()] == 0 {
		r.counted[m.GetFrom()] = max(s.opening, 1)
	}
	return !r.agreement(m.GetFrom()).differs
}

// conflicts handles a local entry that is different or missing in the leader's log. If the leader has committed that
// index, the histories have diverged and this replica stops. Until then the replica only ignores the leader, which may
// still be replaced by one that has the entry.
func (r *Replica) conflicts(m *pb.Message, at uint64) (accept bool) {
	committed := m.GetCommit()
	if m.GetType() == pb.MsgReadIndexResp {
		committed = m.GetIndex()
	}
	if r.warnDiverged(m.GetFrom(), at); at <= committed {
		r.store.failed = r.divergedError(m.GetFrom(), at)
	}
	return false
}

// warnDiverged records that a peer's log differs from this one, and logs it once per term.
func (r *Replica) warnDiverged(id, at uint64) {
	a := r.agreement(id)
	if !a.differs {
		r.cfg.Logger.Error("committed log has diverged from another replica's, so replication between them has stopped; a data directory was probably restored from a stale copy", "replica", r.name(id), "index", at)
	}
	a.differs = true
}

// Differs is the error detail that is set when a replica stops because its log has diverged from the group's. Its value
// is the first index known to differ.
const Differs = "differs_at"

func (r *Replica) divergedError(leader, at uint64) error {
	return errs.New(errs.Internal, "committed log has diverged from that of the leader %s at entry %d, probably because a data directory was "+
		"restored from a stale copy and the group continued without this node's entries. This replica is stopped and "+
		"its directory is left unchanged. To discard the entries that only this node has, back up its data directory, "+
		"remove the node (gesta cluster remove) and restart it with an empty one", r.name(leader), at).With(Differs, strconv.FormatUint(at, 10))
}

// name returns a replica's display name.
func (r *Replica) name(id uint64) string {
	if r.cfg.Name != nil {
		return r.cfg.Name(id)
	}
	return strconv.FormatUint(id, 10)
}
