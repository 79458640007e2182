package runner

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// idleLag holds a lane's progress while no worker has its checkpoint, because the lane is paused or its sink is
// unavailable. It lets the status report a growing lag for such a lane too.
type idleLag struct {
	mu         longlock.Mutex
	checkpoint *subscription.Checkpoint // nil if it is not known
	reads      *event.ReadSpec          // resumes after the last event that was scanned
	oldest     time.Time                // recorded time of the first pending event, or zero if none has been found
	// pending is the number of pending events up to the offset scanned.
	pending, scanned uint64
}

// maxCounted is the number of pending events at which an idleLag stops scanning the log.
const maxCounted = 8192

// peeker is a TxSink whose checkpoint can be read without creating anything. It is needed for sinks that follow a shard
// from another node, since those have no copy in the log.
type peeker interface {
	Peek(ctx context.Context, lane subscription.Lane) (subscription.Row, error)
}

// set records a worker's checkpoint, which may be nil, and returns the previous one.
func (r *idleLag) set(at *subscription.Checkpoint) (previous *subscription.Checkpoint) {
	r.mu.Lock()
	defer r.mu.Unlock()
	previous = r.checkpoint
	r.reset(at)
	return previous
}

// reset is set for a caller that holds mu.
func (r *idleLag) reset(at *subscription.Checkpoint) {
	r.checkpoint, r.reads, r.oldest, r.pending, r.scanned = at, nil, time.Time{}, 0, 0
}

// idleStatus fills in the progress of a lane whose checkpoint no worker has loaded.
func (m *Subscriptions) idleStatus(ctx context.Context, r *laneRunner, s *lane.Status) error {
	at := &r.idleLag
	at.mu.Lock()
	defer at.mu.Unlock()
	if at.checkpoint == nil {
		c, _, err := m.peekCheckpoint(ctx, r)
		if err != nil {
			return err
		}
		at.checkpoint = &c
	}
	s.SetProgress(at.checkpoint)
	return m.addPending(ctx, r, at, s)
}

// countUnread adds the events that a stopped worker has not read to its status.
func (m *Subscriptions) countUnread(ctx context.Context, r *laneRunner, s *lane.Status) error {
	at, from := &r.unreadLag, s.Position
	at.mu.Lock()
	defer at.mu.Unlock()
	if from.Offset = s.Scanned; at.checkpoint == nil || at.checkpoint.Position != from {
		at.reset(&subscription.Checkpoint{Position: from})
	}
	return m.addPending(ctx, r, at, s)
}

// addPending adds the pending events after at's checkpoint to a status.
func (m *Subscriptions) addPending(ctx context.Context, r *laneRunner, at *idleLag, s *lane.Status) (err error) {
	if at.pending < maxCounted {
		err = m.findPending(ctx, r, at)
	}
	s.Oldest, s.Pending, s.Scanned = subscription.Earliest(s.Oldest, at.oldest), s.Pending+at.pending, max(s.Scanned, at.scanned)
	return err
}

// peekCheckpoint reads a lane's checkpoint without side effects. If there is none, it returns the starting position.
func (m *Subscriptions) peekCheckpoint(ctx context.Context, r *laneRunner) (at subscription.Checkpoint, found bool, err error) {
	defer errs.Recover(&err)
	if !r.remote {
		return checkpointsOf(r.log, r.lane).loadOr(ctx, r.sub.start(r.lane))
	}
	at.Position = r.sub.start(r.lane)
	opened, err := m.open(&r.sub)
	if err != nil {
		return at, false, err
	}
	defer opened.Close()
	p, can := opened.TxSink.(peeker)
	if !can {
		return at, false, nil
	}
	row, err := p.Peek(ctx, r.lane)
	if found = err == nil && len(row.Cursor) > 0; found {
		err = at.Apply(row.Cursor)
	}
	return at, found, err
}

// findPending searches for the events after at's checkpoint that the lane would deliver. It resumes where the previous
// search ended.
func (m *Subscriptions) findPending(ctx context.Context, r *laneRunner, at *idleLag) error {
	if at.reads == nil {
		pipeline, err := m.newPipeline(&r.sub, r.lane)
		if err != nil {
			return err
		}
		at.reads = &pipeline.Spec
		at.reads.Stale, at.reads.ReportEnd = true, true
		at.reads.Requirements.AcceptedExpiry = math.MaxUint64 // count the events that remain
		if p := at.checkpoint.Position; p.Offset > 0 {
			at.reads.From = event.Point{Kind: event.AtPosition, Position: p}
		}
	}
	for b, err := range logscan.Batches(ctx, r.log.Read, *at.reads) {
		if err != nil && ctx.Err() != nil {
			return nil // the next status request continues the search
		}
		if err != nil {
			return err
		}
		if err := at.scan(b.Events); err != nil {
			return err
		}
		at.scanned, at.reads.From = b.Position.Offset, event.Point{Kind: event.AtPosition, Position: b.Position}
		if b.Live || at.pending >= maxCounted {
			break
		}
	}
	return nil
}

// scan counts the pending events and records the time of the first. It ignores events that are blocked or already
// complete.
func (r *idleLag) scan(recorded [][]byte) error {
	for _, e := range recorded {
		var v eventwire.View
		if err := eventwire.ViewRecorded(e, &v); err != nil {
			return err
		}
		h, held := r.checkpoint.Holds[subscription.HoldKey{Topic: string(v.Topic), Key: string(v.Key)}]
		if held && !h.Deferred() || slices.Contains(r.checkpoint.Ahead, v.Offset) {
			continue
		}
		if r.pending++; r.oldest.IsZero() {
			r.oldest = time.Unix(0, v.Recorded)
		}
	}
	return nil
}
