package runner

import (
	"context"
	"math"
	"strconv"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// resolve returns the position just before the first event that a starting point selects in a shard. For the point
// "start", this is the position before the first retained event, so that later trimming is detected.
func resolve(ctx context.Context, log Log, shard uint32, point event.Point) (before position.Position, err error) {
	if point.Kind == event.AtPosition {
		at, ok := point.FullPosition().In(shard)
		if point.Position, point.Others = at, nil; !ok {
			point = event.Point{} // the shard was created later
		}
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, From: point, ReportEnd: true}
	for b, err := range logscan.Batches(ctx, log.Read, spec) {
		if err != nil {
			return before, err
		}
		before = b.Position
		if len(b.Events) > 0 {
			var v eventwire.View
			err := eventwire.ViewRecorded(b.Events[0], &v)
			before.Offset = v.Offset - 1
			return before, err
		}
		if b.Live {
			break
		}
	}
	return before, nil
}

// initialCheckpoint returns the checkpoint of a lane that has none yet.
func initialCheckpoint(ctx context.Context, log Log, pipeline *Pipeline) (at subscription.Checkpoint, err error) {
	if at.Position = pipeline.Start; at.Position.Offset == 0 {
		if at.Position, err = resolve(ctx, log, pipeline.Lane.Shard, event.Point{}); err != nil {
			return at, err
		}
	}
	at.Accepted, err = expiryAfter(ctx, log, &pipeline.Spec, at.Position)
	return at, err
}

// expiryAfter returns the value of Cursor.Accepted for a lane that starts at a position now. The lane's reader reports
// any other problem with the position.
func expiryAfter(ctx context.Context, log Log, of *event.ReadSpec, at position.Position) (uint64, error) {
	r, err := log.Read(ctx, retainedSpec(of, at))
	if err == nil {
		r.Close()
	}
	if code := errs.CodeOf(err); code == errs.Trimmed || code == errs.Invalid {
		return event.ExpiryOf(err), nil
	}
	return 0, err
}

// findFork returns the fork between the history of a checkpoint and the log that ends at end.
func findFork(ctx context.Context, log Log, at *subscription.Checkpoint, end position.Position) (lane.Fork, error) {
	f, beyond := lane.Fork{History: end.History}, position.Position{Shard: end.Shard, History: at.Position.History, Offset: math.MaxInt64}
	if beyond.History == 0 || beyond.History == f.History {
		return f, nil
	}
	// The log rejects a position beyond the fork, and its error has the last shared offset.
	r, err := log.Read(ctx, event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.AtPosition, Position: beyond}})
	if err == nil {
		r.Close()
	}
	if errs.CodeOf(err) != errs.Invalid {
		return f, err
	}
	if offset, err := strconv.ParseUint(errs.As(err).Details["kept_offset"], 10, 64); err == nil {
		f.Offset, f.Known = offset, true
	}
	return f, nil
}
