package index

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"runtime"
	"slices"
	"sort"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// mergedFooter is the footer of a merged table. It lists the covered segments and locates the table's parts.
type mergedFooter struct {
	covers  []SegmentSummary // the summarized segments, oldest first
	streams uint64
	lines   uint32
	linesAt int64             // offset of the lines, which follow the buckets
	topics  map[string]uint64 // events per topic
}

// mergedMagic ends the file, and its last digit is the version. A table of another version is rebuilt.
const (
	mergedMagic = "gstamrg1"
	footerTail  = 4 + 4 + len(mergedMagic) // length and checksum of the footer
	// compactedMagic ends a table that covers compacted segments. Its footer includes each segment's generation.
	compactedMagic = "gstamrg2"
	// offsetsMagic ends a tag table whose entries may list offsets. Its footer also includes the generations.
	offsetsMagic = "gstamrg3"
)

// append appends the encoded footer, followed by its checksum, its length and the magic string.
func (m *mergedFooter) append(dst []byte, kind mergedKind) []byte {
	start, magic := len(dst), mergedMagic
	if kind == tagTables {
		magic = offsetsMagic
	} else if slices.ContainsFunc(m.covers, func(s SegmentSummary) bool { return s.Generation > 0 }) {
		magic = compactedMagic
	}
	for _, v := range []uint64{m.streams, uint64(m.lines), uint64(m.linesAt), uint64(len(m.covers))} {
		dst = binary.AppendUvarint(dst, v)
	}
	for _, s := range m.covers {
		for _, v := range []uint64{s.Segment, s.FirstOffset, s.LastOffset, s.Events} {
			dst = binary.AppendUvarint(dst, v)
		}
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(s.FirstTime)), uint64(s.LastTime))
		if magic != mergedMagic {
			dst = binary.AppendUvarint(dst, s.Generation)
		}
	}
	for name, n := range m.topics {
		dst = append(binary.AppendUvarint(dst, uint64(len(name))), name...)
		dst = binary.AppendUvarint(dst, n)
	}
	n := len(dst) - start
	dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
	return append(binary.LittleEndian.AppendUint32(dst, uint32(n)), magic...)
}

// decode decodes a footer. magic is the string at the end of the file, which selects the format version.
func (m *mergedFooter) decode(b []byte, magic string) error {
	in := decoder{b: b}
	m.streams, m.lines, m.linesAt = in.uvarint(), uint32(in.uvarint()), int64(in.uvarint())
	for n := in.uvarint(); n > 0 && !in.malformed; n-- {
		s := SegmentSummary{Segment: in.uvarint()}
		s.FirstOffset, s.LastOffset, s.Events = in.uvarint(), in.uvarint(), in.uvarint()
		s.FirstTime, s.LastTime = int64(in.uvarint()), int64(in.uvarint())
		if magic != mergedMagic {
			s.Generation = in.uvarint()
		}
		m.covers = append(m.covers, s)
	}
	m.topics = map[string]uint64{}
	for len(in.b) > 0 {
		name := string(in.bytes(in.uvarint()))
		m.topics[name] = in.uvarint()
	}
	return in.err()
}

// errNotMerged means that a file is not a usable merged table. Open removes such a file, and a later merge rebuilds it.
var errNotMerged = errors.New("merged index file is incomplete or has an unsupported version")

// openMerged opens a merged table and reads its metadata. The rest of the file is verified on access.
func openMerged(fs vfs.FS, path string) (*mergedTable, error) {
	f, err := fs.Open(path, vfs.RandomReadsOption)
	if err != nil {
		return nil, err
	}
	m := &mergedTable{path: path, file: f}
	if err := m.readFooter(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if m.data = mapFile(f, m.size); m.data != nil {
		runtime.AddCleanup(m, unmapFile, m.data)
	}
	_ = f.Prefetch(m.linesAt, m.lineBytes()) // every lookup reads a line; keep the first ones from waiting for the disk
	return m, nil
}

// readFooter reads and verifies the footer. It returns errNotMerged if that is invalid.
func (m *mergedTable) readFooter() error {
	info, err := m.file.Stat()
	if err != nil {
		return err
	}
	m.size = info.Size()
	var tail [footerTail]byte
	if m.size < int64(len(tail)) {
		return errNotMerged
	}
	if _, err := m.file.ReadAt(tail[:], m.size-int64(len(tail))); err != nil {
		return err
	}
	sum, n := binary.LittleEndian.Uint32(tail[:]), int64(binary.LittleEndian.Uint32(tail[4:]))
	magic := string(tail[8:])
	known := magic == mergedMagic || magic == compactedMagic || magic == offsetsMagic
	if !known || n > m.size-int64(len(tail)) {
		return errNotMerged
	}
	footer := make([]byte, n)
	at := m.size - int64(len(tail)) - n
	if _, err := m.file.ReadAt(footer, at); err != nil {
		return err
	}
	if crc32.Checksum(footer, castagnoli) != sum || m.mergedFooter.decode(footer, magic) != nil {
		return errNotMerged
	}
	if m.linesAt+m.lineBytes() != at || len(m.covers) == 0 {
		return errNotMerged
	}
	return nil
}

// last returns the newest segment that the table covers.
func (m *mergedFooter) last() *SegmentSummary { return &m.covers[len(m.covers)-1] }

// lastTime returns the recorded time of the newest event. Segments without events have no times.
func (m *mergedFooter) lastTime() (t int64) {
	for i := range m.covers {
		t = max(t, m.covers[i].LastTime)
	}
	return t
}

// countBefore returns the number of covered segments that precede segment.
func (m *mergedFooter) countBefore(segment uint64) int {
	return sort.Search(len(m.covers), func(i int) bool { return m.covers[i].Segment >= segment })
}

// matches reports whether sealed starts with the segments that the table was built from, ignoring the first dropped
// ones. Segments may have been compacted since.
func (m *mergedTable) matches(sealed []*segment, dropped int) bool {
	same := func(c SegmentSummary, s *segment) bool {
		if c.Generation != s.Generation {
			return c.Segment == s.Segment
		}
		c.RemovalInfo = s.RemovalInfo // the table stores only the generation
		return c == s.SegmentSummary
	}
	covers := m.covers[dropped:]
	return len(covers) > 0 && len(covers) <= len(sealed) && slices.EqualFunc(covers, sealed[:len(covers)], same)
}

// outdated counts the segments that were compacted after the table was built. covered lists the table's retained
// segments, which are its last ones.
func (m *mergedTable) outdated(covered []*segment) (n int) {
	covers := m.covers[len(m.covers)-len(covered):]
	for i, s := range covered {
		if covers[i].Generation != s.Generation {
			n++
		}
	}
	return n
}
