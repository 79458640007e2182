package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
)

const (
	minBackoff = 10 * time.Millisecond // about the duration of a few commits
	maxBackoff = 500 * time.Millisecond
)

// deadlineMargin returns how much earlier than the caller the server should give up, given the remaining time. The
// margin lets the server report the reason for the delay.
func deadlineMargin(rest time.Duration) time.Duration { return min(rest/8, 250*time.Millisecond) }

// retryDelay returns the delay after attempt n, counting from 1. It grows exponentially, with jitter so that callers
// that failed together do not retry together.
func retryDelay(n int) time.Duration {
	d := maxBackoff
	if n < 7 {
		d = min(minBackoff<<(n-1), maxBackoff)
	}
	return d/2 + rand.N(d/2)
}

// sleep waits for d, or until ctx is done.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// minAttemptTime is the time that must remain for a retry. With less, it could only turn a definite failure into an unknown
// outcome.
const minAttemptTime = 5 * time.Millisecond

// retryCutoff returns the time after which no retry may be sent, given a call's deadlineMargin. It is checked just
// before sending, because a retry can also be delayed by a token, a connection, flow control or a late wakeup.
func retryCutoff(deadline time.Time, margin time.Duration) time.Time {
	return deadline.Add(-max(margin/2, minAttemptTime))
}

// sleepBeforeRetry is like sleep, but waits until ctx is done if too little time would remain for another attempt.
func sleepBeforeRetry(ctx context.Context, d time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < d+minAttemptTime {
		<-ctx.Done()
		return ctx.Err()
	}
	return sleep(ctx, d)
}

// attempts accumulates the failed attempts of one call.
type attempts struct {
	n       int
	unknown *Error // an attempt that may have been written
	last    *Error // the most recent failure
}

// failed records an attempt that failed with e.
func (a *attempts) failed(e *Error) {
	a.n++
	// a timeout is less informative than the failure before it
	if a.last == nil || !e.final || e.Details["reason"] == eventwire.Cluster {
		a.last = e
	}
	if e.Code == CodeUnknownOutcome {
		a.unknown = e
	}
}

// finalError returns the error to report when e ends the call. If any attempt had an unknown outcome, so does the call,
// unless the server has since rejected it definitively.
func (a *attempts) finalError(e *Error) *Error {
	settled := e.cause == nil && !e.retryable() && !e.final
	if settled && (a.unknown == nil || e.definitive()) {
		return e
	}
	cause := e
	if a.last != nil {
		cause = a.last
	}
	if a.unknown != nil {
		cause = a.unknown
	}
	if e.Code == CodeUnknownOutcome {
		cause = e
	}
	if a.n < 2 && cause == e {
		return e
	}
	out := *cause
	out.cause = e.cause
	out.final = true
	if a.n > 1 {
		out.Message = fmt.Sprintf("%s (gave up after %d attempts)", cause.Message, a.n)
	}
	return &out
}

// withDeadlineExceeded marks e as the last attempt because the deadline is near. Another attempt could only end in a
// timeout or an unknown outcome, which is less informative.
func (e *Error) withDeadlineExceeded() *Error {
	c := *e
	c.cause = errors.Join(e.cause, context.DeadlineExceeded)
	return &c
}

// abandonedError returns the error for an attempt that the caller has stopped waiting for.
func abandonedError(sent bool, cause error) *Error {
	if sent {
		return &Error{
			Code: CodeUnknownOutcome, cause: cause, final: true,
			Message: "timed out waiting for a response; the write may have been committed, so retry with the same IDs",
		}
	}
	return &Error{Code: CodeUnavailable, cause: cause, final: true, Message: "timed out before the request was sent; nothing was written"}
}

// timeout limits ctx to d, unless it already has a deadline.
func timeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, d)
}
