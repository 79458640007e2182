package retention

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// cause returns the cause to record.
func (q *eraseRequest) cause() event.ErasureCause {
	switch {
	case !q.Erase:
		return event.CauseDeletion
	case q.Expedite:
		return event.CauseCopy
	}
	return q.Cause
}

// reach orders causes by how much of a key's past a restore erases for them.
func reach(cause event.ErasureCause) int {
	switch cause {
	case event.CauseDeletion, event.CauseCopy:
		return 0
	case event.CauseOwner:
		return 1
	}
	return 2
}

// reachOf returns the reach of a record's cause.
func reachOf(e *event.Erasure) int {
	if !e.IsRequest() {
		return 0
	}
	return reach(e.Cause)
}

// extends reports whether a restore must erase more for the request than for an earlier record of the same events.
func (q *eraseRequest) extends(before *event.Erasure) bool { return reach(q.cause()) > reachOf(before) }

// mustRecord reports whether a request needs a record although an earlier one covers the same events. After a restore, it
// does because an old timeline may have events of the key that are newer than that record.
func (w *Worker) mustRecord(q *eraseRequest, before *event.Erasure) bool {
	isNewRequest := q.cause() == event.CauseNamed && q.Repeats.IsZero()
	return q.extends(before) || isNewRequest && w.Shard.ForkedAfter(before.Requested)
}

// onlyReschedules reports whether the request leaves the origin of an earlier record of the same events unchanged.
func (q *eraseRequest) onlyReschedules(before *event.Erasure) bool {
	if q.extends(before) {
		return false
	}
	return q.Expedite || !q.Repeats.IsZero() || reach(q.cause()) < reachOf(before)
}

// setOrigin records in e why and when it was requested. before is the record that e replaces, or nil, and sameEvents
// is set if both cover the same events.
func (w *Worker) setOrigin(ctx context.Context, q *eraseRequest, e, before *event.Erasure, sameEvents bool) (err error) {
	tracer := w.newTracer()
	if before != nil && before.End == 0 {
		if err := tracer.inheritInCopy(ctx, w.Log, before); err != nil {
			return err
		}
	}
	e.Repositories = q.repositories
	e.Outputs = q.Outputs
	if sameEvents && before.Outputs != nil {
		e.Outputs = before.Outputs
	}
	q.rescheduled = sameEvents && q.onlyReschedules(before)
	if q.rescheduled {
		e.Cause = olddata.CauseOf(before)
		e.Anchor, e.AnchorOffset = before.Anchor, before.AnchorOffset
		e.FollowsDeletion = before.FollowsDeletion
		e.Prior = before.Prior
		e.Rewritten = before.LastRewrite()
		e.Inputs = before.Inputs
		e.Repositories = receipt.MergeRepositories(e.Repositories, before.Repositories)
		e.Reported = before.Reported
		e.Tombstone = before.Tombstone
		if !before.Requested.IsZero() {
			e.Requested = before.Requested
		}
		return nil
	}
	e.Cause = q.cause()
	if !q.Repeats.IsZero() {
		e.Requested = q.Repeats
	}
	var first uint64 // earlier events belong to the replaced record, although they may not be hidden yet
	if before != nil {
		tracer.inherit(ctx, e, before)
		first = before.End
	}
	switch {
	case e.Cause != event.CauseOwner:
		e.Anchor, e.AnchorOffset = time.Time{}, 0
	case sameEvents:
		e.Anchor, e.AnchorOffset = before.Anchor, before.AnchorOffset
	case e.Event != "":
		e.Anchor, e.AnchorOffset = e.Since.UTC(), e.Offset
	default:
		e.Anchor, e.AnchorOffset, err = w.anchorOf(ctx, e, first)
	}
	return err
}

// recordsDeletion reports whether a record's stream has lost events to a deletion that no request covers.
func recordsDeletion(e *event.Erasure) bool {
	return e.FollowsDeletion || olddata.CauseOf(e) == event.CauseDeletion
}

// anchorOf returns the recorded time and offset of the first event from a revision on that is not a tombstone, or zero.
func (w *Worker) anchorOf(ctx context.Context, e *event.Erasure, first uint64) (time.Time, uint64, error) {
	log := Lineage{Read: w.Log.Read}
	found, err := log.find(ctx, streamSpec(e.Topic, e.Key), func(r *eventwire.Recorded) bool {
		return r.Revision >= first && r.Type != event.Tombstone
	})
	if found == nil {
		return time.Time{}, 0, err
	}
	return found.RecordedTime.UTC(), found.Offset, nil
}

func streamSpec(topic, key string) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key)}
}

// errMatched ends the read in Lineage.find.
var errMatched = errors.New("an event has matched")

// find returns the first event of a read that matches, or nil.
func (l *Lineage) find(
	ctx context.Context, spec event.ReadSpec, matches func(*eventwire.Recorded) bool,
) (found *eventwire.Recorded, err error) {
	err = l.each(ctx, spec, func(r *eventwire.Recorded) error {
		if !matches(r) {
			return nil
		}
		found = r
		return errMatched
	})
	if found != nil {
		return found, nil
	}
	return nil, err
}
