package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
)

// Decide reads the events of a topic that match q, passes them to decide, and commits the events that it returns, on
// the condition that no matching event has been written since the read. Otherwise it backs off and starts over, so
// decide can run several times and must not have side effects. A missing topic has no events. If decide returns no
// appends, nothing is written and the Result is zero. Tombstones are passed to decide only if q lists their type.
//
// The deadline of ctx, or else Options.Timeout, limits the whole loop. A commit whose response is lost is resent with the
// same IDs. Decide starts over only when it is certain that the commit was not written, so at most one decision takes
// effect.
//
// Errors:
//   - Any error from decide, unchanged.
//   - CodeConflict or CodeTrimmed if the time ran out after an attempt failed with it. A conflict with an expected
//     revision, or with a guard or condition in opts, is returned without a retry. The conditions in opts are numbered
//     from 1.
//   - CodeUnknownOutcome if the last decision may have been written.
//   - The errors of [Reader.Next], [Reader.Head], [Client.Commit] and [Condition].
func (c *Client) Decide(ctx context.Context, topic string, q EventQuery, decide func(past []Recorded) ([]Append, error), opts ...AppendOption) (Result, error) {
	ctx, cancel := timeout(ctx, c.opts.Timeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	margin := deadlineMargin(time.Until(deadline))
	last := abandonedError(false, context.DeadlineExceeded) // returned when the time runs out; replaced by each conflict
	for attempt := 1; ; attempt++ {
		past, head, err := c.readMatching(ctx, topic, q)
		if err != nil && attempt > 1 && ctx.Err() != nil {
			return Result{}, last.Because(ctx.Err())
		}
		if CodeOf(err) == CodeTrimmed && errors.As(err, &last) { // retention overtook the read
			if err := sleep(ctx, retryDelay(attempt)); err != nil {
				return Result{}, last.Because(err)
			}
			continue
		}
		if err != nil {
			return Result{}, err
		}
		streams, err := decide(past)
		if err != nil || len(streams) == 0 {
			return Result{}, err
		}
		if time.Until(deadline) < margin { // a commit could only end with an unknown outcome
			return Result{}, last.Because(context.DeadlineExceeded)
		}
		unchanged := Condition(AppendCondition{Topic: topic, FailIfEventsMatch: q, After: head})
		result, err := c.commit(ctx, streams, append([]AppendOption{unchanged}, opts...))
		if !errors.As(err, &last) || !last.outdatesDecision() {
			return result, err
		}
		if err := sleep(ctx, retryDelay(attempt)); err != nil {
			return Result{}, last.Because(err)
		}
	}
}

// outdatesDecision reports whether e means that the events that Decide read have changed.
func (e *Error) outdatesDecision() bool {
	i, ok := e.condition()
	return ok && i == 0 && (e.Code == CodeConflict || e.Code == CodeTrimmed)
}

// readMatching returns the events of a topic that match q, and the head of the read. A missing topic has neither.
func (c *Client) readMatching(ctx context.Context, topic string, q EventQuery) (events []Recorded, head string, err error) {
	tombstones := slices.ContainsFunc(q.Items, func(item QueryItem) bool { return slices.Contains(item.Types, tombstone) })
	r := c.Read(ctx, TopicScope(topic), ReadOptions{Query: q})
	for e, err := range r.All() {
		if err != nil {
			if failure := (*Error)(nil); errors.As(err, &failure) && failure.Code == CodeNotFound && failure.Details["topic"] != "" {
				err = nil
			}
			return nil, "", err
		}
		if tombstones || e.Type != tombstone {
			events = append(events, *e)
		}
	}
	head, err = r.Head()
	if _, err := position.Parse(head); errors.Is(err, position.ErrSeveral) {
		return nil, "", &Error{Code: CodeInvalid, Message: "topic " + topic + " has several partitions; use a topic with one partition", Details: map[string]string{"field": "topic"}}
	}
	return events, head, err
}
