package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"github.com/gesta-db/gesta/internal/base/errs"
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
	c := newTestCluster(t, "n1", "n2", "n3")
	c.start("n1", "n2", "n3")
	c.appendN("n1", "a", 3)
	log := filepath.Join(c.conf["n3"].Data, "meta", "00000000000000000001.seg")
	seeds := c.conf["n3"].Cluster.Initial
	revision := uint64(3)
	for _, corruption := range []struct {
		at    int
		seeds string
	}{{-1, ""}, {20, seeds}} {
		c.kill("n3")
		flipBit(t, log, corruption.at)
		conf := c.conf["n3"]
		conf.Cluster.Initial = corruption.seeds
		c.conf["n3"] = conf
		c.start("n3")
		c.waitUntil("n3 has recovered the membership", func() bool { return c.host("n3").Meta().MemberCount() == 3 })
		c.waitUntil("n3 is ready", func() bool { ready, _ := c.nodes["n3"].Gateway().Ready(); return ready })
		c.leader(1)
		c.appendN("n3", "a", 1)
		revision++
		c.checkHeads("a", revision)
	}

	alone := newSecondaryCluster(t, "n1")
	alone.start("n1")
	alone.appendN("n1", "a", 1)
	alone.kill("n1")
	flipBit(t, filepath.Join(alone.conf["n1"].Data, "meta", "00000000000000000001.seg"), 20)
	if _, err := node.Start(testContext(t), alone.conf["n1"]); errs.CodeOf(err) != errs.Corrupt {
		t.Fatalf("a corrupt meta group on a standalone node: %v", err)
	}
}
