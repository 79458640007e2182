package repository

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Summary is what can be read of a timeline, which may be damaged or deleted.
type Summary struct {
	Timeline
	// Catalog is nil if the timeline is deleted or cannot be loaded.
	Catalog *Catalog
	Deleted bool
	// Damage is set if some of the timeline's checkpoints, erasures or states cannot be read.
	Damage error
	// Active is the last time at which the timeline's cluster is known to have run.
	Active   time.Time
	Erasures []Erasure
	Requests
	// Meta is the newest known state of the meta group, or nil.
	Meta *Meta

	// began is Created or, if the timeline's object is damaged, the time of the oldest state.
	began     time.Time
	heartbeat heartbeatDocument
}

// Requests is what a timeline records about erasure requests, other than its erasures.
type Requests struct {
	// Owners lists the owners' requests. HasAllOwners is set if the newest checkpoint has a current OwnerMark.
	Owners       []event.OwnerRequest `json:"owners,omitempty"`
	HasAllOwners bool                 `json:"has_all_owners,omitempty"`
	// KnownUntil is the time after which requests may not have been shipped, or zero if that is unknown.
	KnownUntil time.Time `json:"known_until,omitzero"`
}

// deletedDocument keeps the place of a deleted timeline among the others, and its owners' requests.
type deletedDocument struct {
	Timeline
	Heartbeat heartbeatDocument `json:"heartbeat"`
	Requests
}

