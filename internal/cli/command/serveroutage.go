package command

import (
	"context"
	"log/slog"
)

// outageLogger is a slog.Handler for the messages that the client logs while it waits for a server. It prints one line
// per outage, and passes every failed attempt to OnUnreachable. It drops the server's warnings, which have a code,
// because the commands print them with their results.
type outageLogger struct{ *App }

func (outageLogger) Enabled(context.Context, slog.Level) bool { return true }

func (o outageLogger) WithAttrs([]slog.Attr) slog.Handler { return o }

func (o outageLogger) WithGroup(string) slog.Handler { return o }

// Handle implements slog.Handler.
func (o outageLogger) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	fromServer := false
	r.Attrs(func(a slog.Attr) bool {
		line += ": " + a.Value.String()
		fromServer = fromServer || a.Key == "code"
		return true
	})
	if fromServer {
		return nil
	}
	if o.OnUnreachable != nil {
		o.OnUnreachable(line)
	}
	if r.Level >= slog.LevelWarn {
		o.Note("gesta: %s", line)
	}
	return nil
}
