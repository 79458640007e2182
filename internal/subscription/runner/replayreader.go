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
func (w *worker) replay(ctx context.Context, req lane.StreamRead, units *unitReader, accepted uint64) {
	events, more, err := w.readStream(ctx, req, units)
	var trimmed *subscription.Failure
	if at := req.Retained; err == nil && at.History != 0 && (len(events) == 0 || events[0].View.Revision != req.Revision) {
		// The read skips deleted events, and no failure has alerted an operator to this stream.
		spec := w.pipeline.readSpecFor(accepted)
		if err = checkRetained(ctx, w.log, &spec, at); errs.CodeOf(err) == errs.Trimmed {
			trimmed = trimmedFailure(at.Offset, err, w.isRebuildable())
		}
	}
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		if trimmed != nil && req.Epoch == w.core.Epoch() {
			w.core.Stop(trimmed)
		}
		if err != nil {
			w.core.ReplayFailed(time.Now(), req)
			return
		}
		w.core.Replayed(time.Now(), req, events, more)
	})
}

// readStream reads one batch of a held stream's events. more is true if the requested range has further events.
func (w *worker) readStream(ctx context.Context, req lane.StreamRead, units *unitReader) (events []subscription.Event, more bool, err error) {
	if req.Last != 0 {
		events, err = w.readParkedCommit(ctx, req)
		return events, false, err
	}
	spec := w.pipeline.Spec
	spec.Scope, spec.Topic, spec.Key = event.ScopeStream, []byte(req.HoldKey.Topic), []byte(req.HoldKey.Key)
	spec.KeyPrefix, spec.Stale = nil, true
	spec.From = event.Point{Kind: event.Number, Number: req.Revision}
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
	limit := min(replayBytes, w.account.budget.share()/max(req.Replays, minReplayShares))
	beyond := func(v *eventwire.View) bool {
		return v.Offset > req.UpTo || req.HoldKey.EventRevision != 0 && v.Revision > req.Revision
	}
	for size, count, done := 0, 0, false; !done; {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, false, nil
		}
		if err != nil {
			return nil, false, err
		}
		some, _, err := w.pipeline.copyEvents(b.Events, before, func(v *eventwire.View) bool {
			if done = done || beyond(v); done {
				return false
			}
			if more = size >= limit || count >= replayEvents; more || w.pipeline.Filter != nil && !w.pipeline.Filter(v) {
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
func (w *worker) readParkedCommit(ctx context.Context, req lane.StreamRead) (events []subscription.Event, err error) {
	spec := w.pipeline.readSpecFor(math.MaxUint64) // like any replay, it skips expired events
	spec.Stale, spec.From = true, event.Point{Kind: event.AtPosition, Position: req.Before}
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
		some, _, err := w.pipeline.copyEvents(b.Events, before, func(v *eventwire.View) bool {
			return v.Offset <= req.Last && (w.pipeline.Filter == nil || w.pipeline.Filter(v))
		})
		if events = append(events, some...); err != nil || b.Position.Offset >= req.Last {
			return events, err
		}
	}
}
