package index

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// BuiltTable describes a table that was written.
type BuiltTable struct {
	SegmentSummary
	Bytes int64
}

// writeCategory labels the index's writes in Pebble's file system statistics.
const writeCategory = vfs.DiskWriteCategory("gesta-index")

// Build sorts a segment's frozen table and atomically writes it to a synced file. The same events always produce the
// same bytes. Build may run concurrently with readers and with Add on later segments.
//
// It returns errs.Internal if the segment has no in-memory table, errs.NoSpace, or a file system error.
func (ix *Index) Build(segment uint64, file string) (BuiltTable, error) {
	startedAt := time.Now()
	t := ix.view.Load().table(segment)
	if t == nil {
		return BuiltTable{}, errs.New(errs.Internal, "internal error: cannot build the index file of segment %d: the segment is missing from the in-memory index", segment)
	}
	t.freeze()
	return ix.buildFrom(t, file, startedAt)
}

// buildFrom writes the frozen table t to file and notifies the listener. startedAt is the start of the reported
// duration.
func (st *store) buildFrom(t *table, file string, startedAt time.Time) (BuiltTable, error) {
	b := &builder{t: t}
	size, err := st.writeTable(file, b)
	if err != nil {
		return BuiltTable{}, wrapNoSpace(fmt.Errorf("write index table %s: %w", file, err))
	}
	built := BuiltTable{SegmentSummary: b.layout.SegmentSummary, Bytes: size}
	if l := st.o.Listener; l != nil && l.Built != nil {
		l.Built(built, time.Since(startedAt))
	}
	return built, nil
}

// writeTable writes a temporary file, syncs it and renames it, so a crash leaves either the old or the new state.
func (st *store) writeTable(file string, b *builder) (int64, error) {
	tmp := file + ".tmp"
	f, err := st.fs.Create(tmp, writeCategory)
	if err != nil {
		return 0, err
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), tableOptions())
	err = b.write(w)
	if closed := w.Close(); err == nil {
		err = closed // Close syncs
	}
	if err != nil {
		_ = st.fs.Remove(tmp)
		return 0, err
	}
	if err := st.fs.Rename(tmp, file); err != nil {
		return 0, err
	}
	if err := syncDir(st.fs, st.fs.PathDir(file)); err != nil {
		return 0, err
	}
	info, err := st.fs.Stat(file)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// syncDir makes the creation, renaming and removal of files in dir durable.
func syncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	err = d.Sync()
	if closed := d.Close(); err == nil {
		err = closed
	}
	return err
}

// tableWriter is the part of sstable.Writer that a builder uses.
type tableWriter interface{ Set(key, value []byte) error }

// builder converts a frozen table into sorted keys and values.
type builder struct {
	t          *table
	w          tableWriter
	layout     layout
	key        []byte
	value      []byte
	postingBuf []relPosting
	topics     []uint32   // sorted by name
	lists      [][]uint32 // rows of the topics and terms that are stored as runs, by number
	offsets    []uint64
	long       []uint32 // streams whose postings have separate keys, by number
}

