package seglog

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Truncation describes a corrupt last batch that Open truncated.
type Truncation struct {
	File          string
	Offset, Bytes int64
	HighestIndex  uint64 // the highest index that the batch may have held
	Reason        string
}

// Recovery is the result of the crash recovery in Open.
type Recovery struct {
	Truncation *Truncation // nil unless this Open truncated a batch
	// MaxLostIndex is the highest index that a batch truncated by this or an earlier Open may have held, or 0 if that
	// is not above Last(). It is stored in the log until the log grows past it, and increases with every further
	// truncation.
	MaxLostIndex uint64
	// AtTruncation is set if nothing has been written since this or an earlier Open truncated a batch.
	AtTruncation bool
	Commit       uint64 // the highest commit index found, clamped to Last()
}

// Open opens a log, or creates one with first index 1 if the directory has none. It returns errs.Corrupt with the file
// and offset for corruption, errs.Unsupported for a newer format, and errs.Unavailable or errs.NoSpace if the directory
// cannot be read or written. Everything in the returned log is durable, including data that a killed process or a
// failed fsync left only in the page cache.
func Open(o Options) (*Log, Recovery, error) {
	if err := o.normalize(); err != nil {
		return nil, Recovery{}, err
	}
	o.frames = new(frameCache)
	l := &Log{o: o, logFirst: 1}
	l.segmentSet = segmentSet{dir: o.Dir, files: fileCache{fs: o.FS, frames: o.frames, limit: cmp.Or(o.OpenFiles, defaultOpen)}}
	if err := prepareDir(&l.o); err != nil {
		return nil, Recovery{}, err
	}
	dir, err := readSegmentDir(&o, &l.files)
	if err != nil {
		return nil, Recovery{}, err
	}
	if len(dir.files) == 0 {
		return l.create()
	}
	rec, err := l.load(dir)
	if err != nil {
		dir.close()
		return nil, Recovery{}, err
	}
	return l, rec, nil
}

// prepareDir creates the directory and removes temporary files left by a crash.
func prepareDir(o *Options) error {
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return errs.New(errs.Unavailable, "seglog: create directory %s: %w", o.Dir, err)
	}
	for _, name := range []string{spareName, rewriteName} {
		if err := o.FS.Remove(filepath.Join(o.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return errs.New(errs.Unavailable, "seglog: remove temporary file: %w", err)
		}
	}
	return nil
}

// create creates and preallocates the first segment.
func (l *Log) create() (*Log, Recovery, error) {
	if err := syncParents(&l.o); err != nil {
		return nil, Recovery{}, err
	}
	h := header{version: Version, shard: l.o.Shard, first: 1, segmentBytes: l.o.SegmentBytes, logFirst: 1}
	if err := l.begin(h, fullBytes(h.segmentBytes)); err != nil {
		if l.next != nil {
			l.next.discard(l.o.FS)
		}
		return nil, Recovery{}, err
	}
	return l, Recovery{}, nil
}

// syncParents syncs the ancestors of the log's directory, which may also have just been created.
func syncParents(o *Options) error {
	for at := filepath.Clean(o.Dir); ; {
		above := filepath.Dir(at)
		if above == at {
			return nil
		}
		err := o.FS.SyncDir(above)
		if errors.Is(err, fs.ErrPermission) {
			return nil // we cannot have created anything in a directory that we may not read
		}
		if err != nil {
			return errs.New(errs.Unavailable, "seglog: sync directory %s: %w", above, err)
		}
		at = above
	}
}

// begin creates an empty segment with header h as the log's only segment.
func (l *Log) begin(h header, size int64) error {
	if err := l.ensureSpare(size); err != nil {
		return err
	}
	h.salt, h.maxBatch = l.o.Salt(), uint32(l.o.MaxBatchEntries)
	h.size, h.durableEnd = l.next.size, pageBytes
	t := newTail(newFile(l.next.f, filepath.Join(l.o.Dir, segmentName(h.first))), segmentName(h.first), h)
	if err := l.commitFile(t, l.next.path, nil); err != nil {
		return err
	}
	l.next = nil
	l.tail = t
	l.state.Store(newState(nil, t.view()))
	return nil
}

