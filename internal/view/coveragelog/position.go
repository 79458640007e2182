package coveragelog

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// pointAt returns a position with its recorded time. That of a record counts too, because a span can end with it.
func (s *Shard) pointAt(ctx context.Context, at position.Position) (coverage.Point, error) {
	visible := s.eventsFrom(at)
	records := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Tables), From: visible.From}
	var recorded int64
	for _, spec := range []event.ReadSpec{visible, records} {
		last, err := s.lastEvent(ctx, spec)
		if err != nil {
			return coverage.Point{}, err
		}
		if last != nil {
			recorded = max(recorded, last.Recorded)
		}
	}
	return coverage.Point{Time: time.Unix(0, recorded), Offset: at.Offset}, nil
}

// checkWholeCommit returns a finding if a position is between two events of one commit.
func (s *Shard) checkWholeCommit(ctx context.Context, at position.Position) (*coverage.Uncovered, error) {
	last, err := s.lastEvent(ctx, s.eventsFrom(at))
	if err != nil || last == nil {
		return nil, err
	}
	at.Offset = last.Offset - 1
	spec := s.eventsFrom(at)
	spec.Commits = true
	spec.Limit = 2
	var events, commits int
	for b, err := range logscan.Batches(ctx, s.read, spec) {
		if err != nil {
			return nil, err
		}
		events += len(b.Events)
		commits += len(b.Commits)
	}
	if events == commits {
		return nil, nil
	}
	u := uncovered(insideCommit)
	u.Before = time.Unix(0, last.Recorded-1)
	u.After = time.Unix(0, last.Recorded)
	return u, nil
}

func (s *Shard) eventsFrom(at position.Position) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeAll, Shard: s.number, From: event.Point{Kind: event.AtPosition, Position: at}}
}

// lastEvent returns the last retained event up to spec.From, or nil.
func (s *Shard) lastEvent(ctx context.Context, spec event.ReadSpec) (*logscan.Event, error) {
	spec.Backwards = true
	e, err := logscan.First(ctx, s.read, spec)
	if errs.CodeOf(err) == errs.Trimmed {
		return nil, nil
	}
	return e, err
}
