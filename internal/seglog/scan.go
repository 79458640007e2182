package seglog

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// scanAhead is the read size of a scan.
const scanAhead = 1 << 20

// corruption describes where and how a segment differs from what was written.
type corruption struct {
	offset   int64
	reason   string
	definite bool // it cannot be a torn write
}

// err returns the corruption as an errs.Corrupt error for the file f.
func (d *corruption) err(f *file) error { return corrupt(f.path, d.offset, "%s", d.reason) }

// scan reads the batches of an unsealed segment and verifies every byte.
type scan struct {
	tail         *tail       // the state after the valid batches so far
	length       int64       // file size
	recordedSize int64       // the largest file size that a header records
	logFirst     uint64      // the log's first index, as recorded so far
	maxLostIndex uint64      // as recorded so far; see Recovery.MaxLostIndex
	stop         *corruption // nil if only zeros follow the batches
	torn         batch       // the header at tail.end, if it is readable
	dataEnd      int64       // end of the last nonzero byte after tail.end, or tail.end
	newest       lastBatch
	w            *readBuffer
	staged       []stagedEntry
	failed       error // a read error
}

// lastBatch records the kind of the last intact batch and the state before it.
type lastBatch struct {
	kind   uint8
	before tail
}

// stagedEntry is an entry of a batch that is not fully verified yet.
type stagedEntry struct {
	pos  int64
	term uint64
	head [EntryHeader]byte
	used int64 // the segment's logical size after the entry
}

// newScan starts a scan of a file. Consecutive scans can share w.
func newScan(f *file, name string, h header, w *readBuffer) *scan {
	s := &scan{w: w, tail: newTail(f, name, h), recordedSize: h.size, logFirst: h.logFirst, maxLostIndex: h.maxLostIndex}
	s.newest.before = *s.tail
	if s.length, s.failed = f.f.Size(); s.failed != nil {
		s.failed = errs.New(errs.Unavailable, "seglog: cannot get the size of %s: %w", f.path, s.failed)
	}
	return s
}

// run scans to the end of the valid batches and classifies the bytes after them. It returns only read errors.
func (s *scan) run() error {
	for s.failed == nil && s.stop == nil && s.batch() {
	}
	s.classifyTrailingBytes()
	s.tail.size = min(s.recordedSize, s.length) &^ (pageBytes - 1) // any growth beyond that may not be durable
	s.w, s.staged = nil, nil
	return s.failed
}

// get returns n bytes at file offset pos, or fewer at the end of the file. After a read error, which it stores in
// s.failed, it returns nil.
func (s *scan) get(pos int64, n int) []byte {
	if s.failed != nil {
		return nil
	}
	var b []byte
	b, s.failed = s.w.get(s.tail.file, pos, n, scanAhead, s.length)
	return b
}

// stopAt records the corruption that ends the scan. definite means that it cannot be a torn write. It always returns
// false, for the caller to return.
func (s *scan) stopAt(definite bool, offset int64, format string, args ...any) bool {
	s.stop = &corruption{offset: offset, reason: fmt.Sprintf(format, args...), definite: definite}
	return false
}

// batch scans the next batch. It returns false if there is no intact one.
func (s *scan) batch() bool {
	t := s.tail
	before := *t
	h, ok := decodeBatch(s.get(t.end, batchHeader), &t.head, t.end)
	if !ok {
		return false
	}
	s.torn = h
	s.recordedSize = max(s.recordedSize, h.size)
	if reason := t.checkBatch(&h); reason != "" {
		return s.stopAt(true, t.end, "%s", reason)
	}
	if !s.entries(&h) {
		return false
	}
	s.torn = batch{}
	t.skipRemoved(h.first)
	for i := range s.staged {
		e := &s.staged[i]
		t.put(e.pos, e.term, e.head[:], e.used)
	}
	s.newest = lastBatch{kind: h.kind, before: before}
	t.seq, t.end, t.commit = h.seq, t.end+batchHeader+int64(h.length), h.commit
	t.marked = h.kind != batchEntries || t.end <= t.head.durableEnd
	s.applyMarker(&h)
	return true
}