// Survey summarizes all timelines, oldest first. It lists the whole store, in order to find those whose object in
// timelines/ is missing.
func (r *Repository) Survey(ctx context.Context) ([]*Summary, error) {
	ids := map[string]bool{}
	err := objects.Walk(ctx, r.store, func(key string) bool {
		if id, _, _ := strings.Cut(key, "/"); strings.HasPrefix(key, checkpointPrefix(id)) && inTimeline(id, key) {
			ids[id] = true
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	return r.survey(ctx, ids)
}

// survey summarizes the listed and the deleted timelines, and those in ids.
func (r *Repository) survey(ctx context.Context, ids map[string]bool) (all []*Summary, err error) {
	// A timeline's erasures are saved before it disappears, so listing in this order misses none.
	for _, prefix := range []string{timelinePrefix, erasurePrefix} {
		listed, err := r.store.List(ctx, prefix, "")
		if err != nil {
			return nil, err
		}
		for _, o := range listed {
			ids[strings.TrimPrefix(o.Key, prefix)] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		if checkTimelineID(id) != nil {
			continue
		}
		if s := r.summarize(ctx, id); errs.CodeOf(s.Damage) != errs.NotFound {
			all = append(all, s)
		}
	}
	slices.SortStableFunc(all, func(a, b *Summary) int { return a.began.Compare(b.began) })
	return all, ctx.Err()
}

// summarize reads as much of a timeline as it can. Damage is errs.NotFound if the ID comes from a foreign file.
func (r *Repository) summarize(ctx context.Context, id string) *Summary {
	s := &Summary{Timeline: Timeline{ID: id}}
	if r.readDeleted(ctx, s); s.Deleted {
		return s
	}
	t, err := r.ownTimeline(ctx, id)
	if err == nil {
		s.Timeline = t
	}
	c, loadErr := r.load(ctx, s.Timeline)
	if errs.CodeOf(err) == errs.NotFound && c != nil && c.highest > 0 {
		err = errDamaged(timelinePrefix+id, "is missing, but its timeline has checkpoints; recover the object or create an empty one")
	}
	if errs.CodeOf(err) == errs.NotFound && loadErr != nil {
		err = loadErr
	}
	if err = cmp.Or(err, loadErr); err == nil {
		s.Catalog, err = c, c.Broken
	}
	var heartbeatErr error
	s.heartbeat, heartbeatErr = r.readHeartbeat(ctx, id)
	s.Damage, s.began, s.Active = cmp.Or(s.Damage, err, heartbeatErr), s.Created, latest(s.Created, s.heartbeat.Time)
	if c == nil {
		return s
	}
	s.Active, s.Erasures, s.Meta = latest(s.Active, latest(c.Time, c.laterTime)), c.Erasures, c.laterMeta
	s.Requests = Requests{Owners: c.Owners, HasAllOwners: c.hasAllOwners(), KnownUntil: c.knownUntil()}
	if len(c.Metas) > 0 {
		s.Meta, s.began = cmp.Or(s.Meta, &c.Metas[len(c.Metas)-1]), cmp.Or(s.began, c.Metas[0].Time)
	}
	return s
}

// readDeleted fills in the summary of a timeline if that has been deleted.
func (r *Repository) readDeleted(ctx context.Context, s *Summary) {
	stored, err := r.store.Get(ctx, erasurePrefix+s.ID)
	if err == nil {
		_, err = r.decodeDocument(erasurePrefix+s.ID, stored, &s.Erasures)
		s.Deleted = err == nil || generatedID().MatchString(s.ID)
	}
	if !s.Deleted {
		if errs.CodeOf(err) == errs.Unavailable || errs.CodeOf(err) != errs.NotFound && generatedID().MatchString(s.ID) {
			s.Damage = err
		}
		return
	}
	var d deletedDocument
	if _, failure := r.readDocument(ctx, deletedPrefix+s.ID, &d); failure == nil && d.ID == s.ID {
		s.Timeline, s.began, s.Active, s.heartbeat = d.Timeline, d.Created, d.Heartbeat.Time, d.Heartbeat
		s.Requests = d.Requests
	} else if errs.CodeOf(failure) != errs.Corrupt { // older releases do not write it
		err = cmp.Or(err, failure)
	}
	s.Damage = err
}

// IsEmpty reports whether the timeline is intact and has no checkpoint.
func (s *Summary) IsEmpty() bool {
	return s.Damage == nil && s.Catalog != nil && s.Catalog.Sequence == 0
}

// outlived reports whether the timeline's cluster ran after another timeline had begun.
func (s *Summary) outlived(id string, began time.Time) bool {
	return began.Before(s.Active) || slices.Contains(s.heartbeat.Timelines, id)
}

// outlivedFork reports whether the timeline's cluster ran after the restored cluster of another timeline had started,
// which may be long before that resumed its backup.
func (s *Summary) outlivedFork(t Timeline) bool {
	separate := s.Cluster != "" && s.Cluster != t.Cluster && !slices.Equal(s.Histories, t.Histories)
	return separate && !t.Forked.IsZero() && t.Forked.Before(s.Active)
}

// EndedBefore reports whether the timeline's cluster had stopped for good when another timeline or its cluster began.
func (s *Summary) EndedBefore(other *Summary) bool {
	return !s.outlived(other.ID, other.began) && !s.outlivedFork(other.Timeline)
}

// ErasuresAfter returns the erasures of a deleted timeline whose age is unknown, as far as they were requested after
// the cluster of another timeline had stopped. For any other timeline, it returns none.
func (s *Summary) ErasuresAfter(other *Summary) []Erasure {
	if !s.Deleted || !s.began.IsZero() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Erasures), func(e Erasure) bool { return other.outlived(s.ID, e.Requested) })
}

// Successors returns the timelines on which the cluster of a timeline has continued, oldest first. all is the result of
// Survey. A successor began after its predecessor had ended, and was not restored from a copy. A copy is a cluster that
// ran at the same time as this one or as a successor, or that was restored from such a cluster.
func Successors(all []*Summary, of *Summary) (successors []*Summary) {
	last, copies := of, map[*Summary]bool{}
	position := slices.Index(all, of)
	for i, s := range all {
		switch {
		case i == position || s.IsEmpty():
		case i < position:
			copies[s] = !s.EndedBefore(of)
		case last.EndedBefore(s) && !descendsFrom(s, all[:i], copies):
			last, successors = s, append(successors, s)
		default:
			copies[s] = true
		}
	}
	return successors
}

// descendsFrom reports whether the nearest ancestors of a timeline among the earlier ones are all in a set.
func descendsFrom(s *Summary, earlier []*Summary, set map[*Summary]bool) bool {
	for _, history := range slices.Backward(s.Histories) {
		parents := slices.DeleteFunc(slices.Clone(earlier), func(p *Summary) bool {
			return len(p.Histories) == 0 || p.Histories[len(p.Histories)-1] != history
		})
		if len(parents) > 0 {
			return !slices.ContainsFunc(parents, func(p *Summary) bool { return !set[p] })
		}
	}
	return false
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
