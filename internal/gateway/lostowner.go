package gateway

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// An entity that runs on its shard's leader loses its owner with that leader, although its handler is still attached to
// the other replicas. Not every caller retries, so its requests wait for the next owner, as appends do.

// followsLeader reports whether the entities of a kind move with their shard's leader.
func (er *entityRouter) followsLeader(kind string) bool {
	return er.dispatcher != nil && er.dispatcher.FollowsLeader(kind)
}

// mayResend reports whether a command that its owner has not answered may be sent again. That happens only once,
// because the command may be the cause.
func (er *entityRouter) mayResend(c *entity.Call) bool {
	return !c.Resent && er.followsLeader(c.Kind)
}

// resend dispatches a command that may have been executed, and that its ID deduplicates. The first attempt may yet be
// committed, so if this one fails, the caller gets unknown, the error of the first.
func (er *entityRouter) resend(c *entity.Call, unknown error) {
	done := c.Done
	c.Resent = true
	c.Done = func(c *entity.Call) {
		c.Done = done
		if c.Err != nil {
			c.Err = unknown
		}
		done(c)
	}
	er.retries.put(c, forwardRetryInterval, er.dispatch)
}

// lastOwnerRetry returns the time until which a state query is repeated if its owner is lost, or zero if it is not.
func (er *entityRouter) lastOwnerRetry(ctx context.Context, kind string) time.Time {
	if !er.followsLeader(kind) {
		return time.Time{}
	}
	now := er.clock.Now()
	end := now.Add(DefaultTimeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		end = deadline
	}
	return InnerDeadline(now, end).Add(-forwardRetryInterval)
}

// isOwnerLost reports whether an error of remoteState concerns the node. Those that concern a handler have a reason.
func isOwnerLost(e *errs.Error) bool {
	reason := e.Details["reason"]
	return e.Code == errs.Unavailable && (reason == "" || reason == "draining")
}
