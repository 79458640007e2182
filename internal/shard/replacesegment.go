package shard

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Replace replaces a corrupt segment with the copy in another directory; see Scrubber.
func (s *Shard) Replace(first uint64, from string) error { return s.maint.replace(first, from) }

// replace implements Shard.Replace. It takes the locks that exclude concurrent changes to the index tables.
func (k *maintainer) replace(first uint64, from string) error {
	if done, err := k.replaceSameGeneration(first, from); done || err != nil {
		return err
	}
	k.compactMu.Lock()
	defer k.compactMu.Unlock()
	if err := k.s.acquire(); err != nil {
		return err
	}
	c := k.newCompactor()
	k.s.release()         // the swap waits for all readers
	defer wake(k.merging) // after the reset
	defer k.erasureCheck.reset()
	return c.replace(first, from)
}

// replaceSameGeneration replaces a segment with a copy of the same generation. The index table stays valid, so it need
// not wait for a compaction.
func (k *maintainer) replaceSameGeneration(first uint64, from string) (bool, error) {
	k.tablesMu.Lock()
	defer k.tablesMu.Unlock()
	if err := k.s.acquire(); err != nil {
		return false, err
	}
	defer k.s.release()
	other, err := seglog.Describe(seglog.Options{FS: k.s.o.FS, Dir: from, Shard: uint64(k.s.o.Number)}, first)
	if err != nil || !hasGeneration(k.s.disk.Log, other) {
		return false, err
	}
	return true, k.s.disk.Log.Replace(first, from)
}

// replace replaces a corrupt segment with a verified copy from another directory. Both cover the same entries, but may
// have been compacted to different generations. In that case the index table is replaced too, and removed events that
// reappear are hidden until the next local compaction.
func (c *compactor) replace(first uint64, from string) error {
	o := seglog.Options{FS: c.fs, Dir: from, Shard: c.shard}
	other, err := seglog.Describe(o, first)
	if err != nil {
		return err
	}
	if hasGeneration(c.log, other) {
		return c.log.Replace(first, from)
	}
	if first > c.ix.Newest() { // sealSegment still owns the table file
		return errs.New(errs.Unavailable, "cannot replace segment %s until it has been indexed; the repair is retried automatically", other.Name)
	}
	w := c.newTableBuilder(first)
	var own *event.Removal // the newest removal record in the segment itself
	if _, err = seglog.VisitSealed(o, first, other.Name, func(e seglog.Entry) error {
		if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
			return nil
		}
		err := w.add(e)
		if w.decoder.Removal != nil {
			own = w.decoder.Removal
		}
		return err
	}); err != nil {
		return err
	}
	if err := c.hide(other, own, w.removal); err != nil {
		return err
	}
	if err := w.write(other); err != nil {
		return err
	}
	return c.swap(other, from, w.claims)
}

// hasGeneration reports whether the log has the same segment in the same generation.
func hasGeneration(log *seglog.Log, other seglog.Segment) bool {
	return slices.ContainsFunc(log.Segments(), func(s seglog.Segment) bool { return s.First == other.First && s.Generation == other.Generation })
}

// hide hides the removed events that the replacement file s still contains. own is the newest removal record inside s
// and at is its entry index, or nil and 0. It is passed in because the log's copy of s is unreadable.
func (c *compactor) hide(s seglog.Segment, own *event.Removal, at uint64) error {
	due := c.removed.load().newestFor(s.First)
	if due <= s.Generation {
		return nil
	}
	if due != at {
		var err error
		if own, err = removalAt(c.log, due); err != nil {
			return err
		}
	}
	for i := range own.Lists {
		if own.Lists[i].Segment == s.First {
			c.removed.restoreHidden(due, own.Lists[i])
		}
	}
	return nil
}
