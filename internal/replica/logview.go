package replica

import (
	"encoding/binary"
	"hash/crc32"

	pb "go.etcd.io/raft/v3/raftpb"
)

// logView presents a replica's whole log: the durable entries in storage, followed by the unstable ones, which Raft has
// handed over but which are not written yet. It also computes the fingerprints of entries (see stamp.go).
type logView struct {
	store           *storage
	unstable        []*pb.Entry // consecutive entries that are not durable yet
	last            uint64      // the highest index assigned to an entry, durable or not
	lastTerm        uint64      // the term of the last entry that Raft handed over for storage
	lastFingerprint fingerprintCache
}

// end returns the term and index of the last entry, durable or not.
func (l *logView) end() logEnd { return logEnd{l.lastTerm, l.last} }

// entry returns the entry at index i, durable or not, or nil if it cannot be read.
func (l *logView) entry(i uint64) *pb.Entry {
	if len(l.unstable) > 0 && i >= l.unstable[0].GetIndex() {
		if k := i - l.unstable[0].GetIndex(); k < uint64(len(l.unstable)) {
			return l.unstable[k]
		}
		return nil
	}
	return l.store.entry(i)
}

// termAt returns the term of the entry at index i, or false if it is unknown.
func (l *logView) termAt(i uint64) (uint64, bool) {
	if len(l.unstable) > 0 && i >= l.unstable[0].GetIndex() {
		e := l.entry(i)
		return e.GetTerm(), e != nil
	}
	if i > l.store.last {
		return 0, false
	}
	term, err := l.store.log.Term(i)
	return term, err == nil
}

// addUnstable records entries that Raft has handed over for storage. They replace any entries at the same indexes.
func (l *logView) addUnstable(es []*pb.Entry) {
	first := es[0].GetIndex()
	if n := len(l.unstable); n > 0 && first <= l.unstable[n-1].GetIndex() {
		l.unstable = l.unstable[:max(first, l.unstable[0].GetIndex())-l.unstable[0].GetIndex()]
	}
	l.unstable = append(l.unstable, es...)
	l.last, l.lastTerm = es[len(es)-1].GetIndex(), es[len(es)-1].GetTerm()
}

// dropStable removes entries that are now durable from l.unstable. Entries that were replaced in the meantime are
// already gone from it.
func (l *logView) dropStable(es []*pb.Entry) {
	for _, e := range es {
		if len(l.unstable) > 0 && l.unstable[0].GetIndex() == e.GetIndex() && l.unstable[0].GetTerm() == e.GetTerm() {
			l.unstable[0], l.unstable = nil, l.unstable[1:] // the backing array would keep the entry alive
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
func (l *logView) fingerprint(i uint64) uint32 {
	e := l.entry(i)
	if e == nil {
		return 0
	}
	if l.lastFingerprint.entry != e {
		l.lastFingerprint = fingerprintCache{e, l.sum(e)}
	}
	return l.lastFingerprint.fingerprint
}

// sum computes the fingerprint of e without the cache. It returns 0 if a predecessor that it needs cannot be read.
func (l *logView) sum(e *pb.Entry) uint32 {
	sum := addEntry(0, e)
	for n := 1; !hasRecords(e) && n < fingerprintDepth && e.GetIndex() > 1; n++ {
		if e = l.entry(e.GetIndex() - 1); e == nil {
			return 0
		}
		sum = addEntry(sum, e)
	}
	return max(sum, 1)
}

// hasRecords reports whether an entry has data for the state machine, unlike an empty entry or a configuration change.
func hasRecords(e *pb.Entry) bool { return e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 }

// addEntry updates a CRC with the term, type and data of an entry.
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
