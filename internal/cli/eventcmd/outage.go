package eventcmd

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// outageTimer cancels a command when an outage lasts longer than --timeout.
type outageTimer struct {
	timeout time.Duration
	cancel  context.CancelCauseFunc
	timer   *time.Timer // nil unless an outage is in progress
}

// begin starts the timer, unless an outage is already in progress. reason becomes part of the timeout error.
func (t *outageTimer) begin(reason string) {
	if t.timer == nil {
		t.timer = time.AfterFunc(t.timeout, func() {
			t.cancel(errs.New(errs.Unavailable, "timed out after %v (--timeout): %s", t.timeout, reason))
		})
	}
}

// end stops the timer because the server has responded.
func (t *outageTimer) end() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
