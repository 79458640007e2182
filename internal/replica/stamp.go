package replica

import (
	"bytes"
	"encoding/binary"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft treats two entries as equal if their index and term are equal. That is correct only as long as no replica
// forgets its votes and entries. With a stale copy of a member's directory, one term can have two leaders and one index
// two entries. Messages therefore also carry a fingerprint, which is a checksum of an entry's content, and the sender's
// run ID (see runs.go).

// stamp is the data that this package adds to a Raft message. Versions without stamps ignore it and send none.
type stamp struct {
	runID uint64 // the sender's current run
	// last is the sender's last index. fingerprint identifies the entry at the message's index, and is 0 if unknown.
	last        uint64
	fingerprint uint32
	// countedRun is set by a leader to the first run of the recipient whose acknowledgements it has counted in its
	// term, or 0 if there is none yet.
	countedRun uint64
}

// stampPrefix marks the context of a message as a stamp.
var stampPrefix = []byte("gst1")

// stampBytes is the size of an encoded stamp, including its prefix.
const stampBytes = 4 + 8 + 8 + 4 + 8

// bytes returns the encoded stamp.
func (s stamp) bytes() []byte {
	b := append(make([]byte, 0, stampBytes), stampPrefix...)
	b = binary.LittleEndian.AppendUint64(b, s.runID)
	b = binary.LittleEndian.AppendUint64(b, s.last)
	b = binary.LittleEndian.AppendUint32(b, s.fingerprint)
	return binary.LittleEndian.AppendUint64(b, s.countedRun)
}

// stampOf decodes the stamp of m. It ignores trailing bytes, which later versions may add.
func stampOf(m *pb.Message) (s stamp, ok bool) {
	b, ok := bytes.CutPrefix(m.GetContext(), stampPrefix)
	if !ok || len(b) < stampBytes-len(stampPrefix) {
		return s, false
	}
	u64 := binary.LittleEndian.Uint64
	return stamp{runID: u64(b), last: u64(b[8:]), fingerprint: binary.LittleEndian.Uint32(b[16:]), countedRun: u64(b[20:])}, true
}

// stamp adds this replica's stamp to a Raft message. Heartbeats and the vote requests of a leadership transfer use the
// context field themselves and get no stamp.
func (c *logComparer) stamp(m *pb.Message) {
	if len(m.GetContext()) > 0 || c.runs.current() == 0 {
		return
	}
	s := stamp{runID: c.runs.current(), last: c.log.last}
	switch m.GetType() {
	case pb.MsgApp:
		s.fingerprint, s.countedRun = c.log.fingerprint(m.GetIndex()), c.counted[m.GetTo()]
	case pb.MsgSnap:
		s.fingerprint, s.countedRun = c.log.fingerprint(m.GetSnapshot().GetMetadata().GetIndex()), c.counted[m.GetTo()]
	case pb.MsgPreVote, pb.MsgVote, pb.MsgReadIndexResp:
		s.fingerprint = c.log.fingerprint(m.GetIndex())
	case pb.MsgAppResp, pb.MsgPreVoteResp, pb.MsgVoteResp:
	default:
		return
	}
	m.Context = s.bytes()
}

// prepareOutgoing clamps and stamps a Raft message, including the responses that wait for a write to become durable.
func (c *logComparer) prepareOutgoing(m *pb.Message) {
	if m.GetTo() == raft.LocalAppendThread {
		for _, response := range m.Responses {
			c.prepareOutgoing(response)
		}
		return
	}
	if m.GetTo() != c.cfg.ID && m.GetTo() != raft.LocalApplyThread {
		c.clampAck(m)
		c.stamp(m)
	}
}
