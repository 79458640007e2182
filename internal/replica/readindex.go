package replica

import (
	"crypto/rand"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// readIndexRequests tracks the ReadIndex requests of one open replica. The nonce prevents a response that was in flight
// during a restart from being mistaken for the response to a newer request with the same number.
type readIndexRequests struct {
	nonce [8]byte
	// committed maps each pending request to the local commit index at the time it was sent.
	committed map[uint64]uint64
}

// newReadIndexRequests returns an empty request table with a random nonce.
func newReadIndexRequests() (c readIndexRequests) {
	c.committed = map[uint64]uint64{}
	_, _ = rand.Read(c.nonce[:]) // never returns an error; it crashes the program instead
	return c
}

// context returns the ReadIndex context for request n: the nonce followed by n.
func (c *readIndexRequests) context(n uint64) []byte {
	return binary.LittleEndian.AppendUint64(c.nonce[:len(c.nonce):len(c.nonce)], n)
}

// number returns the request number in context b, or false if the request was sent before the replica was opened.
func (c *readIndexRequests) number(b []byte) (uint64, bool) {
	if len(b) != 16 || [8]byte(b[:8]) != c.nonce {
		return 0, false
	}
	return binary.LittleEndian.Uint64(b[8:]), true
}

// maxReadIndexRequests limits the number of pending requests that are tracked, because responses can be lost.
const maxReadIndexRequests = 1000

// Confirm starts a ReadIndex request. Machine.Confirmed is called with n and the leader's commit index once the leader
// has confirmed its leadership. A follower forwards the request to its current leader, and the request can be lost; the
// caller then retries with a new number.
func (r *Replica) Confirm(n uint64) {
	defer r.guard(nil)
	if !r.stopped() {
		if r.role != Leader {
			r.readIndex.committed[n] = r.commit
			delete(r.readIndex.committed, n-maxReadIndexRequests)
		}
		_ = r.node.Step(r.readRequest(n)) // without a leader, Raft drops the request
	}
}

// readRequest returns ReadIndex request n. It reports this replica's term, last index and commit index in fields that
// Raft does not use, and that a replica which forwards the request leaves unchanged.
func (r *Replica) readRequest(n uint64) *pb.Message {
	m := &pb.Message{
		Type: pb.MsgReadIndex.Enum(), Entries: []*pb.Entry{{Data: r.readIndex.context(n)}},
		Index: new(r.log.last), Commit: new(r.commit),
	}
	if !r.restriction.stale.active { // a stale copy may have voted in a later term
		m.LogTerm = new(r.term)
	}
	return m
}

// handleReadRequest handles a peer's ReadIndex request. If this leader and the sender are a majority, the request counts
// as the sender's response to a heartbeat, and is answered directly. Raft handles all other requests. The
// safety argument is in docs/decisions/0041-follower-reads.md.
func (r *Replica) handleReadRequest(m *pb.Message) {
	if r.appliedTerm != r.term {
		// The commit index may be behind that of an earlier leader. Raft checks this too, but not for a sole voter.
		return
	}
	status, match := r.node.BasicStatus(), r.matchIndex(m.GetFrom())
	isLeader := status.RaftState == raft.StateLeader
	sameTerm := m.GetLogTerm() == status.GetTerm()
	hasAckedEntries := m.GetIndex() >= match // otherwise the sender may be a stale copy, which a heartbeat detects
	if !isLeader || !sameTerm || !hasAckedEntries || !r.isMajorityWith(m.GetFrom()) {
		_ = r.node.Step(m)
		return
	}
	if commit := min(status.GetCommit(), match); commit > m.GetCommit() {
		// The sender has to apply these entries, and may not have been notified of their commit; see isRedundantCommit.
		r.control.outbox = append(r.control.outbox, &pb.Message{
			Type: pb.MsgHeartbeat.Enum(), To: new(m.GetFrom()), From: new(r.cfg.ID), Term: new(status.GetTerm()),
			Commit: new(commit),
		})
	}
	response := &pb.Message{
		Type: pb.MsgReadIndexResp.Enum(), To: new(m.GetFrom()), From: new(r.cfg.ID), Term: new(status.GetTerm()),
		Index: new(status.GetCommit()), Entries: m.GetEntries(),
	}
	r.comparer.stamp(response)
	r.control.outbox = append(r.control.outbox, response)
}

// isMajorityWith reports whether this leader and a follower are a majority of a configuration that is not joint. The
// leader of such a configuration is one of its voters, because it steps down when it is removed.
func (r *Replica) isMajorityWith(follower uint64) bool {
	conf := r.Conf()
	return len(conf.VotersOutgoing) == 0 && len(conf.Voters) <= 3 && slices.Contains(conf.Voters, follower)
}

// matchIndex returns the highest index that a peer has acknowledged to this leader.
func (r *Replica) matchIndex(peer uint64) (match uint64) {
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == peer {
			match = p.Match
		}
	})
	return match
}
