package command

import (
	"context"
	"log/slog"
)

// outageLogger is a slog.Handler for the messages that the client logs while it waits for a server. It prints one line
// per outage, and passes every failed attempt to OnUnreachable.
type outageLogger struct{ *App }

func (outageLogger) Enabled(context.Context, slog.Level) bool { return true }

func (o outageLogger) WithAttrs([]slog.Attr) slog.Handler { return o }

func (o outageLogger) WithGroup(string) slog.Handler { return o }

// Handle implements slog.Handler.
func (o outageLogger) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	r.Attrs(func(a slog.Attr) bool {
		line += ": " + a.Value.String()
		return true
	})
	if o.OnUnreachable != nil {
		o.OnUnreachable(line)
	}
	if r.Level >= slog.LevelWarn {
		o.Note("gesta: %s", line)
	}
	return nil
}
