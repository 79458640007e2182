package runner

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// replay reads a held stream and passes the result to the core. units is nil unless the sink is a SQL sink.
// accepted is the lane's Cursor.Accepted.
func (w *worker) replay(ctx context.Context, ask lane.StreamRead, units *unitReader, accepted uint64) {
	events, more, err := w.readStream(ctx, ask, units)
	var trimmed *subscription.Failure
	if at := ask.Retained; err == nil && at.History != 0 && (len(events) == 0 || events[0].View.Revision != ask.Revision) {
		// The read skips deleted events, and no failure has alerted an operator to this stream.
		spec := w.src.accepting(accepted)
		if err = checkRetained(ctx, w.log, &spec, at); errs.CodeOf(err) == errs.Trimmed {
			trimmed = trimmedFailure(at.Offset, err, w.isRebuildable())
		}
	}
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		if trimmed != nil && ask.Epoch == w.core.Epoch() {
			w.core.Stop(trimmed)
		}
		if err != nil {
			w.core.ReplayFailed(time.Now(), ask)
			return
		}
		w.core.Replayed(time.Now(), ask, events, more)
	})
}

// readStream reads one batch of a held stream's events. more is true if the requested range has further events.
func (w *worker) readStream(ctx context.Context, ask lane.StreamRead, units *unitReader) (events []subscription.Event, more bool, err error) {
	if ask.Last != 0 {
		events, err = w.readParkedCommit(ctx, ask)
		return events, false, err
	}
	spec := w.src.Spec
	spec.Scope, spec.Topic, spec.Key = event.ScopeStream, []byte(ask.HoldKey.Topic), []byte(ask.HoldKey.Key)
	spec.KeyPrefix, spec.Stale = nil, true
	spec.From = event.Point{Kind: event.Number, Number: ask.Revision}
	releaseReader, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return nil, false, err
	}
	defer releaseReader()
	before := lastRemoval(w.log)
	r, err := w.log.Read(ctx, spec)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	limit := min(replayBytes, w.account.budget.share()/max(ask.Replays, minReplayShares))
	beyond := func(v *eventwire.View) bool {
		return v.Offset > ask.UpTo || ask.HoldKey.Alone != 0 && v.Revision > ask.Revision
	}
	for size, count, over := 0, 0, false; !over; {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, false, nil
		}
		if err != nil {
			return nil, false, err
		}
		some, _, err := w.src.take(b.Events, before, func(v *eventwire.View) bool {
			if over = over || beyond(v); over {
				return false
			}
			if more = size >= limit || count >= replayEvents; more || w.src.Keep != nil && !w.src.Keep(v) {
				return false
			}
			size, count = size+len(v.Event), count+1
			return true
		})
		if err == nil && units != nil {
			err = units.describe(ctx, &b, some)
		} else if err == nil && spec.Commits {
			err = markReplayed(&b, some, &w.set)
		}
		if err != nil {
			return nil, false, err
		}
		if events = append(events, some...); more {
			return events, true, nil
		}
	}
	return events, false, nil
}

// readParkedCommit reads the remaining events of a parked commit.
func (w *worker) readParkedCommit(ctx context.Context, ask lane.StreamRead) (events []subscription.Event, err error) {
	spec := w.src.accepting(math.MaxUint64) // like any replay, it skips expired events
	spec.Stale, spec.From = true, event.Point{Kind: event.AtPosition, Position: ask.Before}
	releaseReader, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return nil, err
	}
	defer releaseReader()
	before := lastRemoval(w.log)
	r, err := w.log.Read(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, nil
		}
		if err != nil {
			return nil, err
		}
		some, _, err := w.src.take(b.Events, before, func(v *eventwire.View) bool {
			return v.Offset <= ask.Last && (w.src.Keep == nil || w.src.Keep(v))
		})
		if events = append(events, some...); err != nil || b.Position.Offset >= ask.Last {
			return events, err
		}
	}
}
