package seglog

import (
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxRetainedBuffer is the largest batch buffer that is reused for the next batch.
const maxRetainedBuffer = 4 << 20

// Append makes entries durable. They must follow Last() without a gap, and their terms must not decrease. commit is the
// highest index that the caller knows to be committed. Append checks the framing of the records but not their
// checksums; call VerifyRecords first for entries that come from another process.
//
// After errs.Invalid or errs.TooLarge, nothing was written. After errs.NoSpace or errs.Unavailable, nothing was written
// if the log is still Usable. Otherwise the log is poisoned, and its durable contents are unknown until it is reopened.
func (l *Log) Append(entries []Entry, commit uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if err := l.validate(entries); err != nil {
		return err
	}
	if err := l.reserveNextSegment(entries); err != nil {
		return err
	}
	digests := l.digests
	for wrote := false; len(entries) > 0; wrote = true {
		n, err := l.appendBatch(entries, digests, commit)
		if err != nil && wrote {
			return l.poison("append the remaining entries", err)
		}
		if err != nil {
			return err
		}
		entries, digests = entries[n:], digests[n:]
	}
	return nil
}

// validate performs all checks that are possible before writing, and computes the entries' digests.
func (l *Log) validate(entries []Entry) error {
	l.digests = l.digests[:0]
	last, term := l.tail.last, l.tail.term
	for i := range entries {
		e := &entries[i]
		switch {
		case e.Index != last+1:
			return errs.New(errs.Invalid, "seglog: internal error: cannot append to the log: entry %d does not follow entry %d", e.Index, last)
		case e.Term < term:
			return errs.New(errs.Invalid, "seglog: internal error: cannot append to the log: entry %d has term %d after term %d, but terms must not decrease", e.Index, e.Term, term)
		case e.Type > maxType:
			return errs.New(errs.Unsupported, "seglog: cannot append to the log: entry %d has unknown type %d", e.Index, e.Type)
		case int64(e.storedBytes()) > l.tail.head.segmentBytes:
			return errs.New(errs.TooLarge, "seglog: cannot append to the log: entry %d has %d bytes, exceeding the segment size of %d", e.Index, e.storedBytes(), l.tail.head.segmentBytes)
		}
		digest, err := e.digest(l.o.Shard)
		if err != nil {
			return errs.New(errs.Invalid, "seglog: cannot append to the log: entry %d has invalid framing: %w", e.Index, err)
		}
		l.digests = append(l.digests, digest)
		last, term = e.Index, e.Term
	}
	return nil
}

// reserveNextSegment creates the next segment's file before anything is written, if these entries will need it.
func (l *Log) reserveNextSegment(entries []Entry) error {
	used := l.tail.used
	for i := range entries {
		if used >= l.tail.head.segmentBytes {
			l.preallocating.Lock()
			defer l.preallocating.Unlock()
			return l.ensureSpare(2 * pageBytes)
		}
		used = entries[i].usedAfter(used, l.tail.head.segmentBytes)
	}
	return nil
}

// appendBatch writes one batch of entries to the active segment or a new one, and returns how many it wrote.
func (l *Log) appendBatch(entries []Entry, digests []uint32, commit uint64) (n int, err error) {
	if l.tail.full() {
		return l.roll(entries, digests, commit)
	}
	n = l.tail.fit(entries)
	return n, l.write(batchEntries, entries[:n], digests, commit, 0)
}

// write makes one batch durable at the end of the active segment and publishes it to readers. See tail.encode for the
// arguments.
func (l *Log) write(kind uint8, entries []Entry, digests []uint32, commit, markerIndex uint64) error {
	t := l.tail
	if err := l.ensureSpace(t, entries); err != nil {
		return err
	}
	l.buf = t.encode(l.buf, kind, entries, digests, commit, markerIndex)
	began := now(l.o.Listener)
	if _, err := t.file.f.WriteAt(l.padToPage(t.end), t.end); err != nil {
		return l.poison("write to "+t.file.path, err)
	}
	if err := t.fillAhead(len(l.buf)); err != nil {
		return l.poison("write to "+t.file.path, err)
	}
	if err := t.file.f.SyncData(); err != nil {
		return l.poison("sync "+t.file.path, err)
	}
	t.advance(l.buf, kind, entries)
	l.publish()
	l.clearMaxLostIndexIfPassed()
	l.notifySynced(began, entries)
	return nil
}

// padToPage returns the buffer padded with zeros to a page boundary, for a write at file offset at. The file has zeros
// there anyway, but a partial write would make the kernel read the rest of a page that is not cached.
func (l *Log) padToPage(at int64) []byte {
	n := len(l.buf)
	end := at + int64(n)
	padded := append(l.buf, zeros[:alignPage(end)-end]...)
	l.buf = padded[:n]
	return padded
}

// clearMaxLostIndexIfPassed clears the lost index once the log has grown past the highest index that a truncated batch
// may have held.
func (l *Log) clearMaxLostIndexIfPassed() {
	if l.tail.last >= l.maxLostIndex {
		l.maxLostIndex = 0
	}
}

// notifySynced notifies the listener that the batch in l.buf is durable, and releases that buffer if it is unusually
// large.
func (l *Log) notifySynced(began time.Time, entries []Entry) {
	if l.o.Listener.Synced != nil {
		l.o.Listener.Synced(time.Since(began), len(l.buf), len(entries))
	}
	if cap(l.buf) > maxRetainedBuffer {
		l.buf = nil
	}
}

// ensureSpace extends the file of t if a batch with these entries would leave fewer than margin bytes free at its end.
// The margin reserves room for the next batch header. The new size is durable before a batch header records it.
func (l *Log) ensureSpace(t *tail, entries []Entry) error {
	size := t.requiredSize(entries)
	if size <= t.size {
		return nil
	}
	err := writeZeros(t.file.f, t.size, size)
	if noSpace(err) && t == l.tail && l.shrinkSpare(size-t.size) {
		err = writeZeros(t.file.f, t.size, size)
	}
	if err != nil {
		if noSpace(err) {
			return errs.New(errs.NoSpace, "seglog: no space to extend %s: %w; free space on the volume", t.file.path, err)
		}
		return l.poison("extend "+t.file.path, err)
	}
	if err := t.file.f.SyncData(); err != nil {
		return l.poison("sync "+t.file.path, err)
	}
	t.size = size
	return nil
}

// roll starts the next segment with one batch of entries and returns how many it wrote. The file is renamed into place
// only after the header and the batch are durable, so a segment never appears without its beginning.
func (l *Log) roll(entries []Entry, digests []uint32, commit uint64) (n int, err error) {
	l.preallocating.Lock()
	defer l.preallocating.Unlock()
	if err := l.ensureSpare(2 * pageBytes); err != nil {
		return 0, err
	}
	began := now(l.o.Listener)
	old := l.tail
	h := old.nextHeader(l)
	t := newTail(newFile(l.next.f, filepath.Join(l.o.Dir, segmentName(h.first))), segmentName(h.first), h)
	t.size, t.unwritten = l.next.size, l.next.unwritten
	t.commit = old.commit
	n = t.fit(entries)
	if err := l.ensureSpace(t, entries[:n]); err != nil {
		return 0, err
	}
	t.head.size = t.size
	l.buf = t.encode(l.buf, batchEntries, entries[:n], digests, commit, 0)
	t.head.durableEnd = t.end + int64(len(l.buf))
	if err := l.commitFile(t, l.next.path, l.padToPage(pageBytes)); err != nil {
		return 0, err
	}
	l.next, l.bulk = nil, old.isBulk()
	t.advance(l.buf, batchEntries, entries[:n])
	t.marked = true
	l.adopt(t)
	l.clearMaxLostIndexIfPassed()
	l.notifySynced(began, entries[:n])
	if l.o.Listener.Rolled != nil {
		l.o.Listener.Rolled(h.first)
	}
	return n, nil
}

// nextHeader returns the header of the segment after t.
func (t *tail) nextHeader(l *Log) header {
	return header{
		version: Version, shard: t.head.shard, first: t.last + 1, salt: l.o.Salt(), segmentBytes: t.head.segmentBytes,
		maxBatch: uint32(l.o.MaxBatchEntries), prevFirst: t.head.first, prevEnd: t.end, prevTerm: t.term, logFirst: l.logFirst,
		maxLostIndex: l.maxLostIndex,
	}
}

// commitFile writes the header and batches to the temporary file from, syncs it, and durably renames it to the
// segment's name.
func (l *Log) commitFile(t *tail, from string, batches []byte) error {
	f := t.file.f
	if _, err := f.WriteAt(t.head.encode(), 0); err != nil {
		return l.poison("write "+from, err)
	}
	if len(batches) > 0 {
		if _, err := f.WriteAt(batches, pageBytes); err != nil {
			return l.poison("write "+from, err)
		}
	}
	if err := f.SyncData(); err != nil {
		return l.poison("sync "+from, err)
	}
	if err := l.o.FS.Rename(from, t.file.path); err != nil {
		return l.poison("rename a file to "+t.file.path, err)
	}
	if err := l.o.FS.SyncDir(l.o.Dir); err != nil {
		return l.poison("sync the directory", err)
	}
	return nil
}

// adopt makes t the active segment and moves the current one to the full segments.
func (l *Log) adopt(t *tail) {
	l.publishing.Lock()
	defer l.publishing.Unlock()
	s := l.state.Load()
	// Limit the capacity so that append copies: readers of older states share the slice.
	next := *s
	next.full = append(s.full[:len(s.full):len(s.full)], s.active)
	next.active, next.bytes = t.view(), s.bytes+s.active.end
	l.tail = t
	l.state.Store(&next)
}

// Mark writes a durable mark, which proves that all earlier batches were written completely. It does nothing if the log
// already ends with a mark that has this commit index.
func (l *Log) Mark(commit uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.mark(commit)
}

// mark implements Mark. The caller must hold l.writing.
func (l *Log) mark(commit uint64) error {
	if l.tail.marked && commit <= l.tail.commit {
		return nil
	}
	return l.write(batchMark, nil, nil, commit, 0)
}
