package shard

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Manifest lists the sealed segments of a shard. A leader offers it as a snapshot to a replica that is too far behind
// for log replication.
type Manifest struct {
	Cluster string
	Shard   uint32
	History uint64 // the history ID in the shard's settings
	// Sender is the offering replica. The file sizes are those of its files.
	Sender uint64
	// Index and Term identify the last entry of the newest segment. Conf is the group's configuration at that entry,
	// and ConfIndex the entry that created it.
	Index, Term uint64
	Conf        replica.Conf
	ConfIndex   uint64
	Segments    []SealedSegment
}

// SealedSegment describes one sealed segment file, so that replicas can compare and fetch their copies.
type SealedSegment struct {
	// First and Last are the indexes of the segment's first and last entry.
	First, Last uint64
	Bytes       int64    // file size
	Generation  uint64   // the removal record for which the file was last compacted, or 0
	Digest      [32]byte // identifies the contents; equal on all replicas for the same generation
}

// The encoding of a manifest, on the wire and on disk, is:
//
//	magic u32 | version u32 | crc32c of the rest u32 | cluster length u32, bytes | shard u32 | history u64 |
//	sender u64 | index u64 | term u64 | configuration | configuration index u64 | count u32 |
//	first u64, last u64, bytes u64, generation u64, digest 32 bytes …
const (
	manifestMagic      = 0x4e414d47 // "GMAN"
	manifestVersion    = 1
	manifestHeader     = 12
	sealedSegmentBytes = 64
)

// castagnoli is the CRC-32C table for the checksums of manifests and intent files.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode returns the binary encoding of the manifest.
func (m *Manifest) Encode() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(nil, manifestMagic)
	b = le.AppendUint32(b, manifestVersion)
	b = le.AppendUint32(b, 0)
	b = append(le.AppendUint32(b, uint32(len(m.Cluster))), m.Cluster...)
	b = le.AppendUint32(b, m.Shard)
	for _, v := range []uint64{m.History, m.Sender, m.Index, m.Term} {
		b = le.AppendUint64(b, v)
	}
	b = le.AppendUint64(m.Conf.Append(b), m.ConfIndex)
	b = le.AppendUint32(b, uint32(len(m.Segments)))
	for i := range m.Segments {
		p := &m.Segments[i]
		for _, v := range []uint64{p.First, p.Last, uint64(p.Bytes), p.Generation} {
			b = le.AppendUint64(b, v)
		}
		b = append(b, p.Digest[:]...)
	}
	le.PutUint32(b[8:], crc32.Checksum(b[manifestHeader:], castagnoli))
	return b
}

// DecodeManifest decodes a manifest. It returns errs.Corrupt or errs.Unsupported on failure.
func DecodeManifest(b []byte) (Manifest, error) {
	le := binary.LittleEndian
	bad := errs.New(errs.Corrupt, "segment manifest is corrupt")
	if len(b) < manifestHeader || le.Uint32(b) != manifestMagic {
		return Manifest{}, bad
	}
	if v := le.Uint32(b[4:]); v != manifestVersion {
		return Manifest{}, errs.New(errs.Unsupported, "segment manifest has version %d, but this version supports %d; run the same release on every node", v, manifestVersion)
	}
	if le.Uint32(b[8:]) != crc32.Checksum(b[manifestHeader:], castagnoli) {
		return Manifest{}, bad
	}
	m, ok := decodeManifest(b[manifestHeader:])
	if !ok {
		return Manifest{}, bad
	}
	return m, nil
}

// decodeManifest decodes the part of a manifest after its header. ok is false if it is malformed or its segments are
// not contiguous.
func decodeManifest(b []byte) (m Manifest, ok bool) {
	le := binary.LittleEndian
	if len(b) < 4 || uint64(len(b)-4) < uint64(le.Uint32(b))+36 {
		return m, false
	}
	n := le.Uint32(b)
	m.Cluster, b = string(b[4:4+n]), b[4+n:]
	m.Shard = le.Uint32(b)
	m.History, m.Sender, m.Index, m.Term = le.Uint64(b[4:]), le.Uint64(b[12:]), le.Uint64(b[20:]), le.Uint64(b[28:])
	if m.Conf, b, ok = replica.DecodeConf(b[36:]); !ok || len(b) < 12 {
		return m, false
	}
	m.ConfIndex = le.Uint64(b)
	count := uint64(le.Uint32(b[8:]))
	if b = b[12:]; uint64(len(b)) != count*sealedSegmentBytes {
		return m, false
	}
	for ; len(b) > 0; b = b[sealedSegmentBytes:] {
		p := SealedSegment{First: le.Uint64(b), Last: le.Uint64(b[8:]), Bytes: int64(le.Uint64(b[16:])), Generation: le.Uint64(b[24:])}
		copy(p.Digest[:], b[32:])
		m.Segments = append(m.Segments, p)
	}
	return m, m.isContiguous()
}

// isContiguous reports whether the segments follow each other without a gap and end at Index.
func (m *Manifest) isContiguous() bool {
	if m.ConfIndex > m.Index {
		return false
	}
	next := uint64(1) // the manifest written by DeleteReplica has no segments
	if len(m.Segments) > 0 {
		next = m.Segments[0].First
	}
	for i := range m.Segments {
		if p := &m.Segments[i]; p.First != next || p.First == 0 || p.Last < p.First {
			return false
		}
		next = m.Segments[i].Last + 1
	}
	return next == m.Index+1
}

