package committed

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/compat/committed/overlap"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// continueCapture copies the staged changes that follow the imported ones. If it cannot establish that none is missing
// between the two, it writes nothing and returns the reason.
func (s *session) continueCapture(ctx context.Context, h *handover, w *stagedWriter) (reason string, err error) {
	const lagged = "Committed was not known to have caught up"
	if !h.Streaming {
		return lagged, nil
	}
	if err := s.stageChanges(ctx, h); errors.Is(err, errPositionLost) {
		return err.Error(), nil
	} else if err != nil {
		return "", err
	}
	if found, err := s.hasStagedSnapshot(ctx, h, h.from()); err != nil {
		return "", err
	} else if found {
		return "a table has changed in a way that the database's log does not describe", nil
	}
	caughtUp, matched, ambiguous := h.CaughtUp, false, false
	overlaps := map[string]*typeOverlap{}
	for _, t := range h.types() {
		o := &typeOverlap{stagedType: t}
		if err := o.find(ctx, s, h); err != nil {
			return "", err
		}
		if o.unrecognized {
			return "Committed's last changes do not match those in the database's log", nil
		}
		caughtUp = caughtUp || h.KeptUp && !o.IsEmpty() && !o.Ambiguous // a match alone may be a coincidence
		matched = matched || !o.IsEmpty()
		ambiguous = ambiguous || o.Ambiguous
		overlaps[t.staging] = o
	}
	if !caughtUp {
		return lagged, nil
	}
	h.Matched, h.Ambiguous = matched, ambiguous
	return "", s.copyStaged(ctx, h, overlaps, w)
}

// hasStagedSnapshot reports whether a snapshot has written to the staging topics after a position.
func (s *session) hasStagedSnapshot(ctx context.Context, h *handover, after position.Position) (found bool, err error) {
	for _, t := range h.types() {
		err = cmp.Or(err, s.scan(ctx, entitiesAfter(t.staging, after), func(e *eventwire.Recorded, _ position.Position) bool {
			found = found || e.Time.IsZero() // only a streamed change has a commit time
			return !found
		}))
	}
	return found, err
}

// typeOverlap identifies the staged changes of one type that were also imported.
type typeOverlap struct {
	stagedType
	overlap.Match
	// ends holds the last offset of each staged commit that was examined.
	ends []uint64
	// unrecognized is set if nothing matches, although the same entities were changed.
	unrecognized bool
	// compared lists the fields that both Committed and Gesta capture, once an upsert has been read.
	compared []string
}

func (o *typeOverlap) find(ctx context.Context, s *session, h *handover) error {
	var imported, staged []overlap.Commit
	commit, unmatched := overlap.Commit{}, 0
	err := s.scan(ctx, commitsAfter(o.topic, h.from()), func(e *eventwire.Recorded, _ position.Position) bool {
		index, _ := strconv.ParseUint(e.Metadata[resource.MetadataImportIndex], 10, 64) // 0 unless the entity was imported
		if index > h.After && isCaptured(e) {
			commit[entityKey(e)] = o.digest(e)
		}
		if e.EndsCommit && len(commit) > 0 {
			imported = append(imported, commit)
			unmatched += len(commit)
			commit = overlap.Commit{}
		}
		return true
	})
	if err != nil || len(imported) == 0 {
		return err
	}
	err = s.scan(ctx, commitsAfter(o.staging, h.from()), func(e *eventwire.Recorded, _ position.Position) bool {
		commit[entityKey(e)] = o.digest(e)
		if e.EndsCommit {
			staged = append(staged, commit)
			o.ends = append(o.ends, e.Offset)
			unmatched -= len(commit)
			commit = overlap.Commit{}
		}
		return unmatched > 0
	})
	o.Match = overlap.Find(imported, staged)
	o.unrecognized = o.IsEmpty() && overlap.IsPossible(imported, staged)
	return err
}

func (o *typeOverlap) digest(e *eventwire.Recorded) overlap.Digest {
	if e.Type == resource.TypeDelete {
		return overlap.Digest{}
	}
	row := overlap.ParseRow(e.Data)
	if len(o.compared) == 0 {
		o.compared = row.Fields(o.fields)
	}
	return row.Digest(o.compared)
}

// contains reports whether a staged change was imported.
func (o *typeOverlap) contains(e *eventwire.Recorded) bool {
	if _, inPart := o.Keys[entityKey(e)]; inPart {
		return e.Offset <= o.ends[o.Commits]
	}
	return o.Commits > 0 && e.Offset <= o.ends[o.Commits-1]
}

// copyStaged copies the staged changes that are in no overlap. It reads the whole shard, so that a transaction of
// several types remains one commit.
func (s *session) copyStaged(ctx context.Context, h *handover, overlaps map[string]*typeOverlap, w *stagedWriter) error {
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: shardNumber, Commits: true}
	spec.From = event.Point{Kind: event.AtPosition, Position: h.from()}
	var failure error
	err := s.scan(ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
		if o := overlaps[e.Topic]; o != nil && e.Offset > w.progress.Offset && !o.contains(e) {
			w.add(o.id, e.Key, e.Event)
			w.progress.Offset = e.Offset
		}
		if e.EndsCommit {
			failure = w.flush(ctx)
		}
		return failure == nil
	})
	return cmp.Or(err, failure)
}

// commitsAfter is like entitiesAfter, but also reports the ends of commits.
func commitsAfter(topic string, at position.Position) event.ReadSpec {
	spec := entitiesAfter(topic, at)
	spec.Commits = true
	return spec
}

// isCaptured reports whether an ingestable wrote an entity.
func isCaptured(e *eventwire.Recorded) bool {
	_, captured := e.Metadata[resource.MetadataEntityKey]
	return captured
}
