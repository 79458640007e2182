package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// trimCheckInterval is how often a stalled lane checks that its pending events are still in the log.
const trimCheckInterval = time.Minute

// checkTrimmed stops the lane if retention has deleted events that are buffered in its window. The next leader could
// not deliver them, and later events may have been deleted too. It returns the time at which to call it again.
func (w *worker) checkTrimmed(ctx context.Context) time.Time {
	c := w.core
	since, buffered := c.BufferedSince()
	if !buffered {
		return time.Time{}
	}
	if since.After(w.checkingTrim.last) {
		w.checkingTrim.last = since
	}
	next, due := w.checkingTrim.next(trimCheckInterval)
	if due {
		at, epoch, _ := c.ReadPosition()
		spec := w.pipeline.readSpecFor(c.Checkpoint().Accepted)
		w.runJob(&w.checkingTrim, func() error { return checkRetained(ctx, w.log, &spec, at) }, func(err error) {
			if errs.CodeOf(err) == errs.Trimmed && c.Epoch() == epoch && c.Checkpoint().Position == at {
				c.StopUnreadable(trimmedFailure(at.Offset, err, w.isRebuildable()))
			}
		})
	}
	return next
}

// checkRetained returns a Trimmed error if retention has deleted events that follow position at and are in the scope
// and topics of the read, except those of the expiries that it accepts.
func checkRetained(ctx context.Context, log Log, of *event.ReadSpec, at position.Position) error {
	_, err := firstLocalOffset(ctx, log, retainedSpec(of, at))
	return err
}

// checkTopicRetained is checkRetained for the events of one topic after an offset.
func checkTopicRetained(ctx context.Context, log Log, topic []byte, after uint64) error {
	_, at, err := log.Head(ctx, topic, nil)
	if err != nil {
		return err
	}
	at.Offset = min(at.Offset, after)
	return checkRetained(ctx, log, &event.ReadSpec{Scope: event.ScopeTopic, Topic: topic}, at)
}

// retainedSpec returns an unfiltered read of the same scope and topics as of, after position at.
func retainedSpec(of *event.ReadSpec, at position.Position) event.ReadSpec {
	return event.ReadSpec{Scope: of.Scope, Topic: of.Topic, Requirements: of.Requirements, From: event.Point{Kind: event.AtPosition, Position: at}}
}

// readSpecFor returns the lane's read for a checkpoint with the given Cursor.Accepted.
func (s *Pipeline) readSpecFor(expiry uint64) event.ReadSpec {
	spec := s.Spec
	spec.Requirements.AcceptedExpiry = expiry
	return spec
}

// readScope returns the scope of a lane's reads, and the topics whose events they must not miss.
func (s *definition) readScope(l subscription.Lane) event.ReadSpec {
	patterns := s.spec.Patterns()
	if s.deliversActions() || len(patterns) == 1 && event.CheckTopic(patterns[0]) == nil && s.scopes == nil {
		return event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(patterns[0])}
	}
	needs := event.ReadRequirements{Topics: patterns}
	if s.scopes != nil {
		needs.Topics = s.scopes[s.scope(l)].Topics
		for _, earlier := range s.scopes[:s.scope(l)] {
			needs.Except = append(needs.Except, earlier.Topics...)
		}
	}
	return event.ReadSpec{Scope: event.ScopeAll, Requirements: needs}
}

// trimmedPrefix is the beginning of the status reason of a lane that has stopped because retention deleted (trimmed)
// events before it delivered them.
const trimmedPrefix = "trimmed: undelivered events were deleted"

// trimmedFailure returns the failure for a subscription that lagged for longer than its retention hold. after is the
// offset that the lane had reached, and err is the log's Trimmed error. table is set if the message should also
// suggest a rebuild.
func trimmedFailure(after uint64, err error, table bool) *subscription.Failure {
	first := "the first retained event"
	if offset := errs.As(err).Details["first_offset"]; offset != "" {
		first = "offset " + offset
	}
	hint := "`gesta subscriptions restart NAME --from start` continues with the retained events"
	if table {
		hint = "`gesta subscriptions rebuild NAME` rebuilds the table from the retained events, and " + hint + " and keeps the existing rows"
	}
	return &subscription.Failure{Fault: subscription.FaultStop, NamesCommand: true, Message: fmt.Sprintf(
		"%s, from offset %d up to %s, because the subscription lagged for longer than its retention hold; %s", trimmedPrefix, after+1, first, hint)}
}
