package index

import (
	"errors"
	"io/fs"
	"slices"
)

// Drop immediately hides the segments before first from all readers. front is the offset of the first retained event. A
// stream with no retained events reads as empty from then on. Free releases the disk space.
func (ix *Index) Drop(first, front uint64) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	v := ix.view.Load()
	if first <= v.first {
		return
	}
	sealed := slices.DeleteFunc(slices.Clone(v.sealed), func(s *segment) bool { return s.Segment < first })
	active := slices.DeleteFunc(slices.Clone(v.active), func(t *table) bool { return t.segment < first })
	next := v.withTables(sealed, active)
	next.first, next.firstOffset = first, front
	ix.view.Store(next)
	ix.generation.Add(1)
}

// Free releases the disk space of dropped segments. The caller must ensure that WaitLoaded has returned and that no
// read, merge or ingestion runs concurrently.
func (ix *Index) Free() error {
	v := ix.view.Load()
	if v.first == 0 || ix.corrupt.Load() {
		return nil
	}
	ix.version.Add(1)
	ix.closeCursors()
	if err := ix.guardManifestWrite(func() error { return ix.db.excise(appendKey(nil, 0, 0), appendKey(nil, v.first, 0)) }); err != nil {
		return wrapNoSpace(err)
	}
	return ix.removeUnusedMerged()
}

// HasDroppedTags reports whether a tag table still covers a dropped segment that starts at or before an offset.
func (ix *Index) HasDroppedTags(upTo uint64) bool {
	tags := &ix.view.Load().tags
	return tags.dropped > 0 && tags.merged[0].covers[0].FirstOffset <= upTo
}

// PrepareErasure durably deletes the tag and posting tables that cover a segment or a later one, so that no file keeps
// the tag hashes or sizes of events that are being erased from it. Later merges rebuild them. No merge may run
// concurrently.
func (ix *Index) PrepareErasure(segment uint64) error {
	if !ix.wantsTags.Load() && !ix.wantsPostings.Load() {
		return nil
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	v := ix.view.Load()
	ix.view.Store(v.withChain(tagTables, v.tags.mergedBefore(segment)).withChain(postingTables, v.postings.mergedBefore(segment)))
	return errors.Join(ix.removeUnusedMerged(), syncDir(ix.fs, ix.o.Dir))
}

// removeUnusedMerged deletes the files of the merged tables that are not in the view.
func (ix *Index) removeUnusedMerged() error {
	v := ix.view.Load()
	names, err := ix.fs.List(ix.o.Dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := ix.fs.PathJoin(ix.o.Dir, name)
		used := slices.ContainsFunc(v.allMerged(), func(m *mergedTable) bool { return m.path == path })
		if !isMergedFile(name) || used {
			continue
		}
		if err := ix.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