// segmentAt returns the segment that starts at an entry, or nil if it is not listed.
func (m *Manifest) segmentAt(first uint64) *SealedSegment {
	i, ok := slices.BinarySearchFunc(m.Segments, first, func(p SealedSegment, first uint64) int { return cmp.Compare(p.First, first) })
	if !ok {
		return nil
	}
	return &m.Segments[i]
}

// firstIndexes returns the first entry index of each segment.
func (m *Manifest) firstIndexes() (all []uint64) {
	for i := range m.Segments {
		all = append(all, m.Segments[i].First)
	}
	return all
}

// snapshot returns the leader's snapshot offer, a manifest of all sealed segments. Raft calls it on the core's
// goroutine.
func (c *Core) snapshot() (replica.Snapshot, error) {
	m, err := buildManifest(&c.cfg, c.disk, c.ix, c.settings.History, c.removed.load())
	if err != nil {
		return replica.Snapshot{}, err
	}
	return replica.Snapshot{Index: m.Index, Term: m.Term, Data: m.Encode()}, nil
}

// buildManifest returns a manifest of a replica's sealed segments. It returns errs.Unavailable if they cannot form the
// start of another replica's log yet.
func buildManifest(cfg *Config, disk *replica.Disk, ix *index.Index, history uint64, l *removalView) (Manifest, error) {
	m := Manifest{Cluster: cfg.Cluster, Shard: cfg.Number, History: history, Sender: cfg.Replica}
	for _, s := range disk.Log.Segments() {
		if !s.Sealed {
			break
		}
		m.Segments = append(m.Segments, sealedSegmentOf(s))
		m.Index = s.Last
	}
	if len(m.Segments) == 0 {
		return m, errs.New(errs.Unavailable, "cannot send segments to another replica: shard %d has no sealed segment yet", cfg.Number)
	}
	ok, err := coversLogStart(disk.Log, ix, l, &m)
	if err == nil && !ok {
		err = errs.New(errs.Unavailable, "cannot send segments to another replica: the oldest segments of shard %d were deleted, and the segment that records the deletion is not sealed yet", cfg.Number)
	}
	if err != nil {
		return m, err
	}
	if m.Term, err = disk.Log.Term(m.Index); err != nil {
		return m, err
	}
	if m.Conf, m.ConfIndex, ok = disk.ConfAt(m.Index); !ok {
		return m, errs.New(errs.Unavailable, "cannot create a Raft snapshot: the group membership at entry %d is no longer known", m.Index)
	}
	return m, nil
}

// coversLogStart reports whether a manifest can form the start of a log: it must begin at entry 1, or contain a removal
// record for all earlier entries. That need not be the newest removal record, which is replicated later as an entry.
func coversLogStart(log *seglog.Log, ix *index.Index, l *removalView, m *Manifest) (bool, error) {
	first, at := m.Segments[0].First, uint64(0)
	if first == 1 || l.at <= m.Index {
		return true, nil
	}
	for _, summary := range ix.Ingested() {
		if summary.Removal <= m.Index {
			at = max(at, summary.Removal)
		}
	}
	if at == 0 {
		return false, nil
	}
	r, err := removalAt(log, at)
	return err == nil && r.Entry >= first, err
}

// Manifest returns a manifest of this replica's sealed segments, for a peer whose log is corrupt.
func (s *store) Manifest() (Manifest, error) {
	if err := s.acquire(); err != nil {
		return Manifest{}, err
	}
	defer s.release()
	return buildManifest(&s.o.Config, s.disk, s.ix, s.Settings().History, s.removed.load())
}

// sealedSegmentOf returns the description of a sealed segment that replicas exchange.
func sealedSegmentOf(s seglog.Segment) SealedSegment {
	return SealedSegment{First: s.First, Last: s.Last, Bytes: s.Bytes, Generation: s.Generation, Digest: s.Digest}
}

// handleOffer decodes the manifest in a leader's Raft snapshot and passes it to the caller as Step.Offer. A manifest of
// another shard, cluster or history is logged and ignored.
func (c *Core) handleOffer(s replica.Snapshot) {
	m, err := DecodeManifest(s.Data)
	switch {
	case err != nil:
	case m.Shard != c.cfg.Number || m.Index != s.Index || m.Term != s.Term:
		err = errs.New(errs.Invalid, "the leader's segment manifest is for shard %d, entry %d of term %d, which does not match the Raft snapshot that contains it", m.Shard, m.Index, m.Term)
	case m.Cluster != c.cfg.Cluster:
		err = errs.New(errs.Invalid, "the leader's segment manifest is from cluster %s, which is not this node's cluster", m.Cluster)
	case c.settings.History != 0 && m.History != c.settings.History:
		err = errs.New(errs.Invalid, "the leader's segment manifest is from another history (the shard's log diverged in a forced recovery or restore)")
	}
	if err != nil {
		c.cfg.Logger.Error("rejected a segment manifest from the leader", "replica", s.From, "error", err)
		return
	}
	c.out.Offer = &m
}
