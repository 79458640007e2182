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
	dedupWindow = time.Minute
	// maxLinesPerMessage limits the lines logged per dedupWindow that have the same message but different attributes.
	maxLinesPerMessage = 20
	// maxTrackedLines limits how many distinct lines are remembered.
	maxTrackedLines = 1000
)

// deduplicated returns a logger that logs identical warnings and errors once a minute, with a count of the suppressed
// repeats.
func deduplicated(l *slog.Logger) *slog.Logger {
	return slog.New(&dedupHandler{Handler: l.Handler(), recent: &recentLines{lines: map[string]*lineStats{}}})
}

// dedupHandler is a slog.Handler that suppresses recently logged warnings and errors.
type dedupHandler struct {
	slog.Handler
	attrsKey string // encodes the attributes and groups from With and WithGroup
	recent   *recentLines
}

// recentLines tracks recently logged lines. All loggers of a node share it.
type recentLines struct {
	mu    sync.Mutex
	lines map[string]*lineStats
}

// lineStats counts the occurrences of one line, or of all lines with one message.
type lineStats struct {
	since             time.Time
	times, suppressed int
}

// Handle implements slog.Handler.
func (h *dedupHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelWarn {
		return h.Handler.Handle(ctx, r)
	}
	var line strings.Builder
	line.WriteString(h.attrsKey)
	r.Attrs(func(a slog.Attr) bool {
		line.WriteString("\x00" + a.String())
		return true
	})
	missed, suppress := h.recent.observe(r.Time, r.Level.String()+r.Message, line.String())
	if suppress {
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
func (s *recentLines) observe(now time.Time, message, rest string) (missed int, suppress bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) >= maxTrackedLines {
		s.evict(now)
	}
	line, similar := s.stats(message+"\x00"+rest, now), s.stats(message, now)
	if line.times > 0 || similar.times >= maxLinesPerMessage {
		line.suppressed++
		return 0, true
	}
	line.times, similar.times = 1, similar.times+1
	missed, line.suppressed = line.suppressed, 0
	return missed, false
}

// stats returns the counters of a line. The first occurrence after the current window has ended starts a new window.
func (s *recentLines) stats(line string, now time.Time) *lineStats {
	one := s.lines[line]
	if one == nil {
		one = &lineStats{since: now}
		s.lines[line] = one
	}
	if now.Sub(one.since).Abs() >= dedupWindow {
		one.since, one.times = now, 0
	}
	return one
}

// evict drops expired entries, or all entries if that does not free enough space.
func (s *recentLines) evict(now time.Time) {
	for line, one := range s.lines {
		if now.Sub(one.since).Abs() >= dedupWindow {
			delete(s.lines, line)
		}
	}
	if len(s.lines) >= maxTrackedLines {
		clear(s.lines)
	}
}

// WithAttrs implements slog.Handler.
func (h *dedupHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	key := h.attrsKey
	for _, a := range attrs {
		key += "\x00" + a.String()
	}
	return &dedupHandler{h.Handler.WithAttrs(attrs), key, h.recent}
}

// WithGroup implements slog.Handler.
func (h *dedupHandler) WithGroup(name string) slog.Handler {
	return &dedupHandler{h.Handler.WithGroup(name), h.attrsKey + "\x00" + strconv.Quote(name), h.recent}
}
