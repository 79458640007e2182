package testcluster

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

// latency is the one-way delay of the in-memory network. Without one, a loop of requests would stop the virtual clock.
const latency = time.Millisecond

// Run runs a test in virtual time, on an in-memory network. Call t.Run and t.Parallel outside it.
func Run(t *testing.T, test func(*testing.T)) {
	t.Helper()
	testkit.VirtualTime(t, func(t *testing.T) {
		testkit.SetLatency(t, latency)
		test(t)
	})
}

// Context returns a context that ends with the test, or after testkit.Timeout.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// nodeCounts maps each running test to the number of its nodes, as an *atomic.Uint64.
var nodeCounts sync.Map

// newIncarnations returns the source of replica IDs for the next node of a test. The name distinguishes the nodes that
// one test starts in separate processes.
func newIncarnations(t testing.TB, name string) func() uint64 {
	count, loaded := nodeCounts.LoadOrStore(t, new(atomic.Uint64))
	if !loaded {
		t.Cleanup(func() { nodeCounts.Delete(t) })
	}
	stream := fnv.New64a()
	fmt.Fprintln(stream, t.Name(), name, count.(*atomic.Uint64).Add(1))
	return rand.New(rand.NewPCG(testkit.Seed(), stream.Sum64())).Uint64
}
