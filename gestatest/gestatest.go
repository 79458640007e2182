// Package gestatest starts an in-process Gesta node for a test.
//
//	func TestOrders(t *testing.T) {
//		n := gestatest.Open(t)
//		orders := NewService(n.Client())
//		…
//	}
//
// The node is the same as one started by `gesta serve`, with a temporary data directory and free ports. Other programs
// can connect to it at n.Addr() and n.HTTPAddr(). It starts in a fraction of a second, uses a few MiB of disk, and is
// removed when the test ends. Its limits are lower than the defaults: 256 KiB per event, and 512 KiB and 256 events per
// commit.
//
// To test an entity's logic without a node, use client/entitytest.
package gestatest

import (
	"context"
	"log/slog"
	"maps"
	"testing"

	"github.com/gesta-db/gesta"
)

// small holds limits that keep the data directory small and quick to create.
var small = map[string]string{
	"limits.event_bytes": "256KiB", "limits.state_bytes": "256KiB", "limits.commit_bytes": "512KiB", "limits.commit_events": "256", "limits.segment_bytes": "5MiB",
}

// Open starts a node and closes it when the test ends. Each of changes can modify the options, for example to reuse the
// data directory of a closed node or to override individual settings. The node's warnings go to the test's output.
func Open(t testing.TB, changes ...func(*gesta.Options)) *gesta.Node {
	t.Helper()
	o := gesta.Options{Settings: maps.Clone(small), Logger: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))}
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
