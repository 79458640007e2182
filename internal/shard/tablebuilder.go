package shard

import (
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// tableBuilder builds the index table for a segment file that replaces another.
type tableBuilder struct {
	c       *compactor
	draft   *index.Draft
	decoder EntryDecoder
	removal uint64 // the newest removal record in the segment
	claims  uint64 // the number of events of event.Unique
}

// newTableBuilder starts a new index table for the segment that begins at entry first.
func (c *compactor) newTableBuilder(first uint64) *tableBuilder {
	return &tableBuilder{c: c, draft: c.ix.Draft(first), decoder: EntryDecoder{Shard: uint32(c.shard), Compacted: true}}
}

// add decodes the segment's next entry and adds it to the table.
func (t *tableBuilder) add(e seglog.Entry) error {
	if err := t.decoder.Decode(e); err != nil {
		return err
	}
	t.decoder.AddToDraft(t.draft)
	for i := range t.decoder.Events {
		if string(t.decoder.Events[i].Topic) == event.Unique {
			t.claims++
		}
	}
	if t.decoder.Removal != nil {
		t.removal = e.Index
	}
	return nil
}

// write writes the table next to the segment.
func (t *tableBuilder) write(s seglog.Segment) (err error) {
	removalInfo := index.RemovalInfo{}
	if s.Generation > 0 {
		if removalInfo, err = removalInfoOf(t.c.log, s, &t.decoder); err != nil {
			return err
		}
	}
	removalInfo.Removal = t.removal
	_, err = t.draft.Write(IndexFile(t.c.dir, s.First), removalInfo)
	return err
}

// rebuildTable builds a new index table for the sealed segment that begins at entry first, and switches the index to it.
func (c *compactor) rebuildTable(first uint64) error {
	s, ok := c.log.Segment(first)
	if !ok {
		return errs.New(errs.NotFound, "cannot rebuild the index table of segment %d, which is not in the log", first)
	}
	t, r := c.newTableBuilder(first), c.log.NewReader(readAhead)
	for i := s.First; i <= s.Last; i++ {
		e, err := r.Entry(i)
		if err == nil && e.Type == seglog.TypeRecords && len(e.Data) > 0 {
			err = errors.Join(c.throttle(len(e.Data)), t.add(e))
		}
		if err != nil {
			return err
		}
	}
	if err := t.write(s); err != nil {
		return err
	}
	table, err := c.ix.Verify(first, IndexFile(c.dir, first))
	if err != nil {
		return err
	}
	c.ix.WaitLoaded()
	return c.excludeReads(func() error { return c.ix.ReplaceTable(table) })
}

// asyncIndexer indexes the remaining entries of a segment concurrently with its rewrite. After the last entry, it
// writes the table while the segment file is being synced.
type asyncIndexer struct {
	*tableBuilder
	segment        seglog.Segment // the segment after the rewrite
	next, indexing entryBatch     // the batch being collected, and the one being indexed
	result         chan error     // result of the work in progress, or nil
	err            error
}

// entryBatch is a batch of entries with a buffer for their data.
type entryBatch struct {
	entries []seglog.Entry
	buf     []byte
}

// entryBatchBytes is the size of one entryBatch.
const entryBatchBytes = 256 << 10

// enqueue queues the remainder of an entry for indexing. It must be called for the last entry even if nothing remains
// of it.
func (f *asyncIndexer) enqueue(e seglog.Entry, left []byte) error {
	n := &f.next
	if len(n.buf)+len(left) > cap(n.buf) {
		if err := f.flush(); err != nil {
			return err
		}
		n.buf = slices.Grow(n.buf, max(entryBatchBytes, len(left)))
	}
	if e.Type == seglog.TypeRecords && len(left) > 0 {
		at := len(n.buf)
		n.buf = append(n.buf, left...)
		e.Data = n.buf[at:]
		n.entries = append(n.entries, e)
	}
	if e.Index < f.segment.Last {
		return nil
	}
	if err := f.flush(); err != nil {
		return err
	}
	return f.begin(func() error { return f.write(f.segment) })
}

// flush starts to index the collected batch, after the previous one has finished.
func (f *asyncIndexer) flush() error {
	return f.begin(func() error {
		for _, e := range f.indexing.entries {
			if err := f.add(e); err != nil {
				return err
			}
		}
		return nil
	})
}

// begin waits for the work in progress, swaps the two batches, and runs work in a new goroutine.
func (f *asyncIndexer) begin(work func() error) error {
	if err := f.wait(); err != nil {
		return err
	}
	f.next, f.indexing = entryBatch{f.indexing.entries[:0], f.indexing.buf[:0]}, f.next
	f.result = make(chan error, 1)
	go func() { f.result <- work() }()
	return nil
}

// wait waits for the work in progress, and returns the first error of any work so far.
func (f *asyncIndexer) wait() error {
	if f.result != nil {
		f.err = <-f.result
		f.result = nil
	}
	return f.err
}
