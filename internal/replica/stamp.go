package replica

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft treats two entries as equal if their index and term are equal. That is correct only as long as no replica
// forgets its votes and entries. With a stale copy of a member's directory, one term can have two leaders and one index
// two entries. Messages therefore also carry a fingerprint, which is a checksum of an entry's content, and the sender's
// opening (see openings.go).

// stamp is the data that this package adds to a Raft message. Versions without stamps ignore it and send none.
type stamp struct {
	opening uint64
	// last is the sender's last index. fingerprint identifies the entry at the message's index, and is 0 if unknown.
	last        uint64
	fingerprint uint32
	// counts is set by a leader to the first opening of the recipient whose acknowledgements it has counted in its
	// term, or 0 if there is none yet.
	counts uint64
}

var stampPrefix = []byte("gst1")

const stampBytes = 4 + 8 + 8 + 4 + 8

func (s stamp) bytes() []byte {
	b := append(make([]byte, 0, stampBytes), stampPrefix...)
	b = binary.LittleEndian.AppendUint64(b, s.opening)
	b = binary.LittleEndian.AppendUint64(b, s.last)
	b = binary.LittleEndian.AppendUint32(b, s.fingerprint)
	return binary.LittleEndian.AppendUint64(b, s.counts)
}

// stampOf decodes the stamp of m. It ignores trailing bytes, which later versions may add.
func stampOf(m *pb.Message) (s stamp, ok bool) {
	b, ok := bytes.CutPrefix(m.GetContext(), stampPrefix)
	if !ok || len(b) < stampBytes-len(stampPrefix) {
		return s, false
	}
	u64 := binary.LittleEndian.Uint64
	return stamp{opening: u64(b), last: u64(b[8:]), fingerprint: binary.LittleEndian.Uint32(b[16:]), counts: u64(b[20:])}, true
}

// stamp adds this replica's stamp to a Raft message. Heartbeats and the vote requests of a leadership transfer use the
// context field themselves and get no stamp.
func (r *Replica) stamp(m *pb.Message) {
	if len(m.GetContext()) > 0 || r.opened() == 0 {
		return
	}
	s := stamp{opening: r.opened(), last: r.last}
	switch m.GetType() {
	case pb.MsgApp:
		s.fingerprint, s.counts = r.fingerprint(m.GetIndex()), r.counted[m.GetTo()]
	case pb.MsgSnap:
		s.fingerprint, s.counts = r.fingerprint(m.GetSnapshot().GetMetadata().GetIndex()), r.counted[m.GetTo()]
	case pb.MsgPreVote, pb.MsgVote, pb.MsgReadIndexResp:
		s.fingerprint = r.fingerprint(m.GetIndex())
	case pb.MsgAppResp, pb.MsgPreVoteResp, pb.MsgVoteResp:
	default:
		return
	}
	m.Context = s.bytes()
}

// prepareOutgoing clamps and stamps a Raft message, including the responses that wait for a write to become durable.
func (r *Replica) prepareOutgoing(m *pb.Message) {
	if m.GetTo() == raft.LocalAppendThread {
		for _, response := range m.Responses {
			r.prepareOutgoing(response)
		}
		return
	}
	if m.GetTo() != r.cfg.ID && m.GetTo() != raft.LocalApplyThread {
		r.clampAck(m)
		r.stamp(m)
	}
}

// entry returns the entry at index i, durable or not, or nil if it cannot be read.
func (r *Replica) entry(i uint64) *pb.Entry {
	if len(r.recent) > 0 && i >= r.recent[0].GetIndex() {
		if k := i - r.recent[0].GetIndex(); k < uint64(len(r.recent)) {
			return r.recent[k]
		}
		return nil
	}
	return r.store.entry(i)
}

// termAt returns the term of the entry at index i, or false if it is unknown.
func (r *Replica) termAt(i uint64) (uint64, bool) {
	if len(r.recent) > 0 && i >= r.recent[0].GetIndex() {
		e := r.entry(i)
		return e.GetTerm(), e != nil
	}
	if i > r.store.last {
		return 0, false
	}
	term, err := r.store.log.Term(i)
	return term, err == nil
}

// addUnstable records entries that Raft has handed over for storage. They replace any entries at the same indexes.
func (r *Replica) addUnstable(es []*pb.Entry) {
	first := es[0].GetIndex()
	if n := len(r.recent); n > 0 && first <= r.recent[n-1].GetIndex() {
		r.recent = r.recent[:max(first, r.recent[0].GetIndex())-r.recent[0].GetIndex()]
	}
	r.recent = append(r.recent, es...)
	r.last, r.lastTerm = es[len(es)-1].GetIndex(), es[len(es)-1].GetTerm()
}

// dropStable removes entries that are now durable from r.recent. Entries that were replaced in the meantime are already
// gone from it.
func (r *Replica) dropStable(es []*pb.Entry) {
	for _, e := range es {
		if len(r.recent) > 0 && r.recent[0].GetIndex() == e.GetIndex() && r.recent[0].GetTerm() == e.GetTerm() {
			r.recent[0], r.recent = nil, r.recent[1:] // the backing array would keep the entry alive
		}
	}
}

// fingerprintDepth limits how many preceding entries the fingerprint of an empty entry covers.
const fingerprintDepth = 64

// fingerprintCache holds the most recent fingerprint, which a leader needs once per follower.
type fingerprintCache struct {
	entry       *pb.Entry
	fingerprint uint32
}

// fingerprint returns a checksum that distinguishes entry i from another leader's entry at the same index, or 0 if it
// is unknown. Records are distinct because they contain times and IDs. An entry without records, such as a leader's
// first, is summed together with its predecessors.
func (r *Replica) fingerprint(i uint64) uint32 {
	e := r.entry(i)
	if e == nil {
		return 0
	}
	if r.lastFingerprint.entry != e {
		r.lastFingerprint = fingerprintCache{e, r.sum(e)}
	}
	return r.lastFingerprint.fingerprint
}

func (r *Replica) sum(e *pb.Entry) uint32 {
	sum := addEntry(0, e)
	for n := 1; !hasRecords(e) && n < fingerprintDepth && e.GetIndex() > 1; n++ {
		if e = r.entry(e.GetIndex() - 1); e == nil {
			return 0
		}
		sum = addEntry(sum, e)
	}
	return max(sum, 1)
}

func hasRecords(e *pb.Entry) bool { return e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 }

func addEntry(sum uint32, e *pb.Entry) uint32 {
	head := binary.LittleEndian.AppendUint64(make([]byte, 0, 9), e.GetTerm())
	sum = crc32.Update(sum, castagnoli, append(head, byte(e.GetType())))
	return crc32.Update(sum, castagnoli, e.GetData())
}

// entry returns a durable entry, or nil if it cannot be read or may have been compacted. Corruption is not reported
// here but by the read that needs the entry's data.
func (s *storage) entry(i uint64) *pb.Entry {
	if e, ok := s.cache.get(i); ok {
		return e
	}
	if i < s.log.First() || i <= s.log.Compacted() || i > s.last {
		return nil
	}
	es, err := s.log.Entries(i, i+1, 1)
	if err != nil {
		return nil
	}
	return toPB(es[0])
}
