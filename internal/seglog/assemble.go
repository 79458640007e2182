package seglog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Assembly describes the log that Assemble builds.
type Assembly struct {
	// Segments lists the first indexes of the log's sealed segments, which must be contiguous. From is the directory
	// that holds the files the log does not have yet. A file in From replaces one of the same name in the log.
	Segments []uint64
	From     string
	// Index and Term identify the last entry of the newest segment or, without segments, the entry after which the log
	// continues.
	Index, Term uint64
	// MaxLostIndex is preserved if it is above Index; see Recovery.
	MaxLostIndex uint64
	// Idle means that no appends are expected soon, so the new empty segment is not preallocated.
	Idle bool
}

// Assemble replaces a log with the given sealed segments followed by an empty one. The log must not be open. A crash
// leaves an intermediate state that only another call with the same arguments can complete. The caller must therefore
// durably record its intent before the call, and remove that record only afterwards.
func Assemble(o Options, a Assembly) error {
	if err := o.normalize(); err != nil {
		return err
	}
	l := &Log{o: o, logFirst: 1}
	if err := prepareDir(&l.o); err != nil {
		return err
	}
	if err := moveIn(&l.o, a); err != nil {
		return err
	}
	if err := removeExcept(&l.o, a.Segments); err != nil {
		return err
	}
	h, err := emptyTailHeader(&l.o, a)
	if err != nil {
		return err
	}
	size := fullBytes(h.segmentBytes)
	if a.Idle {
		size = 2 * pageBytes
	}
	if err := l.begin(h, size); err != nil {
		if l.next != nil {
			l.next.discard(l.o.FS)
		}
		return err
	}
	return l.tail.file.release()
}

// moveIn moves the segment files from a.From into the log's directory.
func moveIn(o *Options, a Assembly) error {
	if len(a.Segments) == 0 {
		return nil
	}
	for _, first := range a.Segments {
		name := segmentName(first)
		err := o.FS.Rename(filepath.Join(a.From, name), filepath.Join(o.Dir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return errs.New(errs.Unavailable, "seglog: move %s into %s: %w", name, o.Dir, err)
		}
	}
	return syncDirs(o, o.Dir, a.From)
}

// syncDirs makes the creation, renaming and removal of files in the directories durable.
func syncDirs(o *Options, dirs ...string) error {
	for _, dir := range dirs {
		if err := o.FS.SyncDir(dir); err != nil {
			return errs.New(errs.Unavailable, "seglog: sync directory %s: %w", dir, err)
		}
	}
	return nil
}

// removeExcept removes all segments except the given ones.
func removeExcept(o *Options, firsts []uint64) error {
	names, err := listSegments(o)
	if err != nil {
		return err
	}
	for _, name := range names {
		if first, _ := parseName(name); slices.Contains(firsts, first) {
			continue
		}
		if err := o.FS.Remove(filepath.Join(o.Dir, name)); err != nil {
			return errs.New(errs.Unavailable, "seglog: remove %s from %s: %w", name, o.Dir, err)
		}
	}
	return syncDirs(o, o.Dir)
}

// emptyTailHeader checks that the assembled segments are contiguous and returns the header of the empty segment after
// them.
func emptyTailHeader(o *Options, a Assembly) (header, error) {
	h := header{
		version: Version, shard: o.Shard, first: a.Index + 1, segmentBytes: o.SegmentBytes, prevTerm: a.Term, logFirst: a.Index + 1,
	}
	if a.MaxLostIndex > a.Index {
		h.maxLostIndex = a.MaxLostIndex
	}
	for i, first := range a.Segments {
		f, s, err := openSealed(o, segmentName(first))
		if err != nil {
			return h, err
		}
		_ = f.file.release()
		if i == 0 {
			h.logFirst = first
		} else if first != h.first {
			return h, errs.New(errs.Invalid, "seglog: cannot assemble a log from segment files: entries %d to %d are missing", h.first, first-1)
		}
		h.first, h.prevFirst, h.prevEnd, h.prevTerm, h.segmentBytes = s.last+1, first, s.end, s.lastTerm(), s.head.segmentBytes
	}
	if h.first != a.Index+1 || h.prevTerm != a.Term {
		return h, errs.New(errs.Invalid, "seglog: cannot assemble a log from segment files: they end at entry %d of term %d, expected entry %d of term %d",
			h.first-1, h.prevTerm, a.Index, a.Term)
	}
	return h, nil
}
