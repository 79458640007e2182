package subscription

import (
	"context"
	"errors"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// resolve returns the position just before the first event that a starting point selects in a shard. For the point
// "start", this is the position before the first retained event, so that later trimming is detected.
func resolve(ctx context.Context, log Log, shard uint32, point event.Point) (position.Position, error) {
	if point.Kind == event.AtPosition {
		at, ok := point.Place().In(shard)
		if point.Position, point.Others = at, nil; !ok {
			point = event.Point{} // the shard was created later
		}
	}
	r, err := log.Read(ctx, event.ReadSpec{Scope: event.ScopeAll, From: point, ReportEnd: true})
	if err != nil {
		return position.Position{}, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return b.Position, nil
		case err != nil:
			return b.Position, err
		case len(b.Events) > 0:
			var v eventwire.View
			err := eventwire.ViewRecorded(b.Events[0], &v)
			b.Position.Offset = v.Offset - 1
			return b.Position, err
		case b.Live:
			return b.Position, nil
		}
	}
}

// startPosition returns the starting position of a lane that has no checkpoint.
func startPosition(ctx context.Context, log Log, src *Source) (position.Position, error) {
	if src.Start.Offset > 0 {
		return src.Start, nil
	}
	return resolve(ctx, log, src.Lane.Shard, event.Point{})
}