// load builds the log from the existing segment files.
func (l *Log) load(dir *segmentDir) (Recovery, error) {
	last := dir.files[len(dir.files)-1]
	if last.sealed {
		return Recovery{}, corrupt(last.file.path, 0, "segment is sealed, but the next segment is missing")
	}
	sc, err := l.scanLast(last)
	if err == nil {
		err = l.makeDurable(dir, sc)
	}
	if err == nil && !sc.lastBatchIntact() {
		sc, err = l.scanLast(last) // the kernel dropped an unsynced page in the meantime; this scan reads durable data
	}
	if err != nil {
		return Recovery{}, err
	}
	l.logFirst, l.maxLostIndex = max(l.logFirst, sc.logFirst), sc.maxLostIndex
	full, err := l.loadFull(dir)
	if err != nil {
		return Recovery{}, err
	}
	l.tail = sc.tail
	l.recordCompacted(full...)
	l.state.Store(newState(full, sc.tail.view()))
	rec := Recovery{Commit: commitOf(full, sc.tail)}
	if sc.stop != nil && sc.stop.definite {
		rec.Truncation, err = l.salvage(sc)
	} else {
		rec.Truncation, err = l.recover(sc)
	}
	if err != nil {
		return Recovery{}, err
	}
	// This guess affects only performance. Before recovery, it would let fillAhead clear a batch that has no marker yet.
	l.tail.unwritten = l.tail.isBulk()
	l.clearMaxLostIndexIfPassed()
	rec.MaxLostIndex, rec.AtTruncation = l.maxLostIndex, rec.Truncation != nil || sc.newest.kind == batchTruncation
	rec.Commit = min(rec.Commit, l.tail.last)
	l.tail.commit = max(l.tail.commit, rec.Commit)
	return rec, nil
}

// scanLast scans the last segment. Without Salvage, it rejects corruption that cannot be a torn write.
func (l *Log) scanLast(last *segmentFile) (*scan, error) {
	sc := newScan(last.file, last.name, last.head, new(readBuffer))
	if err := sc.run(); err != nil {
		return nil, err
	}
	if sc.stop != nil && sc.stop.definite && !l.o.Salvage {
		return nil, sc.stop.err(last.file)
	}
	return sc, nil
}

// loadFull removes trimmed segments and loads all others except the last.
func (l *Log) loadFull(dir *segmentDir) ([]*segment, error) {
	kept := max(l.logFirst, l.o.StartSegment)
	if err := dir.dropBelow(kept); err != nil {
		return nil, err
	}
	if err := dir.checkChain(kept); err != nil {
		return nil, err
	}
	var full []*segment
	w := new(readBuffer)
	for i, f := range dir.files[:len(dir.files)-1] {
		s, err := f.open(&dir.files[i+1].head, w)
		if err != nil {
			return nil, err
		}
		full = append(full, s)
	}
	return full, nil
}

// commitOf returns the highest commit index in the batch headers. Sealed segments count as committed.
func commitOf(full []*segment, t *tail) uint64 {
	commit := t.commit
	for _, s := range full {
		if s.foot != nil {
			commit = max(commit, s.last)
		}
		commit = max(commit, s.commit)
	}
	return commit
}

// recover truncates a torn last batch, if there is one. It overwrites the batch header with a truncation marker first,
// so that the truncation is known for as long as any of the batch remains.
func (l *Log) recover(sc *scan) (*Truncation, error) {
	if sc.stop == nil {
		return nil, nil
	}
	cut := sc.truncation()
	if err := l.writeTruncationMarker(cut.HighestIndex); err != nil {
		return nil, err
	}
	if err := l.zeroTail(l.tail, sc.dataEnd); err != nil {
		return nil, err
	}
	if l.o.Listener.TailTruncated != nil {
		l.o.Listener.TailTruncated(*cut)
	}
	return cut, nil
}

// truncation describes the loss from truncating the batch after the last valid one.
func (s *scan) truncation() *Truncation {
	t := s.tail
	c := &Truncation{File: t.file.path, Offset: t.end, Bytes: s.dataEnd - t.end, Reason: s.stop.reason}
	if s.torn.kind != 0 {
		c.HighestIndex = t.last + uint64(s.torn.count)
	} else {
		c.HighestIndex = t.last + uint64(t.head.maxBatch)
	}
	return c
}

// writeTruncationMarker writes a truncation marker in place of the truncated batch, so that the lost index survives a
// crash before the caller has acted on it.
func (l *Log) writeTruncationMarker(highest uint64) error {
	l.raiseMaxLostIndex(highest)
	return l.write(batchTruncation, nil, nil, 0, l.maxLostIndex)
}

// raiseMaxLostIndex raises the lost index after a truncation. The lost index increases with every truncation, however
// small, so that a caller that crashed before acting on one can tell that it happened.
func (l *Log) raiseMaxLostIndex(highest uint64) {
	if l.maxLostIndex > 0 {
		highest = max(highest, l.maxLostIndex+1)
	}
	l.maxLostIndex = highest
}
