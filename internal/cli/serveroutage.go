package cli

import (
	"context"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// outageLogger is a slog.Handler for the messages that the client logs while it waits for a server. It prints one line
// per outage, and passes every failed attempt to onUnreachable.
type outageLogger struct{ *app }

func (outageLogger) Enabled(context.Context, slog.Level) bool { return true }
func (o outageLogger) WithAttrs([]slog.Attr) slog.Handler     { return o }
func (o outageLogger) WithGroup(string) slog.Handler          { return o }

// Handle implements slog.Handler.
func (o outageLogger) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	r.Attrs(func(a slog.Attr) bool {
		line += ": " + a.Value.String()
		return true
	})
	if o.onUnreachable != nil {
		o.onUnreachable(line)
	}
	if r.Level >= slog.LevelWarn {
		o.note("gesta: %s", line)
	}
	return nil
}

// outageTimer cancels a command when an outage lasts longer than --timeout.
type outageTimer struct {
	timeout time.Duration
	cancel  context.CancelCauseFunc
	timer   *time.Timer // nil unless an outage is in progress
}

// begin starts the timer, unless an outage is already in progress. why becomes part of the timeout error.
func (t *outageTimer) begin(why string) {
	if t.timer == nil {
		t.timer = time.AfterFunc(t.timeout, func() {
			t.cancel(errs.New(errs.Unavailable, "timed out after %v (--timeout): %s", t.timeout, why))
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
