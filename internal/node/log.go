package node

import (
	"io"
	"log/slog"
	"os"
	"strings"

	"golang.org/x/term"
)

// NewLogger returns a logger configured by the log settings. By default it writes text if w is a terminal, and JSON
// otherwise.
func (c *Config) NewLogger(w io.Writer) *slog.Logger {
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.LogLevel)); err != nil {
		level = slog.LevelInfo // unreachable after Validate
	}
	options := &slog.HandlerOptions{Level: level}
	if c.LogFormat == "text" || c.LogFormat == "auto" && isTerminal(w) {
		return slog.New(redactingHandler{slog.NewTextHandler(w, options)})
	}
	return slog.New(redactingHandler{slog.NewJSONHandler(w, options)})
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// logSettings logs the effective configuration: every server setting, and the limits that differ from their defaults.
func (c *Config) logSettings(log *slog.Logger) {
	var attrs []any
	unchanged := 0
	for _, f := range Fields() {
		if isLimit(f) && f.Get(c) == f.Default {
			unchanged++
			continue
		}
		attrs = append(attrs, f.Name, f.Effective(c))
	}
	log.Info("settings", append(attrs, "limits_at_default", unchanged)...)
}

func isLimit(f Field) bool { return strings.HasPrefix(f.Name, "limits.") }
