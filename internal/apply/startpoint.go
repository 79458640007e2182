package apply

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// startResolver sets the starting positions of subscriptions and derived topics.
type startResolver struct{ log LogReader }

// resolveStart resolves a starting point to a position in each shard, and estimates the number of events after it. The
// estimate is the lower of the selected topics' total and the number of later events in the shards.
func (s startResolver) resolveStart(
	ctx context.Context, text string, reads func(topic string) bool,
) (from string, events uint64, err error) {
	point, err := event.ParsePoint(text, false)
	if err != nil {
		return "", 0, err
	}
	var total uint64
	for name, n := range s.log.Topics {
		if reads(name) {
			total += n
		}
	}
	if point.Kind == event.Start {
		return "", total, nil
	}
	var all position.List
	var behind uint64
	for _, shard := range s.log.Shards() {
		at, err := s.resolve(ctx, shard, point)
		if err != nil {
			return "", 0, err
		}
		end, err := s.resolve(ctx, shard, event.Point{Kind: event.End})
		if err != nil {
			return "", 0, err
		}
		all, behind = append(all, at), behind+end.Offset-min(at.Offset, end.Offset)
	}
	return all.String(), min(total, behind), nil
}

// resolve returns the position just before the first event that a starting point selects in a shard.
func (s startResolver) resolve(ctx context.Context, shard uint32, point event.Point) (position.Position, error) {
	if point.Kind == event.AtPosition {
		at, ok := point.FullPosition().In(shard)
		if !ok {
			return position.Position{Shard: shard}, nil // the shard was created later
		}
		point.Position, point.Others = at, nil
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: shard, From: point, ReportEnd: true}
	for batch, err := range logscan.Batches(ctx, s.log.Read, spec) {
		switch {
		case err != nil:
			return position.Position{}, err
		case len(batch.Events) > 0:
			return positionBefore(batch)
		case batch.Live:
			return batch.Position, nil
		}
	}
	return position.Position{}, errors.New("unexpected end of read while resolving the starting position")
}

// positionBefore returns the position just before a batch's first event.
func positionBefore(b event.Batch) (position.Position, error) {
	var v eventwire.View
	if err := eventwire.ViewRecorded(b.Events[0], &v); err != nil {
		return position.Position{}, err
	}
	return position.Position{Shard: b.Position.Shard, History: b.Position.History, Offset: v.Offset - 1}, nil
}
