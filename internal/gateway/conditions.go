package gateway

import (
	"bytes"
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// requireConditionTopics rejects a condition on a topic that neither exists nor is written by the commit. It would
// always be met, so a misspelled name would disable a rule.
func (a *appender) requireConditionTopics(ctx context.Context, commit *event.Commit) error {
	for i := range commit.Conditions {
		topic := commit.Conditions[i].Topic
		if slices.ContainsFunc(commit.Streams, func(s event.Append) bool { return bytes.Equal(s.Topic, topic) }) {
			continue
		}
		switch _, exists, err := a.log.Topic(ctx, topic); {
		case err != nil:
			return err
		case !exists:
			return event.ConditionError(i, errs.NotFound, "names topic %s, which does not exist; check the name, or create it with: gesta topics create %s", topic, topic).
				With("topic", string(topic))
		}
	}
	return nil
}

// resumeSearch resubmits an append whose search for an event that fails a condition is incomplete, and reports whether
// it did. Other appends run between the attempts. If the deadline ends the search, it replaces the call's error with one
// that states the cause.
func (a *appender) resumeSearch(c *Call) bool {
	commit, err := c.inner.Commit, c.inner.Err
	if len(commit.Conditions) == 0 || errs.CodeOf(err) != errs.Busy {
		return false
	}
	next := commit.Resumed(err)
	if !a.clock.Now().Before(c.Deadline) && (next != nil || commit != c.Commit) {
		c.inner.Err = errs.New(errs.Busy, "deadline exceeded while searching for events that fail a condition; nothing was written; set the condition's after, use more selective tags, or allow more time").
			With("field", "conditions")
		return false
	}
	if next == nil {
		return false
	}
	c.inner = event.Call{Commit: next, Deadline: c.Deadline, Done: a.finish, User: c}
	go a.resubmit(c, errs.New(errs.Unavailable, "a topic of the append is being created or deleted; nothing was written, retry"))
	return true
}
