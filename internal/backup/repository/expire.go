package repository

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	day = 24 * time.Hour
	// deleteDelay is how long an object stays after the catalog stopped naming it, so that a running restore finishes.
	deleteDelay = day
	// maxFailedDeletions ends the deletions of one expiry early if the store refuses them.
	maxFailedDeletions = 100
)

// Policy specifies what a backup retains.
type Policy struct {
	// Window is how far back any time can be restored.
	Window time.Duration
	// Monthly is the number of months for each of which one point is retained.
	Monthly int
}

// Lifetime returns how long a running backup can hold data after the log's files have been rewritten without it and
// uploaded. Restore points and other timelines hold it for as long as they exist.
func (p Policy) Lifetime() time.Duration {
	// Dropping and deleting each wait for an hourly expiry. An abandoned upload waits for the daily verification, but
	// its delay counts from the upload.
	return max(p.Window, unnamedAge) + deleteDelay + 3*time.Hour
}

// Expiry is the result of Repository.Expire. It takes effect when a checkpoint includes it. Commit ignores it if it is
// older than MaxUploadAge or if another expiry has been committed since.
type Expiry struct {
	// Time is when the expiry started, and Previous is the Catalog.Expired on which it is based.
	Time     time.Time `json:"time"`
	Previous time.Time `json:"previous,omitzero"`
	// Since is the new start of the window.
	Since time.Time `json:"since,omitzero"`
	// Chunks replace dropped chunks that were merged or trimmed.
	Chunks []Chunk `json:"chunks,omitempty"`
	// Dropped lists the objects that the catalog stops naming, and Deleted the keys of earlier ones that are now gone.
	Dropped []Garbage `json:"dropped,omitempty"`
	Deleted []string  `json:"deleted,omitempty"`
	// Monthly is the name of the monthly point to create, and DeletePoints lists those that have expired.
	Monthly      string   `json:"monthly,omitempty"`
	DeletePoints []string `json:"delete_points,omitempty"`

	// FailedDeletions counts the objects that the store failed to delete, and DeleteError is the first such error.
	// The next expiry tries again.
	FailedDeletions int   `json:"-"`
	DeleteError     error `json:"-"`
}

// Expire selects the objects that the policy no longer needs, merges small chunks, and deletes what was dropped more
// than a day ago. It may use any recent catalog and overlap Commit, but not another Expire or Verify.
//
// The window is counted back from the newest restorable time, the newest checkpoint's time, or the store's timestamp of
// that checkpoint, whichever is earliest. Neither a stalled backup nor one wrong clock therefore expires anything.
func (r *Repository) Expire(ctx context.Context, c *Catalog, policy Policy) (*Expiry, error) {
	if c.Broken != nil {
		return nil, c.Broken
	}
	e := &Expiry{Time: r.now(), Previous: c.Expired, Since: c.Since}
	checkpoints, err := r.listSequence(ctx, checkpointPrefix(c.Timeline.ID), 0)
	if err != nil {
		return nil, err
	}
	newest := slices.IndexFunc(checkpoints, func(o objects.Info) bool { return sequenceOf(o.Key) == c.Sequence })
	if newest < 0 {
		return nil, errs.New(errs.Unavailable, "checkpoint %d of timeline %s is not in the store", c.Sequence, c.Timeline.ID)
	}
	storeNow := checkpoints[newest].Modified
	if ranges := c.Ranges(); len(ranges) > 0 {
		end := earliest(ranges[len(ranges)-1].To, earliest(c.Time, storeNow))
		e.planMonthly(c, policy.Monthly, end)
		needs := c.neededObjects(end.Add(-policy.Window), e.DeletePoints)
		if err := r.dropUnneeded(ctx, c, needs, e, storeNow); err != nil {
			return nil, err
		}
		e.Since = needs.since
	}
	r.deleteGarbage(ctx, c, e, storeNow.Add(-deleteDelay))
	if err := r.deleteHistory(ctx, c, e, checkpoints, storeNow.Add(-deleteDelay)); err != nil {
		return nil, err
	}
	return e, ctx.Err()
}

// planMonthly requests the point for the month of now if it is missing, and expires the oldest monthly points.
func (e *Expiry) planMonthly(c *Catalog, months int, now time.Time) {
	var names []string
	for _, p := range c.Points {
		if p.Monthly {
			names = append(names, p.Name)
		}
	}
	// A new point counts from the next expiry on, once it is known to exist.
	e.DeletePoints = names[:max(len(names)-max(months, 0), 0)]
	if name := monthlyPrefix + now.UTC().Format("2006-01"); months > 0 && (len(names) == 0 || name > names[len(names)-1]) {
		e.Monthly = name
	}
}

