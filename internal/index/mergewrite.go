package index

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	mergeBuffer = 256 << 10
	// syncIntervalBytes spreads the writeback of a large table over time, so that the log's fsyncs do not wait for all
	// of it.
	syncIntervalBytes = 1 << 20
	// stopCheckInterval is the number of streams that are merged between checks of the stop channel.
	stopCheckInterval = 4096
	// mergedStreamBytes is the approximate size of a stream in a merged table.
	mergedStreamBytes = 32
)

// errStopped is returned when the stop channel of a merge is closed.
var errStopped = errors.New("merge canceled")

// step reports progress, and returns errStopped if the merge has been canceled.
func (w *mergeWriter) step() error {
	if w.advance != nil {
		w.advance()
	}
	select {
	case <-w.stop:
		return errStopped
	default:
		return nil
	}
}

// writeMerged writes a temporary file, syncs it and renames it, so a crash leaves either the old or the new state.
func (st *store) writeMerged(stop <-chan struct{}, advance func(), path string, job mergeJob) error {
	tmp := path + ".tmp"
	f, err := st.fs.Create(tmp, writeCategory)
	if err != nil {
		return err
	}
	out := vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: syncIntervalBytes})
	w := &mergeWriter{store: st, stop: stop, advance: advance, path: tmp, buf: bufio.NewWriterSize(out, mergeBuffer)}
	err = w.write(job)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = st.fs.Remove(tmp)
		return err
	}
	if err := st.fs.Rename(tmp, path); err != nil {
		return err
	}
	return syncDir(st.fs, st.o.Dir)
}

// mergeWriter writes a merged table: the streams in ID order, then the lines, whose number depends on the stream count,
// then the footer. It does not hold the streams or lines in memory.
type mergeWriter struct {
	store   *store
	stop    <-chan struct{}
	advance func()
	path    string
	buf     *bufio.Writer
	footer  mergedFooter
}

// write writes and flushes the whole merged table for a job.
func (w *mergeWriter) write(job mergeJob) error {
	for _, s := range job.segments {
		w.footer.covers = append(w.footer.covers, s.SegmentSummary)
	}
	from, err := w.sources(job)
	if err != nil {
		return err
	}
	if err := w.streams(from); err != nil {
		return err
	}
	if err := w.lines(job.kind); err != nil {
		return err
	}
	if _, err := w.buf.Write(w.footer.append(nil, job.kind)); err != nil {
		return err
	}
	return w.buf.Flush()
}

// sources returns the merge inputs, oldest first, and sums their topic counts. Only stream tables have any.
func (w *mergeWriter) sources(job mergeJob) ([]*mergeSource, error) {
	w.footer.topics = map[string]uint64{}
	var inputs []*mergeSource
	base, isList := uint32(0), job.kind == postingTables
	c, err := w.store.cursor()
	if err != nil {
		return nil, err
	}
	defer c.release()
	for i, m := range job.tables {
		dropped := 0
		if i == 0 {
			dropped = job.dropped
		}
		covered := job.segments[base:][:len(m.covers)-dropped]
		if err := w.addTopics(c, m, covered, job.kind == streamTables && (dropped > 0 || m.outdated(covered) > 0)); err != nil {
			return nil, err
		}
		if isList { // the locations are those of the generations from which m was built
			copy(w.footer.covers[base:], m.covers[dropped:])
		}
		inputs = append(inputs, &mergeSource{base: base, dropped: uint32(dropped), firstOffset: job.firstOffset, more: m.buckets(), at: mergedStream{isList: isList}})
		base += uint32(len(m.covers) - dropped)
	}
	if len(job.tables) > 0 {
		return inputs, nil
	}
	for i, s := range job.segments {
		if job.kind == tagTables {
			inputs = append(inputs, w.store.termSource(s, uint32(i)))
			continue
		}
		if err := w.step(); err != nil {
			return nil, err
		}
		var b []byte
		if isList {
			b, err = c.listsByID(s)
		} else {
			b, err = c.sortedByID(s, w.footer.topics)
		}
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, &mergeSource{base: uint32(i), in: decoder{b: b}, at: mergedStream{isList: isList}})
	}
	return inputs, nil
}

