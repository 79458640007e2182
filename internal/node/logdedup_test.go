package node

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// timedLogger logs records with timestamps that the test controls.
type timedLogger struct {
	t   *testing.T
	now time.Time
	log *slog.Logger
	out strings.Builder
}

func newTimedLogger(t *testing.T) *timedLogger {
	s := &timedLogger{t: t, now: time.Unix(0, 0)}
	s.log = deduplicated(slog.New(slog.NewTextHandler(&s.out, nil)))
	return s
}

func (s *timedLogger) logAt(level slog.Level, text string, shard int, reason string) {
	r := slog.NewRecord(s.now, level, text, 0)
	r.Add("error", reason)
	if err := s.log.With("shard", shard).Handler().Handle(s.t.Context(), r); err != nil {
		s.t.Fatal(err)
	}
}

// A repeated error is logged once a minute with its repeat count, and a new error is logged immediately.
func TestDuplicateLinesAreSuppressed(t *testing.T) {
	s := newTimedLogger(t)
	for range 600 { // two minutes
		s.logAt(slog.LevelError, "not sealed", 1, "no space left on device")
		s.logAt(slog.LevelInfo, "as often as it comes", 1, "")
		s.now = s.now.Add(200 * time.Millisecond)
	}
	s.logAt(slog.LevelError, "not sealed", 2, "no space left on device")
	s.logAt(slog.LevelError, "not sealed", 1, "permission denied")
	out := s.out.String()
	if n := strings.Count(out, "no space"); n != 3 || !strings.Contains(out, "repeated=299") {
		t.Errorf("the error was logged %d times:\n%s", n, out)
	}
	if strings.Count(out, "as often") != 600 || !strings.Contains(out, "permission denied") {
		t.Error("unrelated lines were suppressed")
	}
}

// Varying an attribute does not bypass the limit, and the number of tracked lines stays bounded.
func TestSimilarLinesAreLimited(t *testing.T) {
	s := newTimedLogger(t)
	for i := range maxTrackedLines - 1 {
		s.logAt(slog.LevelWarn, "refused", i, "")
	}
	if n := strings.Count(s.out.String(), "refused"); n != maxLinesPerMessage {
		t.Errorf("%d lines with the same message were logged", n)
	}
	for i := range 3 * maxTrackedLines {
		s.logAt(slog.LevelWarn, "refused", i, "")
	}
	if message := s.log.Handler().(*dedupHandler).recent; len(message.lines) > maxTrackedLines+1 {
		t.Errorf("%d lines are tracked", len(message.lines))
	}
}
