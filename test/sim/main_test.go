package sim

import (
	"runtime/debug"
	"testing"
)

// TestMain collects garbage less often, because a simulation allocates quickly on a small heap.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