// dropUnneeded adds the objects that no plan needs to e, and replaces the chunks that are small or partly needed.
func (r *Repository) dropUnneeded(ctx context.Context, c *Catalog, needs *neededObjects, e *Expiry, storeNow time.Time) error {
	for _, chain := range c.Chains {
		for _, group := range needs.rewrites(chain) {
			merged, err := r.mergeChunks(ctx, c.Timeline.ID, group)
			if errs.CodeOf(err) == errs.Corrupt || errs.CodeOf(err) == errs.NoSpace {
				continue // verification reports the damage, and deletions must go on to free space
			}
			if err != nil {
				return err
			}
			e.Chunks = append(e.Chunks, merged)
			for _, chunk := range group.chunks {
				delete(needs.from, chunk.Key)
			}
		}
	}
	for o := range c.objects() {
		if _, needed := needs.from[o.Key]; !needed {
			e.Dropped = append(e.Dropped, Garbage{Key: o.Key, Parts: len(o.Parts), Since: storeNow})
		}
	}
	return nil
}

// delete deletes an object and reports whether it succeeded.
func (r *Repository) delete(ctx context.Context, e *Expiry, key string) bool {
	if e.FailedDeletions >= maxFailedDeletions {
		return false
	}
	err := r.store.Delete(ctx, key)
	if err != nil {
		if e.FailedDeletions++; e.DeleteError == nil {
			e.DeleteError = err
		}
	}
	return err == nil
}

// deleteGarbage deletes the objects that have not been named since the cutoff.
func (r *Repository) deleteGarbage(ctx context.Context, c *Catalog, e *Expiry, cutoff time.Time) {
	for _, g := range c.garbage {
		// Older releases have listed foreign files as garbage. Those only leave the list.
		deleted, own := !g.Since.After(cutoff), isUpload(c.Timeline.ID, g.Key) || objects.IsTemporary(g.Key)
		for i := 0; i < g.Parts && deleted && own; i++ {
			deleted = r.delete(ctx, e, partKey(g.Key, i))
		}
		if deleted {
			e.Deleted = append(e.Deleted, g.Key)
		}
	}
}

// deleteHistory deletes the checkpoints, catalogs and inventories that precede the last catalog before the cutoff. Load
// can fall back to that catalog and to any later one.
func (r *Repository) deleteHistory(ctx context.Context, c *Catalog, e *Expiry, checkpoints []objects.Info, cutoff time.Time) error {
	id := c.Timeline.ID
	catalogs, err := r.listSequence(ctx, catalogPrefix(id), 0)
	if err != nil {
		return err
	}
	n := 0
	for n < len(catalogs) && !catalogs[n].Modified.After(cutoff) && sequenceOf(catalogs[n].Key) <= c.saved.sequence {
		n++
	}
	if n == 0 {
		return nil
	}
	base, err := r.readCatalogDocument(ctx, id, catalogs[n-1].Key)
	if errs.CodeOf(err) == errs.Corrupt {
		return nil // the next catalog becomes the base in an hour
	}
	if err != nil {
		return err
	}
	inventories, err := r.listTimeline(ctx, id, inventoryPrefix(id))
	if err != nil {
		return err
	}
	// Each list is deleted in order and without holes, which checkNewest relies on.
	deleteBefore := func(listed []objects.Info, sequence uint64) bool {
		for _, o := range listed {
			if sequenceOf(o.Key) < sequence && !r.delete(ctx, e, o.Key) {
				return false
			}
		}
		return true
	}
	if deleteBefore(catalogs, base.Sequence) {
		deleteBefore(checkpoints, base.Sequence)
		deleteBefore(inventories, sequenceOf(base.Inventory[0].Key))
	}
	return nil
}

func (c *Catalog) applyExpiry(e *Expiry) error {
	c.Expired, c.Since = e.Time, e.Since
	c.deletePoints(e.DeletePoints)
	deleted, dropped := map[string]bool{}, map[string]bool{}
	for _, key := range e.Deleted {
		deleted[key] = true
	}
	for _, g := range e.Dropped {
		dropped[g.Key] = true
	}
	c.garbage = append(deleteFrom(c, c.garbage, func(g Garbage) bool { return deleted[g.Key] }), e.Dropped...)
	c.Metas = deleteFrom(c, c.Metas, func(m Meta) bool { return dropped[m.Key] })
	c.Cursors = deleteFrom(c, c.Cursors, func(m Meta) bool { return dropped[m.Key] })
	for _, chain := range c.Chains {
		chain.Chunks = deleteFrom(c, chain.Chunks, func(k Chunk) bool { return dropped[k.Key] })
		chain.Segments = deleteFrom(c, chain.Segments, func(s Segment) bool { return dropped[s.Key] })
		// The last mark before the window still applies at its start.
		for len(chain.Marks) > 1 && !chain.Marks[1].Time.After(c.Since) {
			chain.Marks = chain.Marks[1:]
			c.inventoryChanged()
		}
	}
	return c.addLogObjects(e.Chunks, nil)
}
