package integration

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A node loses an old segment while it is down, and the others rewrite their copies for an erasure, so the original
// file no longer exists anywhere. When the node returns, it must fetch the rewritten segment and the log entries that
// it depends on.
func TestRepairAfterErasure(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		people := c.Client("n1")
		for _, key := range []string{"c-0", "c-1", "c-2"} {
			if _, err := people.Append(testcluster.Context(t), client.Append{Topic: "customers", Key: key, Events: []client.Event{{Type: "Registered"}}}); err != nil {
				t.Fatal(err)
			}
		}
		erase := func(key string) {
			t.Helper()
			if _, err := people.Erase(testcluster.Context(t), "customers", []string{key}, client.EraseOptions{Now: true}); err != nil {
				t.Fatal(err)
			}
		}
		erase("c-0")
		c.Await("the segment is rewritten on every node", func() bool {
			return c.firstSegmentGeneration("n1") > 0 && c.firstSegmentGeneration("n2") > 0 && c.firstSegmentGeneration("n3") > 0
		})
		c.Crash("n3")
		before := c.firstSegmentGeneration("n1")
		erase("c-1")
		c.Await("another removal", func() bool { return c.firstSegmentGeneration("n1") > before && c.firstSegmentGeneration("n2") > before })

		segments, err := filepath.Glob(filepath.Join(c.Node("n3").Config.Data, "shards", "0001", "*.seg"))
		if err != nil || len(segments) < 2 {
			t.Fatal(segments, err)
		}
		if err := os.Remove(slices.Min(segments)); err != nil {
			t.Fatal(err)
		}
		c.Start("n3")
		c.Await("the receipt is complete", func() bool { return receipt(t, people).State == "erased" })
		if c.firstSegmentGeneration("n3") <= before {
			t.Error("n3 still has the erased events")
		}
	})
}

// firstSegmentGeneration returns the generation of a node's first segment of shard 1.
func (c *testCluster) firstSegmentGeneration(name string) uint64 {
	s := c.Host(name).Local(1)
	if s == nil {
		return 0
	}
	if segments := s.Segments(); len(segments) > 0 {
		return segments[0].Generation
	}
	return 0
}
