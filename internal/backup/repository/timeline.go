package repository

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

const (
	timelinePrefix = "timelines/"
	// erasurePrefix holds the erasures of each deleted timeline, and deletedPrefix its deletedDocument.
	erasurePrefix = "erasures/"
	deletedPrefix = "deleted-timelines/"
)

var timelineID = lazy.Regexp(`^[a-z0-9][a-z0-9-]{0,63}$`)

func checkTimelineID(id string) error {
	if !timelineID().MatchString(id) || slices.Contains([]string{timelinePrefix, erasurePrefix, deletedPrefix, keyPrefix, objects.TempPrefix}, id+"/") {
		return errs.New(errs.Invalid, "invalid timeline ID %q", id).With("field", "timeline")
	}
	return nil
}

// CreateTimeline creates a timeline for a cluster, unless it exists. It returns errs.Conflict if the timeline belongs
// to another cluster, and errs.Gone if it was deleted. It sets t.Created itself.
func (r *Repository) CreateTimeline(ctx context.Context, t Timeline) error {
	id, cluster := t.ID, t.Cluster
	existing, err := r.timeline(ctx, id)
	if errs.CodeOf(err) == errs.NotFound {
		t.Created = r.now()
		if err = r.putTimeline(ctx, t, r.create); errs.CodeOf(err) != errs.Conflict {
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
	if err := r.CheckPresent(ctx); err != nil {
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
		return t, errNoTimeline(id)
	}
	if err != nil {
		return t, err
	}
	if _, err := r.decodeDocument(timelinePrefix+id, stored, &t); err != nil || t.ID != id {
		return Timeline{ID: id}, nil
	}
	return t, nil
}

func errNoTimeline(id string) error {
	return errs.New(errs.NotFound, "the backup repository has no timeline %s", id)
}

// ownTimeline is like timeline, but returns errs.NotFound for a foreign file: one that cannot be decoded, and to which
// no other object belongs.
func (r *Repository) ownTimeline(ctx context.Context, id string) (Timeline, error) {
	t, err := r.timeline(ctx, id)
	if errs.CodeOf(err) == errs.Invalid || errs.CodeOf(err) == errs.NotFound || errs.CodeOf(err) == errs.Unavailable || !t.Created.IsZero() {
		return t, err
	}
	listed, listErr := r.listTimeline(ctx, id, checkpointPrefix(id))
	if listErr == nil && len(listed) == 0 {
		return Timeline{}, errNoTimeline(id)
	}
	return t, cmp.Or(err, listErr)
}

// Timelines returns all timelines, oldest first.
func (r *Repository) Timelines(ctx context.Context) (timelines []Timeline, err error) {
	listed, err := r.store.List(ctx, timelinePrefix, "")
	if err != nil {
		return nil, err
	}
	for _, o := range listed {
		t, err := r.ownTimeline(ctx, strings.TrimPrefix(o.Key, timelinePrefix))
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

// DeleteTimeline deletes a timeline's objects, and keeps its erasures. No cluster may be writing to it; see
// CheckStopped. If DeleteTimeline fails, the timeline is still listed and the call can be repeated.
func (r *Repository) DeleteTimeline(ctx context.Context, id string) error {
	if _, err := r.ownTimeline(ctx, id); err != nil {
		return err
	}
	if err := r.markDeleted(ctx, id); err != nil {
		return err
	}
	if err := r.deleteKeysOf(ctx, id); err != nil {
		return err
	}
	listed, err := r.listTimeline(ctx, id, id+"/")
	if err != nil {
		return err
	}
	for _, o := range slices.Backward(listed) { // ownTimeline may need a checkpoint, and those sort near the start
		if err := r.store.Delete(ctx, o.Key); err != nil {
			return err
		}
	}
	return r.store.Delete(ctx, timelinePrefix+id)
}

// markDeleted copies what restores of other timelines need out of a timeline, unless an earlier attempt did.
func (r *Repository) markDeleted(ctx context.Context, id string) error {
	s := r.summarize(ctx, id)
	if s.Deleted {
		return nil
	}
	if s.Damage != nil && errs.CodeOf(s.Damage) != errs.Corrupt { // a corrupt timeline must still be deletable
		return s.Damage
	}
	d := deletedDocument{Timeline: s.Timeline, Heartbeat: s.heartbeat, Requests: s.Requests}
	d.Created, d.Heartbeat.Time = s.began, s.Active
	if err := r.putDocument(ctx, deletedPrefix+id, d); err != nil {
		return err
	}
	return r.putDocument(ctx, erasurePrefix+id, s.Erasures)
}
