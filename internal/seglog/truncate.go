package seglog

import (
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// rewriteBytes limits the retained entries that a truncation holds in memory at once.
const rewriteBytes = 4 << 20

// Truncate durably removes the entries at and after index from. It does nothing if from is above Last(). A crash leaves
// the old log, the new log, or a log that ends with the segment that contains from or a later one. Truncating committed
// or sealed entries is a bug in the caller and returns errs.Internal.
func (l *Log) Truncate(from uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if from > l.tail.last {
		return nil
	}
	l.sealing.Lock()
	defer l.sealing.Unlock()
	l.preallocating.Lock()
	defer l.preallocating.Unlock()
	s := l.state.Load()
	if from < s.first() || from <= l.tail.commit || s.find(from).foot != nil {
		return errs.New(errs.Internal, "seglog: internal error: cannot truncate entry %d: it is committed or sealed (commit index %d)",
			from, l.tail.commit)
	}
	if err := l.truncate(s, from); err != nil {
		return err
	}
	if l.o.Listener.Truncated != nil {
		l.o.Listener.Truncated(from)
	}
	return nil
}

// truncate implements Truncate. It rewrites the segment that contains from, removes the later ones and publishes the
// result. The caller must hold l.writing, l.sealing and l.preallocating.
func (l *Log) truncate(s *state, from uint64) error {
	seg := s.find(from)
	t, err := l.rewrite(seg, from)
	if err != nil {
		return err
	}
	all := s.all()
	kept := slices.Index(all, seg)
	if err := l.installRewritten(all[kept+1:], t); err != nil {
		_ = t.file.release()
		return err
	}
	l.publishState(newState(all[:kept:kept], t.view()), t.tail)
	for _, removed := range all[kept:] {
		_ = removed.file.release()
	}
	return nil
}

// installRewritten removes the later segments, newest first, and renames the rewritten file into place.
func (l *Log) installRewritten(later []*segment, t *rewritten) error {
	for _, s := range slices.Backward(later) {
		if err := l.remove(s.file.path); err != nil {
			return err
		}
	}
	return l.commitFile(t.tail, t.from, nil)
}

// publishState makes t the active segment and s the state that readers see.
func (l *Log) publishState(s *state, t *tail) {
	l.publishing.Lock()
	defer l.publishing.Unlock()
	l.tail = t
	l.state.Store(s)
}

// remove durably removes one file. Removing files one at a time ensures that a crash never leaves a gap.
func (l *Log) remove(path string) error {
	if err := l.o.FS.Remove(path); err != nil {
		return l.poison("remove "+path, err)
	}
	if err := l.o.FS.SyncDir(l.o.Dir); err != nil {
		return l.poison("sync the directory", err)
	}
	return nil
}

// rewritten is a segment's replacement file before it is renamed into place.
type rewritten struct {
	*tail
	from string
}

// rewrite copies the entries of seg below index from to a new file. The log is unchanged if it fails.
func (l *Log) rewrite(seg *segment, from uint64) (*rewritten, error) {
	t, err := l.openTempFile(seg)
	if err != nil {
		return nil, err
	}
	err = l.copyTo(t.tail, seg.head.first, from)
	if err != nil {
		(&spare{f: t.file.f, path: t.from}).discard(l.o.FS)
		return nil, err
	}
	t.head.size, t.head.durableEnd = t.size, t.end
	t.marked = true
	return t, nil
}

// openTempFile returns the file for a rewrite: the preallocated spare if there is one, or else a new file.
func (l *Log) openTempFile(seg *segment) (*rewritten, error) {
	sp := l.next
	l.next = nil
	if sp == nil {
		var err error
		if sp, err = makeSpare(l.o.FS, filepath.Join(l.o.Dir, rewriteName)); err != nil {
			return nil, err
		}
	}
	h := seg.head
	h.salt, h.maxBatch, h.logFirst, h.maxLostIndex = l.o.Salt(), uint32(l.o.MaxBatchEntries), l.logFirst, l.maxLostIndex
	t := newTail(newFile(sp.f, seg.file.path), seg.name, h)
	t.size, t.unwritten, t.commit = sp.size, sp.unwritten, l.tail.commit
	return &rewritten{tail: t, from: sp.path}, nil
}

// copyTo appends the log's entries in [lo, hi) to a temporary file.
func (l *Log) copyTo(t *tail, lo, hi uint64) error {
	for lo < hi {
		entries, err := l.Entries(lo, hi, rewriteBytes)
		if err != nil {
			return err
		}
		lo += uint64(len(entries))
		for len(entries) > 0 {
			n := min(len(entries), int(t.head.maxBatch))
			if err := l.copyBatch(t, entries[:n]); err != nil {
				return err
			}
			entries = entries[n:]
		}
	}
	if t.seq == 0 {
		return l.copyBatch(t, nil) // the mark carries the commit index
	}
	return t.extend(nil)
}

// copyBatch appends a batch of entries, or a mark if there are none.
func (l *Log) copyBatch(t *tail, entries []Entry) error {
	kind, digests := uint8(batchMark), make([]uint32, len(entries))
	for i := range entries {
		kind = batchEntries
		var err error
		if digests[i], err = entries[i].digest(l.o.Shard); err != nil {
			return err
		}
	}
	if err := t.extend(entries); err != nil {
		return err
	}
	b := t.encode(nil, kind, entries, digests, t.commit, 0)
	if _, err := t.file.f.WriteAt(b, t.end); err != nil {
		return tempFileError(t, err)
	}
	t.advance(b, kind, entries)
	return nil
}

// extend grows a temporary file so that it has room for a batch.
func (t *tail) extend(entries []Entry) error {
	size := t.requiredSize(entries)
	if err := writeZeros(t.file.f, t.size, size); err != nil {
		return tempFileError(t, err)
	}
	t.size = size
	return nil
}

// tempFileError returns the error for a failed write to the temporary file of a truncation or compaction.
func tempFileError(t *tail, err error) error {
	if noSpace(err) {
		return errs.New(errs.NoSpace, "seglog: no space to rewrite %s: %w; free space on the volume", t.file.path, err)
	}
	return errs.New(errs.Unavailable, "seglog: rewrite %s: %w", t.file.path, err)
}
