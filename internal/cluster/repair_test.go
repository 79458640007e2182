package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// The scrub rate limit applies to the whole node, however many shards it has.
func TestShardsShareScrubRateLimit(t *testing.T) {
	h := New(Options{Transport: NoPeers{}})
	defer h.life.stop()
	h.meta = openMeta(t, 1)
	pace := func(number uint32, bytes int, timeout time.Duration) error {
		soon, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		s := h.repairer.scrubOptions(&shard.Options{Config: shard.Config{Number: number}})
		return s.Limiter(soon, bytes)
	}
	if err := pace(1, scrubRate/8, testkit.Timeout); err != nil {
		t.Fatal(err)
	}
	_ = pace(1, 60*scrubRate, time.Millisecond)
	if err := pace(2, 1, 100*time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the second shard was not throttled by the first shard's reads: %v", err)
	}
}

// Appends on any node throttle catching up. In an idle cluster it runs at full speed.
func TestCatchUpYieldsToAppends(t *testing.T) {
	load := func(appends ...float64) (nodes []Node) {
		for _, a := range appends {
			nodes = append(nodes, Node{Health: Health{Load: Load{Appends: a}}})
		}
		return nodes
	}
	if got := catchUpRate(load(0, idleAppendRate, 0)); got != catchUpRateIdle {
		t.Errorf("idle rate = %d", got)
	}
	if got := catchUpRate(load(0, idleAppendRate, 1)); got != catchUpRateBusy {
		t.Errorf("busy rate = %d", got)
	}
}