// lastBatchIntact reports whether the last batch still reads as it did during the scan.
func (s *scan) lastBatchIntact() bool {
	t := s.newest.before
	t.pos, t.runs, t.sum = nil, nil, newSum()
	again := scan{w: new(readBuffer), tail: &t, length: s.length}
	return t.end == s.tail.end || again.batch() && t.end == s.tail.end
}

// checkBatch returns the reason why a header with a valid checksum is impossible here, or "".
func (t *tail) checkBatch(h *batch) string {
	if h.seq != t.seq+1 || h.first != t.last+1 && !(t.head.generation > 0 && h.first > t.last) || h.synced != t.end || h.commit < t.commit {
		return fmt.Sprintf("found batch %d at entry %d, expected batch %d at entry %d", h.seq, h.first, t.seq+1, t.last+1)
	}
	isMarker := h.kind >= batchMark && h.kind <= batchTrim && h.count == 0 && h.length == 0
	filled := h.kind == batchEntries && h.count > 0 && h.count <= t.head.maxBatch && h.length%8 == 0
	if !isMarker && !filled {
		return fmt.Sprintf("invalid batch of kind %d with %d entries in %d bytes", h.kind, h.count, h.length)
	}
	return ""
}

// applyMarker updates the lost index and the log's first index after the valid batch h.
func (s *scan) applyMarker(h *batch) {
	if s.tail.last >= s.maxLostIndex {
		s.maxLostIndex = 0
	}
	switch h.kind {
	case batchTruncation:
		s.maxLostIndex = max(s.maxLostIndex, h.markerIndex)
	case batchTrim:
		s.logFirst = max(s.logFirst, h.markerIndex)
	}
}

// entries stages the entries of a batch. It returns false if one is corrupt.
func (s *scan) entries(h *batch) bool {
	t := s.tail
	s.staged = s.staged[:0]
	pos, term, used := t.end+batchHeader, t.term, t.used
	end := pos + int64(h.length)
	for index := h.first; index < h.first+uint64(h.count); index++ {
		e, d, err := s.w.entry(t.file, t.head.shard, index, pos, end, scanAhead, s.length)
		if s.failed = err; err != nil {
			return false
		}
		if d != nil || e.term < term {
			return s.stopEntry(d, index, pos)
		}
		used = e.entry.usedAfter(used, t.head.segmentBytes)
		s.staged = append(s.staged, stagedEntry{pos: pos, term: e.term, head: e.head, used: used})
		pos, term = pos+entryBytes(int(e.length)), e.term
	}
	if pos != end {
		return s.stopAt(true, pos, "batch has trailing bytes after its last entry")
	}
	return true
}

// stopEntry ends the scan at an invalid entry and returns false. d describes the corruption; nil means that the entry
// is intact but its term has decreased.
func (s *scan) stopEntry(d *corruption, index uint64, pos int64) bool {
	if d == nil {
		return s.stopAt(true, pos, "entry %d has a lower term than the previous entry", index)
	}
	s.stop = d
	return false
}

// parsedEntry is an entry as read from a file.
type parsedEntry struct {
	entryHeader
	head  [EntryHeader]byte
	entry Entry // its data aliases the read buffer
}

// entry reads and verifies the entry at pos, which must end before end. It may read ahead, but not beyond limit.
func (w *readBuffer) entry(f *file, shard, index uint64, pos, end, ahead, limit int64) (e parsedEntry, d *corruption, err error) {
	b, err := w.get(f, pos, EntryHeader, ahead, limit)
	if err != nil {
		return e, nil, err
	}
	h, ok := decodeEntryHeader(b, shard, index)
	if !ok || pos+entryBytes(int(h.length)) > end {
		return e, &corruption{offset: pos, reason: fmt.Sprintf("header checksum mismatch in entry %d", index)}, nil
	}
	e.entryHeader = h
	e.head = [EntryHeader]byte(b)
	if b, err = w.get(f, pos, int(entryBytes(int(h.length))), ahead, limit); err != nil {
		return e, nil, err
	}
	if int64(len(b)) < entryBytes(int(h.length)) {
		return e, &corruption{offset: pos + int64(len(b)), reason: fmt.Sprintf("file is truncated within entry %d", index)}, nil
	}
	data := b[EntryHeader : EntryHeader+int(h.length)]
	if e.entry, err = h.open(data, shard); err != nil {
		return e, &corruption{offset: pos + EntryHeader, reason: err.Error()}, nil
	}
	if !isZero(b[EntryHeader+int(h.length):]) {
		return e, &corruption{offset: pos + EntryHeader + int64(h.length), reason: "padding is not zero"}, nil
	}
	return e, nil, nil
}