// addTopics adds a merged table's topic counts. With recount set it reads them from the segments, which is necessary
// after some were dropped or compacted.
func (w *mergeWriter) addTopics(c *cursor, m *mergedTable, left []*segment, recount bool) error {
	if !recount {
		for name, n := range m.topics {
			w.footer.topics[name] += n
		}
		return nil
	}
	for _, s := range left {
		if err := w.step(); err != nil {
			return err
		}
		if err := c.eachTopic(s, func(name []byte, events uint64) { w.footer.topics[string(name)] += events }); err != nil {
			return err
		}
	}
	return nil
}

// streams merges the inputs and writes one entry for each stream, in ID order.
func (w *mergeWriter) streams(from []*mergeSource) error {
	for _, s := range from {
		if err := s.next(); err != nil {
			return w.store.readError(err)
		}
	}
	var h mergedStream
	var raw []byte
	for n := 0; ; n++ {
		if n%stopCheckInterval == 0 {
			if err := w.step(); err != nil {
				return err
			}
		}
		ok, err := join(from, &h)
		if err != nil {
			return w.store.readError(err)
		}
		if !ok {
			return w.buf.Flush()
		}
		if len(h.list) > maxListBytes {
			continue
		}
		if len(h.offsets) > maxOffsetsBytes {
			h.offsets = h.offsets[:0]
		}
		raw = h.append(raw[:0])
		if _, err := w.buf.Write(raw); err != nil {
			return err
		}
		w.footer.streams++
		w.footer.linesAt += int64(len(raw))
	}
}

// lines rereads the streams, which are in the page cache, and writes the line for each bucket.
func (w *mergeWriter) lines(kind mergedKind) error {
	f, err := w.store.fs.Open(w.path)
	if err != nil {
		return err
	}
	defer f.Close()
	perLine := uint64(lineStreams)
	if kind == postingTables {
		perLine = listsPerLine
	}
	w.footer.lines = uint32((w.footer.streams + perLine - 1) / perLine)
	in := bufio.NewReaderSize(io.NewSectionReader(f, 0, w.footer.linesAt), mergeBuffer)
	var bucket []byte
	at := int64(0)
	for i := range w.footer.lines {
		if i%stopCheckInterval == 0 {
			if err := w.step(); err != nil {
				return err
			}
		}
		var line [lineBytes]byte
		if bucket, err = readBucket(in, bucket[:0], i, w.footer.lines, &line); err != nil {
			return err
		}
		if len(bucket) >= 1<<(64-bucketAt) || at >= 1<<bucketAt {
			return errors.New("merged index file would exceed the size limit of its format")
		}
		binary.LittleEndian.PutUint64(line[:], uint64(at)|uint64(len(bucket))<<bucketAt)
		binary.LittleEndian.PutUint32(line[8:], crc32.Checksum(bucket, castagnoli))
		binary.LittleEndian.PutUint32(line[lineSum:], crc32.Checksum(line[:lineSum], castagnoli))
		if _, err := w.buf.Write(line[:]); err != nil {
			return err
		}
		at += int64(len(bucket))
	}
	return nil
}

// readBucket reads the streams of one line and adds them to its filter.
func readBucket(in *bufio.Reader, bucket []byte, line, lines uint32, filter *[lineBytes]byte) ([]byte, error) {
	for {
		head, err := in.Peek(idBytes + binary.MaxVarintLen32)
		if len(head) <= idBytes {
			if err == io.EOF {
				err = nil
			}
			return bucket, err
		}
		id := readID(head)
		if lineOf(id, lines) != line {
			return bucket, nil
		}
		id.probes(func(at uint64) bool { filter[at/8] |= 1 << (at % 8); return true })
		n, width := binary.Uvarint(head[idBytes:])
		from := len(bucket)
		bucket = slices.Grow(bucket, idBytes+width+int(n))[:from+idBytes+width+int(n)]
		if _, err := io.ReadFull(in, bucket[from:]); err != nil {
			return nil, err
		}
	}
}
