// Package gestatest starts an in-process Gesta node for a test.
//
//	func TestOrders(t *testing.T) {
//		n := gestatest.Open(t, views.Enable)
//		db, err := n.Start(t.Context(), orders.Service, client.WithResources(orders.Resources))
//		…
//	}
//
// The node is the same as one started by `gesta serve`, with a temporary data directory and free ports. Other programs
// can connect to it at n.Addr() and n.HTTPAddr(). It starts in a fraction of a second, uses a few MiB of disk, and is
// removed when the test ends. Its limits are lower than the defaults: 256 KiB per event, and 512 KiB and 256 events per
// commit. It has a test clock, which [Advance] moves forward.
//
// To test an entity's logic without a node, use client/entitytest.
package gestatest

import (
	"context"
	"log/slog"
	"maps"
	"testing"
	"time"

	"github.com/gesta-db/gesta"
)

// smallLimits holds limits that keep the data directory small and quick to create.
var smallLimits = map[string]string{
	"limits.event_bytes": "256KiB", "limits.state_bytes": "256KiB", "limits.commit_bytes": "512KiB", "limits.commit_events": "256", "limits.segment_bytes": "5MiB",
}

// Open starts a node and closes it when the test ends. Each of changes can modify the options, for example to reuse the
// data directory of a closed node or to override individual settings. The node's warnings go to the test's output.
func Open(t testing.TB, changes ...func(*gesta.Options)) *gesta.Node {
	t.Helper()
	o := gesta.Options{Settings: maps.Clone(smallLimits), Logger: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))}
	o.Settings["timers.test_clock"] = "true"
	for _, change := range changes {
		change(&o)
	}
	if o.Data == "" {
		o.Data = t.TempDir()
	}
	n, err := gesta.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

// Advance moves the time of a node's timers and commands forward by d. It stops at each due time until the timers have
// fired and all resulting actions have an outcome, so timers that handlers set on the way fire too. With a d of 0, it
// only waits for the actions in progress. Timeouts, recorded times and retention keep real time, and the clock keeps
// running between calls.
//
// It does not wait for parked actions, or for timers or deliveries that are paused. It fails the test if an action
// cannot be delivered within a minute, for example because its target has no handler.
func Advance(t testing.TB, n *gesta.Node, d time.Duration) {
	t.Helper()
	if _, err := n.Client().AdvanceTime(t.Context(), d); err != nil {
		t.Fatal(err)
	}
}
