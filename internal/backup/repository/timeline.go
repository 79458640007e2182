package repository

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

const (
	timelinePrefix = "timelines/"
	// erasurePrefix holds the erasures of each deleted timeline.
	erasurePrefix = "erasures/"
)

var timelineID = lazy.Regexp(`^[a-z0-9][a-z0-9-]{0,63}$`)

func checkTimelineID(id string) error {
	if !timelineID().MatchString(id) || slices.Contains([]string{timelinePrefix, erasurePrefix, keyPrefix, objects.TempPrefix}, id+"/") {
		return errs.New(errs.Invalid, "invalid timeline ID %q", id).With("field", "timeline")
	}
	return nil
}

// CreateTimeline creates a timeline for a cluster, unless it exists. It returns errs.Conflict if the timeline belongs
// to another cluster, and errs.Gone if it was deleted.
func (r *Repository) CreateTimeline(ctx context.Context, id, cluster string) error {
	existing, err := r.timeline(ctx, id)
	if errs.CodeOf(err) == errs.NotFound {
		if err = r.putTimeline(ctx, Timeline{ID: id, Cluster: cluster, Created: r.now()}, r.create); errs.CodeOf(err) != errs.Conflict {
			return err
		}
		existing, err = r.timeline(ctx, id)
	}
	if err == nil && existing.Cluster != cluster && existing.Cluster != "" {
		return errs.New(errs.Conflict, "timeline %s belongs to cluster %s", id, existing.Cluster)
	}
	return err
}

// putTimeline stores a timeline's object with the given function, unless the timeline was deleted.
func (r *Repository) putTimeline(ctx context.Context, t Timeline, put func(context.Context, string, []byte) error) error {
	if err := r.checkPresent(ctx); err != nil {
		return err
	}
	if _, err := r.store.Get(ctx, erasurePrefix+t.ID); err == nil {
		return errs.New(errs.Gone, "timeline %s was deleted; start a new timeline", t.ID)
	} else if errs.CodeOf(err) != errs.NotFound {
		return err
	}
	stored, _, err := r.encodeDocument(t)
	if err != nil {
		return err
	}
	return put(ctx, timelinePrefix+t.ID, stored)
}

// timeline returns a timeline. If its object is corrupt, only the ID is set.
func (r *Repository) timeline(ctx context.Context, id string) (t Timeline, err error) {
	if err := checkTimelineID(id); err != nil {
		return t, err
	}
	stored, err := r.store.Get(ctx, timelinePrefix+id)
	if errs.CodeOf(err) == errs.NotFound {
		return t, errs.New(errs.NotFound, "the backup repository has no timeline %s", id)
	}
	if err != nil {
		return t, err
	}
	if _, err := r.decodeDocument(timelinePrefix+id, stored, &t); err != nil || t.ID != id {
		return Timeline{ID: id}, nil
	}
	return t, nil
}

// Timelines returns all timelines, oldest first.
func (r *Repository) Timelines(ctx context.Context) (timelines []Timeline, err error) {
	listed, err := r.store.List(ctx, timelinePrefix, "")
	if err != nil {
		return nil, err
	}
	for _, o := range listed {
		t, err := r.timeline(ctx, strings.TrimPrefix(o.Key, timelinePrefix))
		switch errs.CodeOf(err) {
		case "":
			timelines = append(timelines, t)
		case errs.NotFound, errs.Invalid: // deleted concurrently, or not ours
		default:
			return nil, err
		}
	}
	slices.SortStableFunc(timelines, func(a, b Timeline) int { return a.Created.Compare(b.Created) })
	return timelines, nil
}

// DeleteTimeline deletes a timeline's objects, and keeps its erasures. No cluster may be writing to it. If
// DeleteTimeline fails, the timeline is still listed and the call can be repeated.
func (r *Repository) DeleteTimeline(ctx context.Context, id string) error {
	if _, err := r.timeline(ctx, id); err != nil {
		return err
	}
	if err := r.saveErasures(ctx, id); err != nil {
		return err
	}
	listed, err := r.store.List(ctx, id+"/", "")
	if err != nil {
		return err
	}
	for _, o := range listed {
		if err := r.store.Delete(ctx, o.Key); err != nil {
			return err
		}
	}
	return r.store.Delete(ctx, timelinePrefix+id)
}

// saveErasures copies a timeline's erasures out of it, unless an earlier attempt did.
func (r *Repository) saveErasures(ctx context.Context, id string) error {
	if _, err := r.store.Get(ctx, erasurePrefix+id); errs.CodeOf(err) != errs.NotFound {
		return err
	}
	var erasures []Erasure
	// A timeline that cannot be loaded must still be deletable.
	if c, err := r.Load(ctx, id); err == nil {
		erasures = c.Erasures
	} else if errs.CodeOf(err) != errs.Corrupt {
		return err
	}
	stored, _, err := r.encodeDocument(erasures)
	if err != nil {
		return err
	}
	return r.store.Put(ctx, erasurePrefix+id, stored)
}

// Erasures returns the erasures of all timelines, including deleted ones, in the order of their requests. An erasure
// that several timelines know is returned once.
func (r *Repository) Erasures(ctx context.Context) ([]Erasure, error) {
	// A timeline's erasures are saved before it disappears, so listing in this order misses none.
	timelines, err := r.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	deleted, err := r.store.List(ctx, erasurePrefix, "")
	if err != nil {
		return nil, err
	}
	var all []Erasure
	for _, o := range deleted {
		var erasures []Erasure
		if _, err := r.readDocument(ctx, o.Key, &erasures); err != nil {
			return nil, err
		}
		all = append(all, erasures...)
	}
	for _, t := range timelines {
		if slices.ContainsFunc(deleted, func(o objects.Info) bool { return o.Key == erasurePrefix+t.ID }) {
			continue
		}
		c, err := r.Load(ctx, t.ID)
		if err != nil {
			return nil, err
		}
		all = append(all, c.Erasures...)
	}
	slices.SortStableFunc(all, compareErasures)
	return slices.CompactFunc(all, func(a, b Erasure) bool { return compareErasures(a, b) == 0 }), nil
}
