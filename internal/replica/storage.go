package replica

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/seglog"
)

// storage implements raft.Storage. It serves only durable entries, the newest of them from memory.
type storage struct {
	cfg   Config
	log   *seglog.Log
	last  uint64 // the last durable index
	cache cache
	// firstAfterCorruption is the first index after a corrupt sealed segment, where the log begins for peers. failed is
	// an unrecoverable error.
	firstAfterCorruption uint64
	failed               error
}

func newStorage(cfg Config) *storage {
	last := cfg.Disk.Log.Last()
	return &storage{cfg: cfg, log: cfg.Disk.Log, last: last, cache: cache{limit: cfg.CacheBytes, first: last + 1}}
}

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	st := s.cfg.Disk.State.Load()
	hs := &pb.HardState{Term: new(st.Term), Vote: new(st.Vote), Commit: new(s.cfg.Disk.commit)}
	return hs, st.Conf.toPB(), nil
}

// Entries implements raft.Storage. It returns the entries in [lo, hi), up to maxBytes but at least one.
func (s *storage) Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	if lo < s.first() {
		return nil, raft.ErrCompacted
	}
	if hi > s.last+1 {
		return nil, raft.ErrUnavailable
	}
	if es := s.cache.slice(lo, hi, maxBytes); es != nil {
		return es, nil
	}
	stored, err := s.log.Entries(lo, hi, maxBytes)
	if err != nil {
		return nil, s.unreadable(lo, err)
	}
	es := make([]*pb.Entry, len(stored))
	for i, e := range stored {
		es[i] = toPB(e)
	}
	return es, nil
}

// Term implements raft.Storage.
func (s *storage) Term(i uint64) (uint64, error) {
	if e, ok := s.cache.get(i); ok {
		return e.GetTerm(), nil
	}
	if i+1 < s.first() {
		return 0, raft.ErrCompacted
	}
	if i > s.last {
		return 0, raft.ErrUnavailable
	}
	return s.log.Term(i)
}

func (s *storage) LastIndex() (uint64, error)  { return s.last, nil }
func (s *storage) FirstIndex() (uint64, error) { return s.first(), nil }

// append adds entries that have become durable. They replace any entries at the same indexes.
func (s *storage) append(entries []*pb.Entry) {
	if len(entries) == 0 {
		return
	}
	s.cache.append(entries)
	s.last = entries[len(entries)-1].GetIndex()
}

// release evicts applied entries while the cache is over its limit.
func (s *storage) release(applied uint64) { s.cache.release(applied) }

// cache holds the newest entries. entries[k] has index first+k.
type cache struct {
	limit, bytes int
	first        uint64
	entries      []*pb.Entry
}

// get returns the entry at index i, or false if it is not cached.
func (c *cache) get(i uint64) (*pb.Entry, bool) {
	if i < c.first || i-c.first >= uint64(len(c.entries)) {
		return nil, false
	}
	return c.entries[i-c.first], true
}

// slice returns the entries in [lo, hi), up to maxBytes but at least one. It returns nil unless the whole range is
// cached.
func (c *cache) slice(lo, hi, maxBytes uint64) []*pb.Entry {
	if lo < c.first || hi > c.first+uint64(len(c.entries)) || lo >= hi {
		return nil
	}
	es := c.entries[lo-c.first : hi-c.first]
	size := uint64(0)
	for i, e := range es {
		if size += uint64(len(e.GetData())); size > maxBytes && i > 0 {
			es = es[:i]
			break
		}
	}
	// Limit the capacity, because Raft may append to the result.
	return es[:len(es):len(es)]
}

// append adds consecutive entries, replacing those at the same and later indexes. After a gap, it starts over.
func (c *cache) append(entries []*pb.Entry) {
	at := entries[0].GetIndex()
	switch next := c.first + uint64(len(c.entries)); {
	case at < c.first || at > next:
		c.entries, c.bytes, c.first = nil, 0, at
	case at < next:
		for _, e := range c.entries[at-c.first:] {
			c.bytes -= len(e.GetData())
		}
		// Copy, because readers and Raft may still hold the old array.
		c.entries = append([]*pb.Entry(nil), c.entries[:at-c.first]...)
	}
	for _, e := range entries {
		c.bytes += len(e.GetData())
	}
	c.entries = append(c.entries, entries...)
}

// release evicts the oldest entries, up to index applied, while the cache is over its limit.
func (c *cache) release(applied uint64) {
	n := 0
	for n < len(c.entries) && c.bytes > c.limit && c.first+uint64(n) <= applied {
		c.bytes -= len(c.entries[n].GetData())
		n++
	}
	if n == 0 {
		return
	}
	c.first += uint64(n)
	c.entries = c.entries[n:]
}

// entryOf converts a Raft entry to a log entry.
func entryOf(e *pb.Entry) Entry {
	return Entry{Index: e.GetIndex(), Term: e.GetTerm(), Type: seglog.Type(e.GetType()), Data: e.GetData()}
}

// toPB converts a log entry to a Raft entry.
func toPB(e seglog.Entry) *pb.Entry {
	t := pb.EntryType(e.Type)
	return &pb.Entry{Index: new(e.Index), Term: new(e.Term), Type: t.Enum(), Data: e.Data}
}
