package repository

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// MaxUploadAge is the age of the oldest upload that a checkpoint may name. Older ones may be deleted as unnamed.
	MaxUploadAge = time.Hour
	// catalogInterval is the time between stored catalogs.
	catalogInterval = time.Hour
)

// ErrFenced reports that a catalog is not the timeline's newest, so the writer must load it again.
var ErrFenced = errors.New("another writer has continued the backup")

func errFenced(c *Catalog) error {
	return errs.New(errs.Conflict, "%w after checkpoint %d of timeline %s", ErrFenced, c.Sequence, c.Timeline.ID)
}

// Commit writes the checkpoint that follows c, and returns the resulting catalog. About once an hour it also stores
// that catalog. Of all calls with the same catalog at most one succeeds, and the others return ErrFenced. A checkpoint
// that contradicts the catalog returns ErrDiverged.
//
// After any other error the checkpoint may have been written. The caller can try again with the same catalog, and
// receives ErrFenced if it was. Committing an object, an end or an erasure twice is harmless.
func (r *Repository) Commit(ctx context.Context, c *Catalog, cp Checkpoint) (*Catalog, error) {
	if c.hypothetical {
		return nil, errs.New(errs.Invalid, "cannot continue a backup from a catalog that was modified for a restore")
	}
	d := checkpointDocument{Timeline: c.Timeline.ID, Sequence: c.highest + 1, Time: r.now(), Previous: c.hash, Checkpoint: cp}
	if err := d.prepare(c); err != nil {
		return nil, err
	}
	next := c.clone()
	next.Broken, next.laterMeta = nil, nil
	err := next.applyChanges(&d.Checkpoint, d.Time)
	if err != nil {
		return nil, err
	}
	if d.Points, err = next.newPoints(&d.Checkpoint); err != nil {
		return nil, err
	}
	stored, hash, err := r.encodeDocument(&d)
	if err != nil {
		return nil, err
	}
	if cp.Verification.found(timelinePrefix + d.Timeline) {
		if err := r.putTimeline(ctx, c.Timeline, r.store.Put); err != nil {
			return nil, err
		}
	}
	intact, err := r.checkNewest(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := r.create(ctx, sequenceKey(checkpointPrefix(d.Timeline), d.Sequence), stored); errs.CodeOf(err) == errs.Conflict {
		return nil, errFenced(c)
	} else if err != nil {
		return nil, err
	}
	next.finishCheckpoint(&d, hash)
	if !intact || len(c.saved.skipped) > 0 {
		next.saved.time = time.Time{}
	}
	if due(next.saved.time, next.Time, catalogInterval) {
		// The checkpoint is committed either way. The next call tries again, and no checkpoint is deleted meanwhile.
		_ = r.saveCatalog(ctx, next)
	}
	return next, nil
}

// prepare checks the age of the checkpoint's uploads, drops an outdated expiry, and completes the erasures.
func (d *checkpointDocument) prepare(c *Catalog) error {
	if e := d.Expiry; e != nil && (!e.Previous.Equal(c.Expired) || d.Time.Sub(e.Time) > MaxUploadAge) {
		d.Expiry = nil
	}
	d.Erasures = slices.Clone(d.Erasures)
	for i := range d.Erasures {
		d.Erasures[i].Timeline = d.Timeline
	}
	var uploads []Object
	for _, chunk := range d.Chunks {
		uploads = append(uploads, chunk.Object)
	}
	for _, segment := range d.Segments {
		uploads = append(uploads, segment.Object)
	}
	for _, state := range []*Meta{d.Meta, d.Cursors} {
		if state != nil {
			uploads = append(uploads, state.Object)
		}
	}
	for _, o := range uploads {
		if d.Time.Sub(o.Uploaded) > MaxUploadAge {
			return errs.New(errs.Invalid, "object %s was uploaded at %s, too long ago for a checkpoint; upload it again", o.Key, o.Uploaded.Format(time.RFC3339))
		}
	}
	return nil
}

// checkNewest makes sure that the conditional put of the next checkpoint is a fence, and reports whether the stored
// checkpoints that lead to c are intact as far as it knows. The put alone would succeed for a writer so far behind that
// its successor's checkpoints have expired. Checkpoints expire in order, so the writer's own is then gone too.
func (r *Repository) checkNewest(ctx context.Context, c *Catalog) (intact bool, err error) {
	prefix := checkpointPrefix(c.Timeline.ID)
	if c.Sequence > 0 && c.Broken == nil {
		hash, err := r.readDocument(ctx, sequenceKey(prefix, c.Sequence), &struct{}{})
		switch {
		case err == nil && hash != c.hash:
			return false, errFenced(c)
		case errs.CodeOf(err) != errs.Corrupt:
			return true, err
		}
	}
	if err := r.CheckPresent(ctx); err != nil {
		return false, err
	}
	if _, err := r.timeline(ctx, c.Timeline.ID); err != nil {
		return false, err
	}
	later, err := r.listSequence(ctx, prefix, c.highest)
	if err == nil && len(later) > 0 {
		err = errFenced(c)
	}
	return false, err
}
