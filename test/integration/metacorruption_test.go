package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// flipBit flips one bit in a file, at offset at or, if at is negative, near the end of its data.
func flipBit(t *testing.T, name string, at int) {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if at < 0 {
		for at = len(b) - 1; b[at] == 0; at-- {
		}
		at -= 200 // before the part that would look like a torn write
	}
	b[at] ^= 4
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A node with a corrupt meta log recovers automatically, finding its peers through the intact part of the log or
// through its settings. A standalone node explains the remedy instead.
func TestCorruptMetaGroupRecovers(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 3)
		log := filepath.Join(c.Node("n3").Config.Data, "meta", "00000000000000000001.seg")
		seeds := c.Node("n3").Config.Cluster.Initial
		revision := uint64(3)
		for _, corruption := range []struct {
			at    int
			seeds string
		}{{-1, ""}, {20, seeds}} {
			c.Crash("n3")
			flipBit(t, log, corruption.at)
			c.Node("n3").Config.Cluster.Initial = corruption.seeds
			c.Start("n3")
			c.Await("n3 has recovered the membership", func() bool { return c.Host("n3").Meta().MemberCount() == 3 })
			c.Leader(1)
			c.appendN("n3", "a", 1)
			revision++
			c.checkHeads("a", revision)
		}

		alone := newTestCluster(t, "n1")
		alone.Start("n1")
		alone.appendN("n1", "a", 1)
		alone.Crash("n1")
		flipBit(t, filepath.Join(alone.Node("n1").Config.Data, "meta", "00000000000000000001.seg"), 20)
		if err := alone.Node("n1").TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Corrupt {
			t.Fatalf("a corrupt meta group on a standalone node: %v", err)
		}
	})
}
