package seglog

const (
	nearBytes  = 4 << 10   // an access this close to the previous one counts as sequential
	aheadBytes = 16 << 10  // initial read-ahead for sequential records
	entryAhead = 128 << 10 // initial read-ahead for sequential entries
)

// Reader reads records and entries through a read-ahead buffer, so that neighboring ones need no further file read. A
// Reader is not safe for concurrent use, but many can run concurrently with each other and the writer.
type Reader struct {
	segments *segmentSet
	w        readBuffer
	limit    int   // maximum buffer size, except for larger entries
	ahead    int   // size of the next read-ahead
	lo, hi   int64 // range of the previous access in the file
	onFile   *file
}

// NewReader returns a reader whose buffer grows up to window bytes during sequential access.
func (ss *segmentSet) NewReader(window int) *Reader {
	return &Reader{segments: ss, limit: max(window, nearBytes)}
}

// Record is like Log.ReadRecord. The payload is valid until the next call.
func (r *Reader) Record(index uint64, off, size uint32) (kind byte, payload []byte, err error) {
	s, pos, err := r.segments.acquireSegment(index)
	if err != nil {
		return 0, nil, err
	}
	defer s.file.done()
	if pos == 0 {
		return 0, nil, errRemoved(index)
	}
	at := pos + EntryHeader + int64(off)
	b, err := r.bytes(s, index, at, RecordHeader+int64(size))
	if err != nil {
		return 0, nil, err
	}
	if n := recordLength(b); n > int64(len(b)) && n <= s.end-at {
		if b, err = r.bytes(s, index, at, n); err != nil {
			return 0, nil, err
		}
	}
	return s.record(b, index, at)
}

// bytes returns n bytes of a segment from the read buffer, reloading it if necessary.
func (r *Reader) bytes(s *segment, index uint64, at, n int64) ([]byte, error) {
	if at+n > s.end {
		return nil, s.corrupt(at, "%d-byte record of entry %d extends past the end of the segment", n, index)
	}
	if b, ok := r.w.cached(s.file, at, int(n)); ok {
		r.lo, r.hi = at, at+n
		return b, nil
	}
	from, to := r.readRange(s, at, at+n)
	err := r.w.load(s.file, from, int(to-from))
	if err != nil && s.file.packedBytes > 0 {
		_, err = r.w.get(s.file, at, int(n), 0, s.end) // the corrupt frame may be in the read-ahead only
	}
	if err != nil {
		return nil, err
	}
	if b, ok := r.w.cached(s.file, at, int(n)); ok {
		return b, nil
	}
	return nil, s.corrupt(at, "file is truncated within a record of entry %d", index)
}

// readRange returns the range to read for an access. It grows during sequential access in either direction, and covers
// only the record after a jump.
func (r *Reader) readRange(s *segment, lo, hi int64) (from, to int64) {
	near := int64(max(nearBytes, r.ahead))
	same := r.onFile == s.file
	forward := same && lo >= r.hi && lo-r.hi <= near
	backward := same && hi <= r.lo && r.lo-hi <= near
	if forward || backward {
		r.ahead = min(max(2*r.ahead, aheadBytes), r.limit)
	} else {
		r.ahead = 0
	}
	r.onFile, r.lo, r.hi = s.file, lo, hi
	more := max(int64(r.ahead)-(hi-lo), 0)
	if backward {
		return max(lo-more, pageBytes), hi
	}
	return lo, min(hi+more, s.end)
}

// Entry reads a whole entry, whose data is valid until the next call. Sequential calls read the file in buffer-sized
// chunks.
func (r *Reader) Entry(index uint64) (Entry, error) {
	s, pos, err := r.segments.acquireSegment(index)
	if err != nil {
		return Entry{}, err
	}
	defer s.file.done()
	if pos == 0 {
		return s.removedEntry(index), nil
	}
	if _, ok := r.w.cached(s.file, pos, EntryHeader); !ok {
		r.adjustEntryReadAhead(s, pos)
	}
	e, err := r.segments.entryOf(s, &r.w, index, int64(r.ahead))
	r.lo, r.hi = pos, pos+EntryHeader+int64(len(e.Data))
	return e, err
}

// adjustEntryReadAhead sets the read-ahead for the entry at file offset pos. It grows during sequential reads and is
// reset after a jump.
func (r *Reader) adjustEntryReadAhead(s *segment, pos int64) {
	if r.onFile == s.file && pos >= r.lo && pos-r.hi <= int64(max(nearBytes, r.ahead)) {
		r.ahead = min(max(4*r.ahead, entryAhead), r.limit)
	} else {
		r.ahead = min(entryAhead/4, r.limit)
	}
	r.onFile = s.file
}
