package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/shard"
)

// What is read to find damage is bounded for the node, however many shards it has.
func TestShardsShareTheScrubbersBudget(t *testing.T) {
	h := New(Options{Transport: Alone{}})
	defer h.stop()
	h.meta = openMeta(t, 1)
	pace := func(number uint32, bytes int) error {
		soon, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		s := h.scrubOptions(&shard.Options{Config: shard.Config{Number: number}})
		return s.Pace(soon, bytes)
	}
	if err := pace(1, scrubRate/8); err != nil {
		t.Fatal(err)
	}
	_ = pace(1, scrubRate)
	if err := pace(2, 1); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the second shard is not held up by what the first has read: %v", err)
	}
}

// Clients that append at any node hold back who catches up; alone, it goes as fast as it can.
func TestCatchingUpGivesWayToAppends(t *testing.T) {
	load := func(appends ...float64) (nodes []Node) {
		for _, a := range appends {
			nodes = append(nodes, Node{Health: Health{Load: Load{Appends: a}}})
		}
		return nodes
	}
	if got := catchUpRate(load(0, idleAppendRate, 0)); got != catchUpRateIdle {
		t.Errorf("with hardly an append: %d", got)
	}
	if got := catchUpRate(load(0, idleAppendRate, 1)); got != catchUpRateBusy {
		t.Errorf("beside appends: %d", got)
	}
}
