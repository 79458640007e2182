package view_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// stopWithOldFile stops the node, and leaves a file of format 1 that has a secret in a table of its own.
func (m *member) stopWithOldFile() (path string) {
	path = m.store.Catalog().Path
	m.Stop()
	conn, err := sqlite.Open(path)
	m.c.must(err)
	err = conn.Exec(`update "@file" set identity = '1' || substr(identity, 2); create table old as select 'a-secret'`)
	m.c.must(errors.Join(err, conn.Close()))
	return path
}

func TestFileOfEarlierReleaseIsRebuilt(t *testing.T) {
	for name, changeSums := range map[string]func(path string) error{
		"another format":           func(string) error { return nil },
		"no checksums":             os.Remove,
		"checksums of release 0.7": func(path string) error { return os.Rename(path, strings.TrimSuffix(path, "crc")+"sums") },
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 1, func(t *testing.T, c *cluster) {
				n := c.members[0]
				c.apply("{kind: view, name: v, topic: t}")
				c.put("t", "erased", "Set", "1")
				c.put("t", "kept", "Set", "2")
				n.want("v", "select count(*) from v", "2")
				c.eraseCompletely("t", "erased")
				path := n.stopWithOldFile()
				c.must(changeSums(pages.SumsPath(path)))

				n.Start()
				entries, err := os.ReadDir(n.viewsDir())
				c.must(err)
				for _, e := range entries {
					if strings.Contains(path, strings.Split(e.Name(), ".")[0]) {
						t.Errorf("%s remains after the start", e.Name())
					}
				}
				if n.filesContain("a-secret") != nil {
					t.Error("the files contain the data of the discarded one")
				}
				n.want("v", "select key, data from v", "kept|2")
				if state := c.erasureState("t", "erased"); state != "erased" {
					t.Errorf("after the rebuild, the erasure is %s, want erased", state)
				}
				if n.hasProblem(health.ViewCorrupt, n.Name) {
					t.Error("the discarded file was reported as corrupt")
				}
			})
		})
	}
}

func TestRebuiltViewOfRetiredStateVersionRefusesQueries(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		stop := c.serve(accounts(-1, 1, 1))
		c.apply(pinnedView(1))
		c.deposit("ann", 1, "")
		n.wantSums("v1", "", "1")
		stop()
		n.stopWithOldFile()
		n.Start()
		c.serve(accounts(-1, 2, 10))
		n.wantUnavailable("v1", "no attached build writes state version 1")
		n.wantUnavailable("v1", "change the view's state_version")

		c.apply(strings.Replace(pinnedView(1), "state_version: 1", "state_version: 2", 1))
		c.awaitReady()
		n.wantSums("v1", "", "10")
	})
}

// withPreviousRelease runs a test with three nodes that support only the previous feature level.
func withPreviousRelease(t *testing.T, test func(*testing.T, *cluster)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := &cluster{Cluster: testcluster.New(t, "n1", "n2", "n3"), t: t}
		for _, n := range c.Nodes() {
			c.members = append(c.members, c.newMember(n))
			n.Options = append(n.Options, node.WithStallThreshold(time.Hour), node.WithFeatureLevel(meta.MaxFeatureLevel-1))
		}
		c.Start()
		c.db = c.Client()
		defer c.reportViews()
		c.apply("{kind: view, name: v, topic: t}")
		for key := range slowBuildSeconds {
			c.put("t", fmt.Sprint(key), "Set", "1")
		}
		c.awaitReady()
		test(t, c)
	})
}

// slowBuildSeconds is how long the build of v takes after upgradeWhileStopped. It exceeds the time allowed for a stall.
const slowBuildSeconds = 25

// upgradeWhileStopped makes the next start that of this release, with a slow rebuild.
func (m *member) upgradeWhileStopped() {
	m.stopWithOldFile()
	m.Options = append(m.Options, node.WithFeatureLevel(meta.MaxFeatureLevel))
	m.onMapped.Store(new(func() { wait(time.Second) }))
}

// wantReadiness checks after a delay whether the node is ready, and whether it has built v.
func (m *member) wantReadiness(after time.Duration, ready, built bool) {
	m.c.t.Helper()
	wait(after)
	isReady, checks := m.Gateway().Ready()
	v := m.store.Catalog().Tables["v"]
	if isBuilt := v != nil && v.IsBuilt(); isReady != ready || isBuilt != built {
		m.c.t.Fatalf("%s has ready %t and built %t, want %t and %t: %+v", m.Name, isReady, isBuilt, ready, built, checks)
	}
	if !ready && !strings.Contains(fmt.Sprint(checks), "rebuilding its views after an upgrade") {
		m.c.t.Fatalf("got the checks %+v, want one that names the rebuild", checks)
	}
}

func TestRollingUpgradeWaitsForRebuild(t *testing.T) {
	withPreviousRelease(t, func(t *testing.T, c *cluster) {
		c.apply("{kind: view, name: without_source, topic: users, captured: true}")
		first, second, last := c.members[0], c.members[1], c.members[2]
		first.upgradeWhileStopped()
		first.Start()
		first.wantReadiness(15*time.Second, false, false)
		first.Stop() // the next run finds a file of the current format
		first.Start()
		first.wantReadiness(15*time.Second, false, false)
		first.wantReadiness(15*time.Second, true, true)

		c.apply("{kind: view, name: later, topic: t}")
		first.wantReadiness(5*time.Second, true, true)
		c.must(c.db.DeleteResource(t.Context(), "view", "later"))

		second.upgradeWhileStopped()
		second.Start()
		second.wantReadiness(15*time.Second, false, false)
		second.wantReadiness(15*time.Second, true, true)

		last.upgradeWhileStopped()
		last.Start()
		last.wantReadiness(5*time.Second, true, false)
	})
}

func TestRollingUpgradeDoesNotWaitForStalledView(t *testing.T) {
	withPreviousRelease(t, func(t *testing.T, c *cluster) {
		stop := c.serve(accounts(-1, 1, 1))
		c.apply(balancesView)
		c.deposit("ann", 1, "")
		c.awaitReady()
		stop()
		n := c.members[0]
		n.upgradeWhileStopped()
		n.onMapped.Store(nil)
		n.Start()
		n.wantReadiness(5*time.Second, false, true) // the node may have yet to learn of a handler
		n.wantReadiness(10*time.Second, true, true)
		c.serve(accounts(-1, 1, 1))
		n.wantSums("balances", "", "1")
	})
}

func TestUpgradeOfStoppedClusterDoesNotWaitForRebuild(t *testing.T) {
	withPreviousRelease(t, func(t *testing.T, c *cluster) {
		for _, n := range c.members {
			n.upgradeWhileStopped()
		}
		c.Launch()
		wait(8 * time.Second)
		for _, n := range c.members {
			n.wantReadiness(0, true, false)
		}
		c.members[0].want("v", "select count(*) from v", fmt.Sprint(slowBuildSeconds))
	})
}
