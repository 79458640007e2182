package testkit

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Bubble runs a test in a synctest bubble. Use it instead of synctest.Test.
//
// Under the race detector, the process is limited to one CPU while a bubble runs. In Go 1.26, all timers of a bubble share
// one race detector context, and the process crashes with "ThreadSanitizer: CHECK failed" if two threads fire such timers
// at once (https://go.dev/issue/78156). Races are still found, because the detector does not rely on parallel execution.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if raceDetector() {
		defer useOneCPU()()
	}
	synctest.Test(t, test)
}

// oneCPU counts the running callers of useOneCPU.
var oneCPU struct {
	sync.Mutex
	users    int
	previous int // GOMAXPROCS before the first user
}

// useOneCPU sets GOMAXPROCS to 1 until every caller has called its release function.
func useOneCPU() (release func()) {
	oneCPU.Lock()
	defer oneCPU.Unlock()
	if oneCPU.users++; oneCPU.users == 1 {
		oneCPU.previous = runtime.GOMAXPROCS(1)
	}
	return func() {
		oneCPU.Lock()
		defer oneCPU.Unlock()
		if oneCPU.users--; oneCPU.users == 0 {
			runtime.GOMAXPROCS(oneCPU.previous)
		}
	}
}