// classifyTrailingBytes decides whether the bytes after the last valid batch are free space, a torn write or
// corruption.
func (s *scan) classifyTrailingBytes() {
	t := s.tail
	s.findDataEnd()
	switch {
	case s.failed != nil || s.stop != nil && s.stop.definite:
	case s.length < s.recordedSize:
		s.stopAt(true, s.length, "file has %d bytes, but %d were synced", s.length, s.recordedSize)
	case t.end < t.head.durableEnd:
		s.wrapStop(true, "corrupt batch that was synced before the file was renamed, so it is not a torn write")
	case s.dataEnd > t.end:
		at := s.nextValidHeader()
		if at > 0 {
			s.wrapStop(true, fmt.Sprintf("corrupt batch followed by a valid one at byte %d", at))
		} else {
			s.wrapStop(false, "last batch is corrupt")
		}
	default:
		s.stop = nil // only zeros follow, so there is no batch header
	}
}

// findDataEnd sets s.dataEnd to the offset just past the last nonzero byte that follows the valid batches, or to the
// end of those batches if only zeros follow.
func (s *scan) findDataEnd() {
	s.dataEnd = s.tail.end
	s.eachTrailingChunk(func(pos int64, b []byte) bool {
		if !isZero(b) {
			s.dataEnd = pos + int64(lastNonZero(b)) + 1
		}
		return true
	})
}

// wrapStop classifies the corruption and prefixes its reason.
func (s *scan) wrapStop(definite bool, reason string) {
	if s.stop == nil {
		s.stop = &corruption{offset: s.tail.end, reason: "no valid batch header"}
	}
	s.stop.definite = definite
	s.stop.reason = reason + ": " + s.stop.reason
}

// eachTrailingChunk visits the bytes after the last valid batch, in chunks that start at multiples of 8.
func (s *scan) eachTrailingChunk(visit func(pos int64, b []byte) bool) {
	for pos := s.tail.end; pos < s.length; {
		b := s.get(pos, int(min(scanAhead, s.length-pos)))
		if len(b) == 0 || !visit(pos, b) {
			return
		}
		pos += int64(len(b))
	}
}

// nextValidHeader returns the offset of a valid batch header after the first invalid one, or 0 if there is none.
func (s *scan) nextValidHeader() int64 { return s.validHeaderAfter(s.tail.end) }

// validHeaderAfter returns the offset of the first valid batch header after end, which is beyond the valid batches, or
// 0.
func (s *scan) validHeaderAfter(end int64) (at int64) {
	s.eachTrailingChunk(func(pos int64, b []byte) bool {
		for i := 0; i+4 <= len(b) && at == 0; i += 8 {
			if here := pos + int64(i); here > end && le.Uint32(b[i:]) == batchMagic && s.batchAt(here) {
				at = here
			}
		}
		return at == 0
	})
	return at
}

// batchAt reports whether there is a valid batch header at pos. It bypasses the read buffer, which is in use.
func (s *scan) batchAt(pos int64) bool {
	b, err := s.tail.file.read(make([]byte, batchHeader), pos)
	_, ok := decodeBatch(b, &s.tail.head, pos)
	return err == nil && ok
}

// lastNonZero returns the position of the last nonzero byte in b, which must have one.
func lastNonZero(b []byte) int {
	i := len(b) - 1
	for b[i] == 0 {
		i--
	}
	return i
}
