package node

import (
	"testing"

	"github.com/gesta-db/gesta/internal/health"
)

// A kind has a problem until the breakers of all its handler processes have closed.
func TestOpenBreakerIsProblem(t *testing.T) {
	n := &Node{metrics: newMetrics(), engine: &engine{}}
	listener := n.entityListener()
	for i, step := range []struct{ open, want bool }{{true, true}, {true, true}, {false, true}, {false, false}} {
		listener.Breaker("cart", step.open)
		got := n.breakers.problems()
		if len(got) > 0 != step.want || step.want && (got[0].Code != health.HandlerFailing || got[0].Subject != "cart") {
			t.Errorf("step %d: %+v", i, got)
		}
	}
}