// write writes all keys of the table to w. The steps run in the order of their key kinds, as an SSTable requires.
func (b *builder) write(w tableWriter) error {
	b.w = w
	ids := b.ids()
	b.describe(ids)
	for _, step := range []func() error{
		b.summary, b.topicNames, b.terms, b.streams, b.states, b.postings, b.runs, b.locations,
		func() error { return b.buckets(ids) },
		b.filter,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// describe computes the table's layout and numbers its topics. ids holds the table's sorted IDs.
func (b *builder) describe(ids []sortItem) {
	b.layout = layout{
		SegmentSummary: b.t.summary(), ids: uint64(len(ids)), streams: uint64(b.t.streams.len()),
		filterBlocks: filterBlocks(int(b.t.streams.len() + b.t.states.streams.len())), states: uint64(b.t.states.rows.len()), idBits: bucketBits(len(ids)), idWidth: 1,
	}
	var highest uint64
	for _, e := range ids {
		highest = max(highest, e.value-b.t.base)
	}
	b.layout.idWidth = widthOf(highest)
	b.topics = make([]uint32, len(b.t.topics))
	for i := range b.topics {
		b.topics[i] = uint32(i)
	}
	// Sort by length first, because stream keys start with the topic's length.
	slices.SortFunc(b.topics, func(x, y uint32) int { return compareNames(b.t.topics[x].name, b.t.topics[y].name) })
	for _, topic := range b.topics {
		b.lists = append(b.lists, b.t.topics[topic].rows)
	}
	b.layout.terms = uint64(b.t.terms.rows.len())
	if until := b.t.terms.firstUnindexed; until != 0 {
		b.layout.unindexed, b.layout.termBudget = b.layout.LastOffset+1-until, uint64(b.t.terms.budget)
	}
}

// compareNames orders topic names by length and then lexically, which is their order in stream keys.
func compareNames(x, y string) int {
	if len(x) != len(y) {
		return compare(uint64(len(x)), uint64(len(y)))
	}
	switch {
	case x < y:
		return -1
	case x > y:
		return 1
	}
	return 0
}

// put writes one key, which must sort after the previous one.
func (b *builder) put(key, value []byte) error { return b.w.Set(key, value) }

// summary writes the table's first key, which holds the segment summary and the layout.
func (b *builder) summary() error {
	b.key = appendKey(b.key[:0], b.t.segment, kindSummary)
	return b.put(b.key, b.layout.append(b.value[:0]))
}

// topicNames writes one key per topic. Topics are numbered in compareNames order, but their keys sort by name.
func (b *builder) topicNames() error {
	byName := make([]uint32, len(b.topics)) // topic numbers in lexical order of their names
	for i := range byName {
		byName[i] = uint32(i)
	}
	name := func(number uint32) string { return b.t.topics[b.topics[number]].name }
	slices.SortFunc(byName, func(x, y uint32) int { return bytes.Compare([]byte(name(x)), []byte(name(y))) })
	for _, number := range byName {
		topic := &b.t.topics[b.topics[number]]
		v := binary.AppendUvarint(b.value[:0], uint64(number))
		v = binary.AppendUvarint(v, uint64(len(topic.rows)))
		v = binary.AppendUvarint(v, uint64(topic.streams))
		b.key = appendTopicKey(b.key[:0], b.t.segment, []byte(topic.name))
		if err := b.put(b.key, v); err != nil {
			return err
		}
	}
	return nil
}

// streams writes the stream blocks. A block never spans topics.
func (b *builder) streams() error {
	sorted := b.sortedStreams()
	var block blockWriter
	var inline []byte
	for at := 0; at < len(sorted); {
		topic := b.t.streams.at(sorted[at]).topic
		block.reset()
		for ; at < len(sorted) && len(block.buf) < blockBytes; at++ {
			s := b.t.streams.at(sorted[at])
			if s.topic != topic {
				break
			}
			e := b.entry(sorted[at], s, &inline)
			block.add(b.t.key(s), &e)
		}
		b.key = appendStreamKey(b.key[:0], b.t.segment, []byte(b.t.topics[topic].name), block.last)
		if err := b.put(b.key, block.buf); err != nil {
			return err
		}
	}
	return nil
}

// entry returns the block entry for s, which is stream i of the table. It encodes a short stream's postings into
// *inline, and queues a long stream for builder.postings.
func (b *builder) entry(i uint32, s *streamRow, inline *[]byte) streamEntry {
	h := b.t.headOf(s)
	e := streamEntry{count: uint64(s.count), gaps: s.gaps, lastRevision: h.Revision, lastOffset: h.Offset - b.t.base}
	switch {
	case s.count > maxInline:
		e.external, e.number = true, uint32(len(b.long))
		b.long = append(b.long, i)
	case s.count > 1:
		b.collect(s)
		*inline = appendInline((*inline)[:0], b.postingBuf, s.gaps)
		e.inline = *inline
	}
	return e
}

// collect loads a stream's postings into b.postingBuf, oldest first.
func (b *builder) collect(s *streamRow) {
	b.postingBuf = b.postingBuf[:0]
	for i := s.first; i != noRow; {
		r := b.t.rows.at(i)
		b.postingBuf = append(b.postingBuf, relPosting{offset: uint64(r.offset), revision: s.firstRevision + uint64(r.revision)})
		i = r.next
	}
}

// postings writes the postings of the streams that are too long to store them inline.
func (b *builder) postings() error {
	for number, i := range b.long {
		s := b.t.streams.at(i)
		b.collect(s)
		for rest := b.postingBuf; len(rest) > 0; {
			n := min(len(rest), postingsPerKey)
			b.key = appendNumbered(b.key[:0], b.t.segment, kindPosting, uint32(number), rest[0].revision)
			b.value = appendPostings(b.value[:0], rest[:n], s.gaps)
			if err := b.put(b.key, b.value); err != nil {
				return err
			}
			rest = rest[n:]
		}
	}
	return nil
}

// runs writes the offsets of each topic and frequent term, as runs of consecutive offsets.
func (b *builder) runs() error {
	var runs []run
	for number, rows := range b.lists {
		runs = runs[:0]
		for _, i := range rows {
			runs = extend(runs, b.t.base+uint64(b.t.rows.at(i).offset))
		}
		before := uint64(0)
		for rest := runs; len(rest) > 0; {
			n := min(len(rest), runsPerKey)
			b.key = appendNumbered(b.key[:0], b.t.segment, kindRun, uint32(number), rest[0].first)
			b.value = appendRuns(b.value[:0], before, rest[:n])
			before += events(rest[:n])
			if err := b.put(b.key, b.value); err != nil {
				return err
			}
			rest = rest[n:]
		}
	}
	return nil
}

// locations writes the record location and recorded time of every event, in offset order.
func (b *builder) locations() error {
	var scratch [locationsPerChunk * chunksPerKey]location
	var chunks []byte
	n := b.t.rows.len()
	for at := uint32(0); at < n; {
		chunk := scratch[:0]
		for ; at < n && len(chunk) < len(scratch); at++ {
			r := b.t.rows.at(at)
			chunk = append(chunk, location{offset: b.t.base + uint64(r.offset), loc: b.t.loc(r), time: r.time})
		}
		b.key = appendOffsetKey(b.key[:0], b.t.segment, chunk[0].offset)
		b.value, chunks = appendGroup(b.value[:0], chunks, b.t.segment, chunk)
		if err := b.put(b.key, b.value); err != nil {
			return err
		}
	}
	return nil
}

// buckets writes the IDs, which must be sorted by hash, with one key for each hash bucket.
func (b *builder) buckets(ids []sortItem) error {
	bits := b.layout.idBits
	for at := 0; at < len(ids); {
		bucket := bucketOf(ids[at].key, bits)
		b.value = b.value[:0]
		for ; at < len(ids) && bucketOf(ids[at].key, bits) == bucket; at++ {
			b.value = appendID(b.value, ids[at], b.t.base, bits, b.layout.idWidth)
		}
		b.key = appendShort(b.key[:0], b.t.segment, kindID, bucket)
		if err := b.put(b.key, b.value); err != nil {
			return err
		}
	}
	return nil
}

// filter writes the Bloom filter over all streams that have events or snapshots in the segment.
func (b *builder) filter() error {
	f := newBloom(b.layout.filterBlocks)
	for i := range b.t.streams.len() {
		f.add(b.t.streams.at(i).hash)
	}
	for i := range b.t.states.streams.len() {
		f.add(b.t.states.streams.at(i).hash)
	}
	rest := f.appendBytes(nil)
	for chunk := uint16(0); len(rest) > 0; chunk++ {
		n := min(len(rest), filterChunkBytes)
		b.key = appendShort(b.key[:0], b.t.segment, kindFilter, chunk)
		if err := b.put(b.key, rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}
