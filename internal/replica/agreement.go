package replica

import (
	"bytes"
	"encoding/binary"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft elects a leader by log length and last term. Once a member has run from a stale copy of its directory, those no
// longer prove that a candidate has every entry committed here. So before this replica votes for a log that extends
// beyond its own, or accepts a leader's snapshot, it asks whether the peer has the newest locally committed entry. A
// peer that has that entry also has all earlier ones.

// Side-channel requests and responses are pre-vote messages that never reach Raft. Their context is one of these
// prefixes followed by an index or number. They are sent only to peers whose messages carry a stamp. A response about
// an entry ends with the entry's fingerprint and its status in the responder's log.
var entryRequestPrefix, entryResponsePrefix = []byte("ent?"), []byte("ent!")

// The status of an entry in a peer's log.
const (
	unreadable = iota // the entry is corrupt or no longer retained
	present
	absent
)

// agreement records how far a peer's log is known to match this one in the current term.
type agreement struct {
	upTo uint64 // highest locally committed index that the peer is known to have
	// needed is the local commit index at the first request. requested is the index in the outstanding request.
	needed, requested uint64
	// held is the message that waits for the response. forgotten is a run ID that the peer remembers and this replica
	// does not; it also waits for the response (see stale.go).
	held      *pb.Message
	forgotten uint64
	diverged  bool // the logs are known to have diverged
	attempts  int  // requests sent since the last response
}

// agreement returns the record of how far a peer's log is known to match this one, and creates it if there is none.
func (c *logComparer) agreement(id uint64) *agreement {
	a := c.agreements[id]
	if a == nil {
		a = &agreement{}
		c.agreements[id] = a
	}
	return a
}

// agrees reports whether the sender of m is known to have every locally committed entry. If not, it queries the sender
// and holds m until the response arrives.
func (c *logComparer) agrees(m *pb.Message) bool {
	a := c.agreement(m.GetFrom())
	_, stamped := stampOf(m)
	if a.upTo >= c.state.commit || c.runs.peers[m.GetFrom()] == 0 || a.attempts >= maxUnstampedAttempts && !stamped {
		return true
	}
	a.held = m
	c.queryCommitted(m.GetFrom())
	return false
}

// maxUnstampedAttempts limits the queries to a peer whose message has no stamp, because it may have been downgraded. A
// peer that sends stamps understands the query, so it is retried without limit.
const maxUnstampedAttempts = 10

// mayAcceptLeader reports whether to accept a message from a leader whose log has not yet been compared with this one
// in the leader's term. After the comparison, the replica follows that leader.
func (c *logComparer) mayAcceptLeader(m *pb.Message) bool {
	compared := c.matched.leader == m.GetFrom() && c.matched.term == m.GetTerm()
	return m.GetTerm() < c.state.term || compared || c.agreement(m.GetFrom()).upTo > 0 || c.agrees(m)
}

// queryCommitted asks a peer whether it has the newest entry that is committed here.
func (c *logComparer) queryCommitted(id uint64) {
	c.agreement(id).needed = c.state.commit
	c.queryEntry(id, c.state.commit)
}

// queryEntry asks a peer for the fingerprint of its entry at index.
func (c *logComparer) queryEntry(id, index uint64) {
	a := c.agreement(id)
	a.requested = index
	a.attempts++
	c.control.send(id, binary.LittleEndian.AppendUint64(bytes.Clone(entryRequestPrefix), index))
}

// mayElect reports whether a candidate passes the checks that this package adds to Raft's own voting rules.
func (c *logComparer) mayElect(m *pb.Message) bool {
	if m.GetTerm() <= c.runs.lastVoteTerm {
		return false
	}
	s, stamped := stampOf(m)
	if term, ok := c.log.termAt(c.log.last); !stamped || !ok || (logEnd{m.GetLogTerm(), m.GetIndex()}).less(logEnd{term, c.log.last}) {
		// Raft itself rejects an older log, and a candidate without a stamp was chosen by a leadership transfer.
		return true
	} else if m.GetIndex() == c.log.last && m.GetLogTerm() == term && !fingerprintsDiffer(s.fingerprint, c.log.fingerprint(c.log.last)) {
		return true
	}
	return c.agrees(m)
}

// handleEntryQuery handles requests and responses about entries, and reports whether m was one.
func (r *Replica) handleEntryQuery(m *pb.Message) (taken bool) {
	if b, ok := bytes.CutPrefix(m.GetContext(), entryRequestPrefix); ok && len(b) >= 8 {
		r.comparer.reportEntry(m.GetFrom(), binary.LittleEndian.Uint64(b))
		return true
	}
	b, ok := bytes.CutPrefix(m.GetContext(), entryResponsePrefix)
	if ok && len(b) >= 21 {
		index, committed := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
		r.handleEntryReport(m.GetFrom(), entryReport{index, committed, binary.LittleEndian.Uint32(b[16:]), b[20]})
	}
	return ok
}

// entryReport is a peer's response about one entry, together with the peer's commit index.
type entryReport struct {
	index, committed uint64
	fingerprint      uint32
	status           byte
}

// reportEntry answers a peer's request for the fingerprint of the entry at index.
func (c *logComparer) reportEntry(to, index uint64) {
	t := entryReport{index, c.state.commit, c.log.fingerprint(index), present}
	switch {
	case index > c.log.last:
		t.status = absent
	case t.fingerprint == 0:
		t.status = unreadable
	}
	b := binary.LittleEndian.AppendUint64(bytes.Clone(entryResponsePrefix), t.index)
	b = binary.LittleEndian.AppendUint64(b, t.committed)
	c.control.send(to, append(binary.LittleEndian.AppendUint32(b, t.fingerprint), t.status))
}

// handleEntryReport handles a response and then processes the message that was held for it.
func (r *Replica) handleEntryReport(from uint64, t entryReport) {
	a := r.comparer.agreement(from)
	if t.index == 0 || t.index != a.requested {
		return
	}
	// Check that the peer's shorter log is a prefix of this one.
	if t.status == absent && t.committed > 0 && t.committed < t.index {
		r.comparer.queryEntry(from, t.committed)
		return
	}
	held, forgotten, whole := a.held, a.forgotten, t.index == a.needed && t.status != absent
	a.requested, a.attempts, a.held, a.forgotten = 0, 0, nil, 0
	if t.status == present && fingerprintsDiffer(t.fingerprint, r.log.fingerprint(t.index)) {
		if r.comparer.warnDiverged(from, t.index); t.committed >= t.index && isFromLeader(held) {
			r.store.failed = r.comparer.divergedError(from, t.index)
		}
		return
	}
	if forgotten != 0 {
		r.adoptForgottenRun(from, forgotten)
	}
	if !whole {
		r.comparer.warnDiverged(from, t.index+1)
		return
	}
	a.upTo, a.diverged = max(a.upTo, t.index), false
	if held != nil {
		r.Step(held)
	}
}

// isFromLeader reports whether m is a heartbeat or a snapshot, which only a leader sends.
func isFromLeader(m *pb.Message) bool {
	return m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgSnap
}
