package decide

import (
	"context"
	"time"
)

// timeBudget holds a command's time limits. ctx is canceled after remaining, and each call to the write handler is
// limited to callTimeout.
type allowance struct {
	ctx        context.Context
	each, left time.Duration
}

// callContext returns the context for one call. Its deadline is propagated to the write handler.
func (a allowance) call() (context.Context, context.CancelFunc) {
	if a.each < a.left {
		return context.WithTimeout(a.ctx, a.each)
	}
	return told{a.ctx, time.Now().Add(a.each)}, func() {}
}

// deadlineContext reports a deadline without starting a timer. None is needed, because the parent context is canceled
// earlier, when the command times out.
type told struct {
	context.Context
	deadline time.Time
}

// Deadline implements context.Context.
func (t told) Deadline() (time.Time, bool) { return t.deadline, true }
