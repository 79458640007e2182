package index

import "encoding/binary"

const (
	// tableVersion is the version of the table format. A table of another version is rebuilt.
	tableVersion = 4
	// compactedTableVersion is the version for segments that were compacted or contain removal records. Its summary has
	// more fields. Older releases rebuild such a table.
	compactedTableVersion = 5
)

// SegmentSummary summarizes an ingested segment. The offsets and times are zero if it has no events.
type SegmentSummary struct {
	// Segment is the index of the segment's first entry.
	Segment                 uint64
	FirstOffset, LastOffset uint64
	// Events is LastOffset - FirstOffset + 1, unless events were removed from the segment.
	Events uint64
	// FirstTime and LastTime are recorded times in Unix nanoseconds.
	FirstTime, LastTime int64
	// RemovalInfo describes the segment's compaction and its removal records.
	RemovalInfo
}

// RemovalInfo is the part of a SegmentSummary that describes the segment's compaction and its removal records.
type RemovalInfo struct {
	// Generation is the generation of the segment file if it was compacted. EndOffset and EndTime then describe the
	// newest event that the segment ever contained.
	Generation uint64
	EndOffset  uint64
	EndTime    int64
	// Removal is the entry of the segment's newest removal record, or 0 if there is none.
	Removal uint64
}

// End returns the offset and recorded time of the newest event that the segment ever contained, or zeros if there was
// none.
func (m *SegmentSummary) End() (offset uint64, time int64) {
	if m.Generation > 0 {
		return m.EndOffset, m.EndTime
	}
	return m.LastOffset, m.LastTime
}

// layout holds the parameters that are needed to read a table.
type layout struct {
	SegmentSummary
	idBits, idWidth uint8
	ids             uint64
	streams         uint64
	filterBlocks    uint32
	states          uint64 // number of snapshots
	terms           uint64
	unindexed       uint64 // number of trailing offsets whose terms are not indexed
	termBudget      uint64 // the budget that those exceeded, or 0 if the table does not record it
}

// append appends the encoded summary and layout, which are the value of a table's first key.
func (l *layout) append(dst []byte) []byte {
	version := byte(tableVersion)
	if l.RemovalInfo != (RemovalInfo{}) {
		version = compactedTableVersion
	}
	dst = append(dst, version)
	for _, v := range []uint64{
		l.FirstOffset, l.LastOffset, l.Events, uint64(l.FirstTime), uint64(l.LastTime), l.ids, l.streams,
		uint64(l.filterBlocks), uint64(l.idBits), uint64(l.idWidth), l.states, l.terms, l.unindexed,
	} {
		dst = binary.AppendUvarint(dst, v)
	}
	if version == compactedTableVersion {
		for _, v := range []uint64{l.Generation, l.EndOffset, uint64(l.EndTime), l.Removal} {
			dst = binary.AppendUvarint(dst, v)
		}
	}
	if l.termBudget > 0 { // older releases ignore trailing bytes
		dst = binary.AppendUvarint(dst, l.termBudget)
	}
	return dst
}

// decode decodes the output of append for the given segment.
func (l *layout) decode(segment uint64, value []byte) error {
	in := decoder{b: value}
	version := in.byte()
	if version != tableVersion && version != compactedTableVersion {
		return errMalformed
	}
	*l = layout{SegmentSummary: SegmentSummary{Segment: segment}}
	l.FirstOffset, l.LastOffset, l.Events = in.uvarint(), in.uvarint(), in.uvarint()
	l.FirstTime, l.LastTime = int64(in.uvarint()), int64(in.uvarint())
	l.ids, l.streams = in.uvarint(), in.uvarint()
	l.filterBlocks = uint32(in.uvarint())
	l.idBits, l.idWidth = uint8(in.uvarint()), uint8(in.uvarint())
	l.states, l.terms, l.unindexed = in.uvarint(), in.uvarint(), in.uvarint()
	if version == compactedTableVersion {
		l.RemovalInfo = RemovalInfo{Generation: in.uvarint(), EndOffset: in.uvarint(), EndTime: int64(in.uvarint()), Removal: in.uvarint()}
	}
	if len(in.b) > 0 {
		l.termBudget = in.uvarint()
	}
	if l.idBits > 16 || l.idWidth > 8 {
		return errMalformed
	}
	return in.err()
}
