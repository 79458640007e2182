package index

import (
	"cmp"
	"errors"
	"io/fs"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// pebbleFormat is the pinned Pebble format version. It only increases, and the index is rebuilt rather than migrated.
const pebbleFormat = pebble.FormatTableFormatV6

// discardFileName is the name of a marker file that makes the next Open discard a corrupt index.
const discardFileName = "DISCARD"

const (
	tableBlockBytes = 8 << 10
	maxOpenTables   = 512
	memTableBytes   = 256 << 10 // minimal, because all data arrives by ingestion
)

// Open opens the index or creates an empty one. Corruption is not an error: Open empties the directory and notifies the
// listener, because the index can be rebuilt from the log. It fails only if the directory is unusable, for example with
// errs.Unavailable if another process has it open.
func Open(o Options) (*Index, error) {
	ix := &Index{store: store{o: o, fs: o.FS, cursors: make(chan *cursor, idleCursors)}, width: mergeWidth, mergeRequested: make(chan struct{}, 1)}
	ix.sealedCaches = sealedCaches{store: &ix.store, views: &ix.viewHolder}
	if ix.fs == nil {
		ix.fs = vfs.Default
	}
	if ix.o.IDWindow == 0 {
		ix.o.IDWindow = defaultIDWindow
	}
	ix.o.TermBytes = cmp.Or(o.TermBytes, termBytes)
	err := ix.open()
	if err != nil && isDiscardable(err) && !o.ReadOnly {
		err = ix.recreate(err)
	}
	if err != nil {
		return nil, errOpenFailed(o.Dir, err)
	}
	return ix, nil
}

// open opens the directory, loads the summaries of its tables, and starts loading the caches in the background.
func (ix *Index) open() error {
	if _, err := ix.fs.Stat(ix.fs.PathJoin(ix.o.Dir, discardFileName)); err == nil {
		return errDiscard
	}
	if err := ix.openDB(); err != nil {
		return err
	}
	ix.heads, ix.ids = newHeadCache(ix.o.HeadsCacheBytes), newIDWindow(ix.o.IDWindow)
	sealed, err := ix.findSegments()
	if err != nil {
		_ = ix.closeDB()
		return err
	}
	ix.heads.partial.Store(len(sealed) > 0)
	v := newView(sealed, nil)
	for _, kind := range mergedKinds {
		merged, err := ix.findMerged(kind, sealed)
		if err != nil {
			_ = v.closeMerged()
			_ = ix.closeDB()
			return err
		}
		v = v.withChain(kind, merged)
	}
	if ix.view.Store(v); len(v.tags.merged) > 0 {
		ix.RequestTagTables()
	}
	if len(v.postings.merged) > 0 {
		ix.request(&ix.wantsPostings)
	}
	ix.warmUp(sealed)
	return nil
}

// findSegments loads the summary of every ingested segment.
func (st *store) findSegments() ([]*segment, error) {
	it, err := st.db.newIterator()
	if err != nil {
		return nil, err
	}
	defer it.Close()
	var sealed []*segment
	saved := st.savedSummaries()
	err = st.ingestedTables(func(id tableID, number uint64) error {
		s := saved[id]
		if s == nil || s.Segment != number {
			s = &segment{}
			if !it.SeekGE(appendKey(nil, number, kindSummary)) {
				return errors.Join(it.Error(), errMalformed)
			}
			v, err := it.ValueAndErr()
			if err != nil {
				return err
			}
			if err := s.decode(number, v); err != nil {
				return err
			}
			st.version.Add(1) // make saveSummaries rewrite the file
		}
		sealed = append(sealed, s)
		return nil
	})
	if len(sealed) == 0 && err == nil && !st.o.ReadOnly {
		err = st.dropSummaries()
	}
	return sealed, err
}

// recreate empties the directory and opens a new index.
func (ix *Index) recreate(reason error) error {
	if l := ix.o.Listener; l != nil && l.Discarded != nil {
		l.Discarded(ix.o.Dir, reason)
	}
	if err := ix.fs.RemoveAll(ix.o.Dir); err != nil {
		return err
	}
	return ix.open()
}

var (
	errDiscard = errors.New("index was marked as corrupt")
	errInUse   = errors.New("cannot acquire lock")
)

// isDiscardable reports whether err indicates corruption, as opposed to a problem that emptying the directory would not
// fix.
func isDiscardable(err error) bool {
	for _, other := range []error{errInUse, fs.ErrPermission, syscall.ENOSPC, syscall.EIO, syscall.EMFILE, syscall.EROFS} {
		if errors.Is(err, other) {
			return false
		}
	}
	return true
}

// Remove removes the directory of an index that is not open. fs has the same meaning as Options.FS.
func Remove(fs vfs.FS, dir string) error {
	if fs == nil {
		fs = vfs.Default
	}
	return fs.RemoveAll(dir)
}

// errOpenFailed adds an error code and a remedy to a failure of Open.
func errOpenFailed(dir string, err error) error {
	switch {
	case errors.Is(err, errInUse):
		return errs.New(errs.Unavailable, "index directory %s is in use; stop the other process: %w", dir, err)
	case errors.Is(err, syscall.ENOSPC):
		return errs.New(errs.NoSpace, "cannot open index directory %s; free space on its disk: %w", dir, err)
	}
	return errs.New(errs.Internal, "cannot open index directory %s: %w", dir, err)
}

// Reset deletes all data, in memory and on disk, and starts an empty index.
func (ix *Index) Reset() error {
	if err := ix.Close(); err != nil {
		return err
	}
	if err := ix.fs.RemoveAll(ix.o.Dir); err != nil {
		return err
	}
	ix.current = nil
	ix.generation.Add(1)
	return ix.open()
}

// Close closes the index. No other call may be in progress.
func (ix *Index) Close() error {
	ix.warm.close()
	ix.saveSummaries(1)
	return errors.Join(ix.view.Load().closeMerged(), ix.closeDB())
}

// closeMerged closes the files of the merged tables.
func (v *view) closeMerged() (err error) {
	for _, m := range v.allMerged() {
		err = errors.Join(err, m.file.Close())
	}
	return err
}
