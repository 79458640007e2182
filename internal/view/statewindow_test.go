package view

import (
	"testing"
	"time"
)

func TestStateWindow(t *testing.T) {
	var w stateWindow
	now := time.Unix(0, 0)
	for _, c := range []struct {
		name     string
		busy     bool
		took     time.Duration
		revision uint64
		want     int
	}{
		{"idle", false, idleStateLatency, 1, maxStateWindow},
		{"commands are running", true, idleStateLatency, 1, minStateWindow},
		{"fast despite commands", true, busyStateLatency, 1, maxStateWindow},
		{"longer streams", false, 0, maxWindowEvents / 16, 16},
		{"the longest streams", false, 0, 1 << 63, minStateWindow},
		{"slow handler", false, time.Second, 1, minStateWindow},
	} {
		w.busyUntil = now
		if c.busy {
			w.busyUntil = now.Add(busyPeriod)
		}
		for range maxStateWindow {
			w.observe(c.took, now)
		}
		size := 0
		for w.acquire(c.revision) {
			size++
		}
		for range size {
			w.release(c.revision)
		}
		if size != c.want {
			t.Errorf("%s: %d states at once, want %d", c.name, size, c.want)
		}
	}
}
