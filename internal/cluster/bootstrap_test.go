package cluster

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
)

// A wait reason is logged once, and again when it changes, but alternating reasons are rate-limited.
func TestWaitReasonIsLoggedOnChange(t *testing.T) {
	var log strings.Builder
	now := clock.NewManual(time.Unix(1, 0))
	h := New(Options{Clock: now, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	for i, c := range []struct {
		reason string
		after  time.Duration
		logged int
	}{
		{"n2", 0, 1}, {"n2", time.Hour, 1}, {"n3", time.Second, 2}, {"n2", time.Second, 2}, {"n3", time.Second, 2}, {"n2", waitLogInterval, 3},
	} {
		now.Advance(c.after)
		h.setWaitReason(c.reason)
		if got := strings.Count(log.String(), "\n"); got != c.logged || h.WaitReason() != c.reason {
			t.Errorf("%d: wait reason %s after %d log lines, want %s and %d", i, h.WaitReason(), got, c.reason, c.logged)
		}
	}
}
