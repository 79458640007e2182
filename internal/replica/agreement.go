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
	unreadable = iota // or no longer retained
	present
	absent
)

// agreement records how far a peer's log is known to match this one in the current term.
type agreement struct {
	upTo uint64 // highest locally committed index that the peer is known to have
	// needed is the local commit index at the first request. asked is the index in the outstanding request.
	needed, asked uint64
	// held is the message that waits for the response. forgotten is an opening that the peer remembers and this replica
	// does not; it also waits for the response (see stale.go).
	held      *pb.Message
	forgotten uint64
	differs   bool
	tries     int
}

func (r *Replica) agreement(id uint64) *agreement {
	a := r.agreements[id]
	if a == nil {
		a = &agreement{}
		r.agreements[id] = a
	}
	return a
}

// agrees reports whether the sender of m is known to have every locally committed entry. If not, it queries the sender
// and holds m until the response arrives.
func (r *Replica) agrees(m *pb.Message) bool {
	a := r.agreement(m.GetFrom())
	_, stamped := stampOf(m)
	if a.upTo >= r.commit || r.openings.peers[m.GetFrom()] == 0 || a.tries >= maxUnstampedTries && !stamped {
		return true
	}
	a.held = m
	r.askCommitted(m.GetFrom())
	return false
}

// maxUnstampedTries limits the queries to a peer whose message has no stamp, because it may have been downgraded. A
// peer that sends stamps understands the query, so it is retried without limit.
const maxUnstampedTries = 10

// mayLead reports whether to accept a message from a leader whose log has not yet been compared with this one in the
// leader's term. After the comparison, the replica follows that leader.
func (r *Replica) mayLead(m *pb.Message) bool {
	compared := r.matched.leader == m.GetFrom() && r.matched.term == m.GetTerm()
	return m.GetTerm() < r.term || compared || r.agreement(m.GetFrom()).upTo > 0 || r.agrees(m)
}

func (r *Replica) askCommitted(id uint64) {
	r.agreement(id).needed = r.commit
	r.askEntry(id, r.commit)
}

func (r *Replica) askEntry(id, index uint64) {
	a := r.agreement(id)
	a.asked = index
	a.tries++
	r.sendControl(id, binary.LittleEndian.AppendUint64(bytes.Clone(entryRequestPrefix), index))
}

// sendControl queues a side-channel message, which the receiver does not pass to Raft.
func (r *Replica) sendControl(to uint64, context []byte) {
	r.outbox = append(r.outbox, r.controlMessage(to, context))
}

func (r *Replica) controlMessage(to uint64, context []byte) *pb.Message {
	return &pb.Message{Type: pb.MsgPreVote.Enum(), To: new(to), From: new(r.cfg.ID), Term: new(r.term + 1), Context: context}
}

// mayElect reports whether a candidate passes the checks that this package adds to Raft's own voting rules.
func (r *Replica) mayElect(m *pb.Message) bool {
	if m.GetTerm() <= r.openings.voted {
		return false
	}
	s, stamped := stampOf(m)
	if term, ok := r.termAt(r.last); !stamped || !ok || (logEnd{m.GetLogTerm(), m.GetIndex()}).less(logEnd{term, r.last}) {
		// Raft itself rejects an older log, and a candidate without a stamp was chosen by a leadership transfer.
		return true
	} else if m.GetIndex() == r.last && m.GetLogTerm() == term && !fingerprintsDiffer(s.fingerprint, r.fingerprint(r.last)) {
		return true
	}
	return r.agrees(m)
}

// handleEntryQuery handles requests and responses about entries, and reports whether m was one.
func (r *Replica) handleEntryQuery(m *pb.Message) (taken bool) {
	if b, ok := bytes.CutPrefix(m.GetContext(), entryRequestPrefix); ok && len(b) >= 8 {
		r.reportEntry(m.GetFrom(), binary.LittleEndian.Uint64(b))
		return true
	}
	b, ok := bytes.CutPrefix(m.GetContext(), entryResponsePrefix)
	if ok && len(b) >= 21 {
		index, committed := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
		r.entryReported(m.GetFrom(), entryReport{index, committed, binary.LittleEndian.Uint32(b[16:]), b[20]})
	}
	return ok
}

// entryReport is a peer's response about one entry, together with the peer's commit index.
type entryReport struct {
	index, committed uint64
	fingerprint      uint32
	status           byte
}

func (r *Replica) reportEntry(to, index uint64) {
	t := entryReport{index, r.commit, r.fingerprint(index), present}
	switch {
	case index > r.last:
		t.status = absent
	case t.fingerprint == 0:
		t.status = unreadable
	}
	b := binary.LittleEndian.AppendUint64(bytes.Clone(entryResponsePrefix), t.index)
	b = binary.LittleEndian.AppendUint64(b, t.committed)
	r.sendControl(to, append(binary.LittleEndian.AppendUint32(b, t.fingerprint), t.status))
}

// entryReported handles a response and then processes the message that was held for it.
func (r *Replica) entryReported(from uint64, t entryReport) {
	a := r.agreement(from)
	if t.index == 0 || t.index != a.asked {
		return
	}
	// check that the peer's shorter log is a prefix of this one
	if t.status == absent && t.committed > 0 && t.committed < t.index {
		r.askEntry(from, t.committed)
		return
	}
	held, forgotten, whole := a.held, a.forgotten, t.index == a.needed && t.status != absent
	a.asked, a.tries, a.held, a.forgotten = 0, 0, nil, 0
	if t.status == present && fingerprintsDiffer(t.fingerprint, r.fingerprint(t.index)) {
		if r.warnDiverged(from, t.index); t.committed >= t.index && isFromLeader(held) {
			r.store.failed = r.divergedError(from, t.index)
		}
		return
	}
	if forgotten != 0 {
		r.forgot(from, forgotten)
	}
	if !whole {
		r.warnDiverged(from, t.index+1)
		return
	}
	a.upTo, a.differs = max(a.upTo, t.index), false
	if held != nil {
		r.Step(held)
	}
}

// isFromLeader reports whether m is a heartbeat or a snapshot, which only a leader sends.
func isFromLeader(m *pb.Message) bool {
	return m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgSnap
}
