package node

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// sayer logs lines at times of its own.
type sayer struct {
	t   *testing.T
	now time.Time
	log *slog.Logger
	out strings.Builder
}

func newSayer(t *testing.T) *sayer {
	s := &sayer{t: t, now: time.Unix(0, 0)}
	s.log = deduplicated(slog.New(slog.NewTextHandler(&s.out, nil)))
	return s
}

func (s *sayer) say(level slog.Level, text string, shard int, why string) {
	r := slog.NewRecord(s.now, level, text, 0)
	r.Add("error", why)
	if err := s.log.With("shard", shard).Handler().Handle(s.t.Context(), r); err != nil {
		s.t.Fatal(err)
	}
}

// What fails many times a second is logged once a minute, with how often it was repeated; what is new is logged at once.
func TestRepeatsAreLoggedOnceAMinute(t *testing.T) {
	s := newSayer(t)
	for range 600 { // two minutes
		s.say(slog.LevelError, "not sealed", 1, "no space left on device")
		s.say(slog.LevelInfo, "as often as it comes", 1, "")
		s.now = s.now.Add(200 * time.Millisecond)
	}
	s.say(slog.LevelError, "not sealed", 2, "no space left on device")
	s.say(slog.LevelError, "not sealed", 1, "permission denied")
	out := s.out.String()
	if n := strings.Count(out, "no space"); n != 3 || !strings.Contains(out, "repeated=299") {
		t.Errorf("the error was logged %d times:\n%s", n, out)
	}
	if strings.Count(out, "as often") != 600 || !strings.Contains(out, "permission denied") {
		t.Error("something else is missing")
	}
}

// Lines that differ in a number each time are no way around it, and no matter how many there are, few are remembered.
func TestLinesThatAreAlike(t *testing.T) {
	s := newSayer(t)
	for i := range maxTrackedLines - 1 {
		s.say(slog.LevelWarn, "refused", i, "")
	}
	if n := strings.Count(s.out.String(), "refused"); n != maxLinesPerMessage {
		t.Errorf("%d lines are alike", n)
	}
	for i := range 3 * maxTrackedLines {
		s.say(slog.LevelWarn, "refused", i, "")
	}
	if said := s.log.Handler().(*dedupHandler).recent; len(said.lines) > maxTrackedLines+1 {
		t.Errorf("%d lines are remembered", len(said.lines))
	}
}
