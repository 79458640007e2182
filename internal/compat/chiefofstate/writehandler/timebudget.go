package writehandler

import (
	"context"
	"time"
)

// timeBudget holds a command's time limits. ctx is canceled after remaining, and each call to the write handler is
// limited to callTimeout.
type timeBudget struct {
	ctx                    context.Context
	callTimeout, remaining time.Duration
}

// callContext returns the context for one call. Its deadline is propagated to the write handler.
func (a timeBudget) callContext() (context.Context, context.CancelFunc) {
	if a.callTimeout < a.remaining {
		return context.WithTimeout(a.ctx, a.callTimeout)
	}
	return deadlineContext{a.ctx, time.Now().Add(a.callTimeout)}, func() {}
}

// deadlineContext reports a deadline without starting a timer. None is needed, because the parent context is canceled
// earlier, when the command times out.
type deadlineContext struct {
	context.Context
	deadline time.Time
}

// Deadline implements context.Context.
func (t deadlineContext) Deadline() (time.Time, bool) { return t.deadline, true }
