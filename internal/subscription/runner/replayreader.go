package runner

import (
	"context"
	"math"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// replay reads a held stream and passes the result to the core. units is nil unless the sink is a SQL sink.
// accepted is the lane's Cursor.Accepted.
func (w *worker) replay(ctx context.Context, req lane.StreamRead, units *unitReader, accepted uint64) {
	events, more, err := w.readStream(ctx, req, units)
	var trimmed *subscription.Failure
	if at := req.After; err == nil && at.History != 0 && !req.Commit && (len(events) == 0 || events[0].View.Revision != req.Revision) {
		// The read skips deleted events, and no failure has alerted an operator to this stream.
		spec := w.pipeline.readSpecFor(accepted)
		if err = checkRetained(ctx, w.log, &spec, at); errs.CodeOf(err) == errs.Trimmed {
			trimmed = trimmedFailure(at.Offset, err, w.isRebuildable())
		}
	}
	var overwritten uint64
	if err == nil && req.Applied != nil && len(events) > 0 {
		var safe int
		if overwritten, safe, err = w.findOverwritten(ctx, req, events); safe > 0 {
			events, more, overwritten = events[:safe], true, 0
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
		if w.core.Replayed(time.Now(), req, events, more); overwritten != 0 {
			w.core.Superseded(time.Now(), req, overwritten)
		}
	})
}

// readStream reads one batch of a held stream's events, or what remains of a parked commit. more is true if the requested
// range has further events.
func (w *worker) readStream(ctx context.Context, req lane.StreamRead, units *unitReader) (events []subscription.Event, more bool, err error) {
	spec := w.pipeline.readSpecFor(math.MaxUint64) // a replay skips expired events
	spec.Stale, spec.From = true, event.Point{Kind: event.AtPosition, Position: req.After}
	if !req.Commit {
		spec.Scope, spec.Topic, spec.Key, spec.KeyPrefix = event.ScopeStream, []byte(req.HoldKey.Topic), []byte(req.HoldKey.Key), nil
		spec.From = event.Point{Kind: event.Number, Number: req.Revision}
	}
	limit := replayBytes
	if req.HoldKey.EventRevision == 0 {
		limit = min(limit, w.account.budget.share()/max(req.Replays, minReplayShares))
	}
	releaseReader, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return nil, false, err
	}
	defer releaseReader()
	before, size, count, done := lastRemoval(w.log), 0, 0, false
	keep := func(v *eventwire.View) bool {
		if done = done || v.Offset > req.UpTo; done {
			return false
		}
		more = !req.Commit && (size >= limit || count >= replayEvents)
		size, count, done = size+len(v.Event), count+1, more
		return !more
	}
	for b, err := range logscan.Batches(ctx, w.log.Read, spec) {
		if err != nil {
			return events, more, err
		}
		some, err := w.pipeline.copyEvents(b.Events, before, keep)
		if err == nil && units != nil {
			err = units.describe(ctx, &b, some)
		} else if n := len(some); n > 0 && spec.Commits {
			markCommits(&b, some, w.set.Mode)
			if !req.Commit { // the events can end inside a commit
				var rest int
				rest, _, err = restOfCommit(&b, b.Events, n)
				some[n-1].EndsCommit = rest == 0
			}
		}
		events = append(events, some...)
		if err != nil || done || req.Commit && b.Position.Offset >= req.UpTo {
			return events, more, err
		}
	}
	return events, more, nil
}
