// Package testkit contains the fixtures that the tests of many packages share: test tiers, polling, addresses,
// virtual time and random seeds. It imports no server code, so the client's tests can use it.
package testkit

import (
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/ports"
)

// Timeout bounds a wait for something that must happen. It only ends a test that would otherwise hang, so it is far
// longer than the slowest machine needs.
const Timeout = 2 * time.Minute

// StartTimeout replaces Timeout in a wait that can include the start of a database server or an application. For example,
// the Java starter takes about ten seconds on an idle machine, and can take two minutes during the integration tier.
const StartTimeout = 10 * time.Minute

// Slow skips the test under -short, which is the quick tier (make test). Call it in a fixture where possible. The
// reason says what makes the test slow.
func Slow(t testing.TB, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("not in the quick tier: " + reason)
	}
}

// Scale returns n, or a tenth of it (at least 1) under -short. Use it for numbers of seeds and rounds.
func Scale(n int) int {
	if testing.Short() {
		return max(n/10, 1)
	}
	return n
}

// Seeds is like Scale for deterministic simulations. They also run a tenth of their seeds under the race detector, which
// slows them down severalfold.
func Seeds(n int) int {
	if raceDetector() {
		return max(n/10, 1)
	}
	return Scale(n)
}

// raceDetector reports whether the test binary was built with the race detector.
var raceDetector = sync.OnceValue(func() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
})

// Eventually polls until condition returns true, and fails the test after Timeout.
func Eventually(t testing.TB, description string, condition func() bool) {
	t.Helper()
	if !Poll(condition) {
		t.Fatalf("timed out after %v waiting for: %s", Timeout, description)
	}
}

// Poll calls condition until it returns true, and reports whether it did so within Timeout. The interval grows with the
// time that has passed, so a long wait is cheap.
func Poll(condition func() bool) bool {
	return poll(Timeout, condition, func(waited time.Duration) time.Duration {
		return min(time.Millisecond+waited/16, 100*time.Millisecond)
	})
}

// PollFor is like Poll with another timeout and longer intervals, for work that can be minutes away.
func PollFor(timeout time.Duration, condition func() bool) bool {
	return poll(timeout, condition, func(waited time.Duration) time.Duration {
		return min(50*time.Millisecond+waited/4, 5*time.Second)
	})
}

func poll(timeout time.Duration, condition func() bool, interval func(waited time.Duration) time.Duration) bool {
	start := time.Now()
	for !condition() {
		waited := time.Since(start)
		if waited >= timeout {
			return false
		}
		<-time.After(interval(waited))
	}
	return true
}

// FreeAddr returns a loopback address that stays reserved for the test, also while no server listens on it.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return "127.0.0.1:" + strconv.Itoa(FreePorts(t, 1))
}

// FreePorts reserves count consecutive loopback ports for the test and returns the first.
func FreePorts(t testing.TB, count int) int {
	t.Helper()
	first, release, err := ports.Reserve("127.0.0.1", count)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return first
}

// Chaos marks a test that kills or freezes processes at random. It skips the test under -short and logs the seed of
// Random.
func Chaos(t testing.TB) {
	t.Helper()
	Slow(t, "kills processes at random")
	t.Logf("TEST_SEED=%d", seed)
}

// Random is the source of random choices in chaos tests. It is safe for concurrent use. Setting TEST_SEED repeats its
// sequence, though not the scheduling of the processes under test.
var Random = rand.New(&lockedSource{source: rand.NewPCG(seed, 0)})

// Seed returns the value of TEST_SEED, or a random number for the process if it is not set.
func Seed() uint64 { return seed }

var seed = func() uint64 {
	given := os.Getenv("TEST_SEED")
	if given == "" {
		return rand.Uint64()
	}
	n, err := strconv.ParseUint(given, 10, 64)
	if err != nil {
		panic("invalid TEST_SEED: " + err.Error())
	}
	return n
}()

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
