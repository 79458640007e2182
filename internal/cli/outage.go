package cli

import (
	"context"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// outageLogger is a slog.Handler for the messages that the client logs while it waits for a server. It prints one line
// per outage, and passes every failed attempt to onUnreachable.
type outages struct{ *app }

func (outages) Enabled(context.Context, slog.Level) bool { return true }
func (o outages) WithAttrs([]slog.Attr) slog.Handler     { return o }
func (o outages) WithGroup(string) slog.Handler          { return o }

// Handle implements slog.Handler.
func (o outages) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	r.Attrs(func(a slog.Attr) bool {
		line += ": " + a.Value.String()
		return true
	})
	if o.lost != nil {
		o.lost(line)
	}
	if r.Level >= slog.LevelWarn {
		o.note("gesta: %s", line)
	}
	return nil
}

// outageTimer cancels a command when an outage lasts longer than --timeout.
type patience struct {
	most   time.Duration
	giveUp context.CancelCauseFunc
	timer  *time.Timer // nil unless an outage is in progress
}

func (p *patience) begin(why string) {
	if p.timer == nil {
		p.timer = time.AfterFunc(p.most, func() {
			p.giveUp(errs.New(errs.Unavailable, "timed out after %v (--timeout): %s", p.most, why))
		})
	}
}

func (p *patience) end() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}
