package subscription

import (
	"context"
	"errors"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// resolve finds the position before the first event that a point names in a shard. From there on nothing goes unnoticed: also for start it is the
// place before the first event that is left.
func resolve(ctx context.Context, log Log, shard uint32, point event.Point) (position.Position, error) {
	if point.Kind == event.AtPosition {
		at, ok := point.Place().In(shard)
		if point.Position, point.Others = at, nil; !ok {
			point = event.Point{} // a shard that came later
		}
	}
	r, err := log.Read(ctx, event.ReadSpec{Scope: event.ScopeAll, From: point, TellEnd: true})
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

// beginning is where a lane begins that has no cursor.
func beginning(ctx context.Context, log Log, src *Source) (position.Position, error) {
	if src.Start.Offset > 0 {
		return src.Start, nil
	}
	return resolve(ctx, log, src.Lane.Shard, event.Point{})
}
