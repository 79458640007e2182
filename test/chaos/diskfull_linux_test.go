package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gesta-db/gesta/client"
)

// volume is the size of each node's file system, and minFreeDisk is the space that the node must leave free.
const (
	volume      = 384 << 20
	minFreeDisk = 64 << 20
)

// TestFullDisk fills the leader's volume and then all volumes, freeing the space after each step.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	c := prepareCluster(t, clusterConfig{flags: []string{"--min-free-disk", "64MiB"}})
	for _, n := range c.nodes {
		if out, err := n.commandInNamespaces("mount", "-t", "tmpfs", "-o", fmt.Sprint("size=", volume), "none", n.data).CombinedOutput(); err != nil {
			t.Skipf("SKIPPED: no tmpfs can be mounted: %v: %s", err, out)
		}
	}
	c.start(c.nodes...)
	c.runScenario(t, scenario{name: "the leader's disk is full", maxDowntime: 8 * time.Second, do: func(r *round, _ *rand.Rand) {
		n := c.leader()
		ballast := n.fillDisk()
		r.awaitAppends(200, n.name+" is full")
		n.removeBallast(ballast)
	}}, rand.New(rand.NewPCG(1, 1)), 0)
	c.runScenario(t, scenario{name: "all disks are full", do: func(r *round, _ *rand.Rand) {
		var full []string
		for _, n := range c.nodes {
			full = append(full, n.fillDisk())
		}
		r.awaitNoSpace()
		for i, n := range c.nodes {
			n.removeBallast(full[i])
		}
	}}, rand.New(rand.NewPCG(1, 1)), 0)
	c.checkDataDirs()
}

// awaitNoSpace waits until an append is rejected for lack of disk space.
func (r *round) awaitNoSpace() {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(healTimeout); ; <-tick.C {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_, err := r.all.Append(ctx, client.Append{Topic: topicOn(1), Key: "marks", Events: []client.Event{{Type: "Tried"}}})
		cancel()
		if client.CodeOf(err) == client.CodeNoSpace {
			return
		}
		if time.Now().After(end) {
			r.t.Errorf("all disks are full, but an append returned %v", err)
			return
		}
	}
}

// fillDisk creates a file that leaves only half of minFreeDisk free on the node's volume, and returns its path.
func (n *node) fillDisk() string {
	n.t.Helper()
	root := fmt.Sprintf("/proc/%d/root%s", n.namespacePID, n.data)
	var fs unix.Statfs_t
	if err := unix.Statfs(root, &fs); err != nil {
		n.t.Fatal(err)
	}
	ballast := filepath.Join(root, "ballast")
	f, err := os.Create(ballast)
	if err != nil {
		n.t.Fatal(err)
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(fs.Bavail)*fs.Bsize-minFreeDisk/2); err != nil {
		n.t.Fatal(err)
	}
	return ballast
}

func (n *node) removeBallast(ballast string) {
	if err := os.Remove(ballast); err != nil {
		n.t.Error(err)
	}
}
