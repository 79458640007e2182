package seglog

// tail is the writer's state for an unsealed segment.
type tail struct {
	name   string
	file   *file
	head   header
	seq    uint64   // sequence number of the last batch
	end    int64    // offset of the next batch
	size   int64    // durable file size; the file is zero from end on
	used   int64    // logical size; see entryBytes
	last   uint64   // index of the last entry
	term   uint64   // term of the last entry, or of the entry before an empty segment
	pos    []uint32 // file offset of each entry, divided by 8
	runs   []run    // the terms of the entries
	sum    sumState // running digest of the entry headers
	marked bool     // the last batch cannot be torn: it is a mark, or was durable before the rename
	commit uint64   // commit index in the last batch

	unwritten bool  // the zeros from filled on may be only allocated
	filled    int64 // see fillAhead
}

// newTail returns the write state of a segment with header h that has no batches yet.
func newTail(f *file, name string, h header) *tail {
	return &tail{
		name: name, file: f, head: h, end: pageBytes, size: h.size, last: h.first - 1, term: h.prevTerm,
		sum: newSum(), marked: true,
	}
}

// view returns an immutable snapshot of the segment for readers.
func (t *tail) view() *segment {
	return &segment{
		name: t.name, file: t.file, head: t.head, last: t.last, end: t.end, used: t.used, size: t.size,
		pos: t.pos[:len(t.pos):len(t.pos)], runs: t.runs[:len(t.runs):len(t.runs)], sum: t.sum, commit: t.commit,
	}
}

// full reports whether the segment accepts no more entries.
func (t *tail) full() bool { return t.used >= t.head.segmentBytes }

// fit returns how many of the entries go into the segment's next batch, or 0 if the segment is full.
func (t *tail) fit(entries []Entry) int {
	used, n := t.used, 0
	for n < len(entries) && uint32(n) < t.head.maxBatch && used < t.head.segmentBytes {
		used = entries[n].usedAfter(used, t.head.segmentBytes)
		n++
	}
	return n
}

// requiredSize returns the file size that a batch of these entries needs, which is the current size if that suffices.
func (t *tail) requiredSize(entries []Entry) int64 {
	need := t.end + batchHeader + margin
	for i := range entries {
		need += entryBytes(entries[i].storedBytes())
	}
	if need <= t.size {
		return t.size
	}
	return alignPage(need + growthStep(t.head.segmentBytes))
}

// encode encodes the next batch, overwriting b. digests holds the result of Entry.digest for each entry. markerIndex is
// the batch header's extra value: the lost index for batchTruncation, the log's new first index for batchTrim, and
// otherwise 0.
func (t *tail) encode(b []byte, kind uint8, entries []Entry, digests []uint32, commit, markerIndex uint64) []byte {
	b = append(b[:0], zeros[:batchHeader]...)
	for i := range entries {
		b = entries[i].appendTo(b, t.head.shard, digests[i])
	}
	h := batch{
		kind: kind, seq: t.seq + 1, first: t.last + 1, count: uint32(len(entries)), length: uint32(len(b) - batchHeader),
		commit: max(commit, t.commit), markerIndex: markerIndex, synced: t.end, size: t.size,
	}
	h.encode(b, &t.head, t.end)
	return b
}

// advance updates t after a batch from encode has become durable.
func (t *tail) advance(b []byte, kind uint8, entries []Entry) {
	at := int64(batchHeader)
	for i := range entries {
		e := &entries[i]
		t.entry(t.end+at, e, b[at:at+EntryHeader])
		at += entryBytes(e.storedBytes())
	}
	t.seq++
	t.end += int64(len(b))
	t.marked = kind != batchEntries
	t.commit = le.Uint64(b[24:])
}

// entry records the next entry at file offset pos.
func (t *tail) entry(pos int64, e *Entry, head []byte) {
	t.put(pos, e.Term, head, e.usedAfter(t.used, t.head.segmentBytes))
}

// put records the next entry: its file offset pos, its term, its encoded header head, and the segment's logical size
// after it.
func (t *tail) put(pos int64, term uint64, head []byte, used int64) {
	t.last++
	t.pos = append(t.pos, uint32(pos/8))
	if len(t.runs) == 0 || t.term != term {
		t.runs = append(t.runs, run{first: t.last, term: term})
	}
	t.term = term
	t.used = used
	t.sum.Write(head)
}
