package seglog

import (
	"sort"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// acquireSegment returns the segment that contains entry i and the entry's file offset. The file stays open until the
// caller calls done on it.
func (ss *segmentSet) acquireSegment(i uint64) (*segment, int64, error) {
	for {
		s := ss.state.Load()
		seg, err := s.containing(i)
		if err != nil {
			return nil, 0, err
		}
		held, err := seg.file.acquire()
		if err != nil {
			return nil, 0, err
		}
		if held {
			pos, err := seg.position(&ss.cache, i)
			if err != nil {
				seg.file.done()
				return nil, 0, err
			}
			return seg, pos, nil
		}
		if ss.state.Load() == s {
			return nil, 0, errs.New(errs.Unavailable, "seglog: the log in %s is closed", ss.dir)
		}
		// The segment was replaced concurrently; retry.
	}
}

// Entries returns the entries in [lo, hi), where hi is at most Last()+1. It returns as many as fit in maxBytes,
// including headers, but at least one. The entries are verified, and those of one call share newly allocated memory.
// Possible errors are errs.Trimmed, errs.NotFound and errs.Corrupt.
func (ss *segmentSet) Entries(lo, hi, maxBytes uint64) ([]Entry, error) {
	if hi <= lo || hi-1 > ss.Last() {
		return nil, errs.New(errs.NotFound, "seglog: entries %d to %d are out of range; the last entry is %d", lo, hi, ss.Last())
	}
	var out []Entry
	var bytes uint64
	for lo < hi && (len(out) == 0 || bytes < maxBytes) {
		part, n, err := ss.segmentEntries(lo, hi, maxBytes-bytes, len(out) == 0)
		if err != nil {
			return nil, err
		}
		if len(part) == 0 {
			break
		}
		out = append(out, part...)
		bytes += n
		lo += uint64(len(part))
	}
	return out, nil
}

// segmentEntries reads entries from a single segment. If the first does not fit, it returns none unless atLeastOne is
// set.
func (ss *segmentSet) segmentEntries(lo, hi, maxBytes uint64, atLeastOne bool) (out []Entry, bytes uint64, err error) {
	s, pos, err := ss.acquireSegment(lo)
	if err != nil {
		return nil, 0, err
	}
	defer s.file.done()
	if s.compacted() {
		return ss.compactedEntries(s, lo, min(hi, s.last+1), maxBytes, atLeastOne)
	}
	next, end, err := ss.span(s, lo, min(hi, s.last+1), pos, maxBytes)
	if err != nil {
		return nil, 0, err
	}
	var w readBuffer // loaded once, so that no entry's memory is reused
	if err := w.load(s.file, pos, int(end-pos)); err != nil {
		return nil, 0, err
	}
	for ; lo < next; lo++ {
		e, err := ss.entryOf(s, &w, lo, 0)
		if err != nil {
			return nil, 0, err
		}
		size := uint64(EntryHeader + len(e.Data))
		if bytes+size > maxBytes && (!atLeastOne || len(out) > 0) {
			break
		}
		bytes += size
		out = append(out, e)
	}
	return out, bytes, nil
}

// span returns a range of about maxBytes that starts with entry lo at offset pos. It returns the index after the range
// and the range's end offset.
func (ss *segmentSet) span(s *segment, lo, hi uint64, pos int64, maxBytes uint64) (next uint64, end int64, err error) {
	n := sort.Search(int(hi-lo), func(i int) bool {
		p, perr := s.position(&ss.cache, lo+uint64(i))
		if perr != nil {
			err = perr
		}
		return uint64(p-pos) > maxBytes
	})
	next = lo + uint64(max(n, 1))
	if err != nil || next > s.last {
		return next, s.end, err
	}
	end, err = s.position(&ss.cache, next)
	return next, end, err
}

// entryOf reads one entry through w. The entry's data aliases the read buffer.
func (ss *segmentSet) entryOf(s *segment, w *readBuffer, index uint64, ahead int64) (Entry, error) {
	pos, err := s.position(&ss.cache, index)
	if err != nil {
		return Entry{}, err
	}
	if pos == 0 {
		return s.removedEntry(index), nil
	}
	e, d, err := w.entry(s.file, s.head.shard, index, pos, s.end, ahead, s.end)
	if err == nil && d != nil {
		err = d.err(s.file)
	}
	return e.entry, err
}

// ReadRecord reads the record at offset off in the data of entry index. If size is the exact payload size, it needs
// only one read. The payload uses buf if that is large enough. Possible errors are errs.Trimmed, errs.NotFound and
// errs.Corrupt.
func (ss *segmentSet) ReadRecord(index uint64, off, size uint32, buf []byte) (kind byte, payload []byte, err error) {
	s, pos, err := ss.acquireSegment(index)
	if err != nil {
		return 0, nil, err
	}
	defer s.file.done()
	if pos == 0 {
		return 0, nil, errRemoved(index)
	}
	at := pos + EntryHeader + int64(off)
	b, err := s.recordBytes(buf, index, at, size)
	if err != nil {
		return 0, nil, err
	}
	if n := recordLength(b); n > RecordHeader+int64(size) && n <= s.end-at {
		if b, err = s.recordBytes(buf, index, at, uint32(n-RecordHeader)); err != nil {
			return 0, nil, err
		}
	}
	return s.record(b, index, at)
}

// recordBytes reads the bytes of a record with the given payload size.
func (s *segment) recordBytes(buf []byte, index uint64, at int64, size uint32) ([]byte, error) {
	n := RecordHeader + int64(size)
	if at+n > s.end {
		return nil, s.corrupt(at, "%d-byte record of entry %d extends past the end of the segment", n, index)
	}
	if int64(cap(buf)) < n {
		buf = make([]byte, n)
	}
	return s.file.read(buf[:n], at)
}

// recordLength returns the declared length, including the header, of the record at the start of b, or 0 if b is too
// short.
func recordLength(b []byte) int64 {
	if len(b) < RecordHeader {
		return 0
	}
	return RecordHeader + int64(le.Uint32(b))
}

// record verifies and returns the record at the start of b.
func (s *segment) record(b []byte, index uint64, at int64) (kind byte, payload []byte, err error) {
	n := recordLength(b)
	if n == 0 || n > int64(len(b)) || le.Uint32(b[4:]) != recordSum(recordSeed(s.head.shard, index), b[8:n]) {
		return 0, nil, s.corrupt(at, "record checksum mismatch in entry %d", index)
	}
	return b[8], b[RecordHeader:n:n], nil
}
