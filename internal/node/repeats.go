package node

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// dedupWindow is how long a repeated warning or error is suppressed. A failing operation may be retried many times
	// per second, and the log may be on the disk that is full.
	repeatAfter = time.Minute
	// maxLinesPerMessage limits the lines logged per dedupWindow that have the same message but different attributes.
	mostAlike = 20
	// maxTrackedLines limits how many distinct lines are remembered.
	mostLines = 1000
)

// deduplicated returns a logger that logs identical warnings and errors once a minute, with a count of the suppressed
// repeats.
func quiet(l *slog.Logger) *slog.Logger {
	return slog.New(&repeats{Handler: l.Handler(), said: &said{lines: map[string]*saying{}}})
}

// dedupHandler is a slog.Handler that suppresses recently logged warnings and errors.
type repeats struct {
	slog.Handler
	with string // encodes the attributes and groups from With and WithGroup
	said *said
}

// recentLines tracks recently logged lines. All loggers of a node share it.
type said struct {
	mu    sync.Mutex
	lines map[string]*saying
}

// lineStats counts the occurrences of one line, or of all lines with one message.
type saying struct {
	since         time.Time
	times, missed int
}

// Handle implements slog.Handler.
func (h *repeats) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelWarn {
		return h.Handler.Handle(ctx, r)
	}
	var line strings.Builder
	line.WriteString(h.with)
	r.Attrs(func(a slog.Attr) bool {
		line.WriteString("\x00" + a.String())
		return true
	})
	missed, again := h.said.before(r.Time, r.Level.String()+r.Message, line.String())
	if again {
		return nil
	}
	if missed > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("repeated", missed))
	}
	return h.Handler.Handle(ctx, r)
}

// observe records a line and reports whether to suppress it, because the same line or too many with the same message
// were logged recently. If the line is to be logged, observe also returns how many repeats were suppressed before it.
func (s *said) before(now time.Time, message, rest string) (missed int, again bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) >= mostLines {
		s.forget(now)
	}
	line, alike := s.at(message+"\x00"+rest, now), s.at(message, now)
	if line.times > 0 || alike.times >= mostAlike {
		line.missed++
		return 0, true
	}
	line.times, alike.times = 1, alike.times+1
	missed, line.missed = line.missed, 0
	return missed, false
}

// stats returns the counters of a line. The first occurrence after the current window has ended starts a new window.
func (s *said) at(line string, now time.Time) *saying {
	one := s.lines[line]
	if one == nil {
		one = &saying{since: now}
		s.lines[line] = one
	}
	if now.Sub(one.since).Abs() >= repeatAfter {
		one.since, one.times = now, 0
	}
	return one
}

// evict drops expired entries, or all entries if that does not free enough space.
func (s *said) forget(now time.Time) {
	for line, one := range s.lines {
		if now.Sub(one.since).Abs() >= repeatAfter {
			delete(s.lines, line)
		}
	}
	if len(s.lines) >= mostLines {
		clear(s.lines)
	}
}

// WithAttrs implements slog.Handler.
func (h *repeats) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := h.with
	for _, a := range attrs {
		with += "\x00" + a.String()
	}
	return &repeats{h.Handler.WithAttrs(attrs), with, h.said}
}

// WithGroup implements slog.Handler.
func (h *repeats) WithGroup(name string) slog.Handler {
	return &repeats{h.Handler.WithGroup(name), h.with + "\x00" + strconv.Quote(name), h.said}
}
