package cli

import (
	"context"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// outages prints what the client logs while it waits for a server: one line for each outage. Each try is passed on to
// lost.
type outages struct{ *app }

func (outages) Enabled(context.Context, slog.Level) bool { return true }
func (o outages) WithAttrs([]slog.Attr) slog.Handler     { return o }
func (o outages) WithGroup(string) slog.Handler          { return o }

// Handle is slog.Handler's.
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

// patience ends a command that waits for longer than --timeout allows.
type patience struct {
	most   time.Duration
	giveUp context.CancelCauseFunc
	timer  *time.Timer // nil while all is well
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
