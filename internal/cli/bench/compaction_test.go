package bench

import (
	"testing"
	"time"
)

// The last segment waits for a minute, and its events then disappear a few seconds before its bytes do.
func TestLogSizeIsNotStableAfterARemoval(t *testing.T) {
	start := time.Unix(0, 0)
	size := logSize{events: 1000, bytes: 64 << 20, since: start}
	removed := start.Add(time.Minute)
	if size.isStable(10, 64<<20, removed) {
		t.Error("the size from before the removal counts as final")
	}
	if size.isStable(10, 1<<20, removed.Add(time.Second)) || !size.isStable(10, 1<<20, removed.Add(time.Second+stablePeriod)) {
		t.Error("the new size does not become stable after one period")
	}
}
