package view_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view"
)

// pinnedView returns the view vN, which has the sums in state version N.
func pinnedView(version uint32) string {
	return fmt.Sprintf("{kind: view, name: v%d, topic: account, with_state: true, state_version: %[1]d, columns: {sum: state.sum}}", version)
}

// wantSums checks a view's sums in the order of their keys, and that a warning contains the given text. If that is empty,
// there must be no warning.
func (m *member) wantSums(name, warning string, sums ...string) {
	m.c.t.Helper()
	got := strings.Join(m.want(name, "select sum from "+name+" order by key", sums...), "; ")
	if !strings.Contains(got, warning) || (warning == "" && got != "") {
		m.c.t.Fatalf("view %s on %s has the warnings %q, want %q", name, m.Name, got, warning)
	}
}

func (c *cluster) status(name string) client.ViewStatus {
	c.t.Helper()
	all, _, err := c.db.Views(c.t.Context(), name)
	c.must(err)
	return all[0]
}

func (m *member) awaitProblem(code health.Code, subject string, want bool) {
	m.c.t.Helper()
	m.c.Await(fmt.Sprint(code, " is reported: ", want), func() bool { return m.hasProblem(code, subject) == want })
}

func TestSuccessorTakesOver(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		stop := c.serve(accounts(1, 1, 1))
		c.deposit("ann", 1, "")
		n.wantSums("balances", "", "1")
		sum := "1"
		for _, version := range []uint32{2, 1} { // a rollout, then a rollback
			stopNext := c.serve(accounts(1, version, int64(version)))
			wait(time.Second)
			n.wantSums("balances", "handlers write versions 1 and 2", sum)

			loads := n.loads.Load()
			stop()
			stop = stopNext
			c.awaitReady()
			sum = fmt.Sprint(version)
			n.wantSums("balances", "", sum)
			if got := *c.status("balances").StateVersion; got != version || n.loads.Load() != loads {
				t.Errorf("the takeover by version %d led to version %d, and loaded %d states", version, got, n.loads.Load()-loads)
			}
		}
	})
}

func TestMixedTableIsReplaced(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		c.apply(balancesView)
		stop := c.serve(accounts(1, 1, 1))
		for key := range 40 {
			c.deposit(fmt.Sprint(key), 1, "")
		}
		const total = "select sum(sum) from balances"
		n.want("balances", total, "40")
		n.stateDelay.Store(int64(time.Second)) // the successor does not become ready
		stop()
		stop = c.serve(accounts(1, 2, 100))
		if warnings := n.want("balances", total, "40"); !strings.Contains(fmt.Sprint(warnings), "table for version 2") {
			t.Errorf("an outdated table has the warnings %q", warnings)
		}
		c.deposit("0", 1, "")
		n.want("balances", total, "239")

		stop()
		n.Stop()
		n.Start()
		n.stateDelay.Store(0)
		if warnings := n.want("balances", total, "239"); !strings.Contains(fmt.Sprint(warnings), "state versions 1 and 2") {
			t.Errorf("a mixed table has the warnings %q", warnings)
		}
		c.serve(accounts(1, 1, 1))
		c.awaitReady()
		if warnings := n.want("balances", total, "41"); warnings != nil {
			t.Errorf("the replacement has the warnings %q", warnings)
		}
	})
}

func TestPinnedViewWaitsForItsVersion(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		stop := c.serve(accounts(1, 0, 1))
		c.deposit("ann", 1, "")
		c.deposit("bob", 2, "")
		stop()
		c.apply(pinnedView(0))
		n.wantSums("v0", "", "1", "2")

		c.serve(accounts(1, 1, 10))
		c.deposit("ann", 2, "")
		n.wantUnavailable("v0", "no attached build writes state version 0")
		n.awaitProblem(health.NoFittingBuild, "account", true)
		c.must(c.eraseNow("account", "bob"))
		c.Await("the erasure is complete", func() bool { return c.erasureState("account", "bob") == "erased" })

		n.stateDelay.Store(int64(time.Second))
		c.serve(accounts(1, 0, 1))
		wait(100 * time.Millisecond)
		if n.hasProblem(health.NoFittingBuild, "account") {
			t.Error("the build is attached, but reported as missing while the view catches up")
		}
		c.awaitReady()
		n.wantSums("v0", "", "3")
		n.awaitProblem(health.NoFittingBuild, "account", false)

		c.apply(strings.Replace(pinnedView(1), "v1", "v0", 1))
		n.wantSums("v0", "table for version 1", "3")
		c.awaitReady()
		n.wantSums("v0", "", "30")
	})
}

func TestBuildWithoutHandlerAvoidsOlderSnapshots(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		stop := c.serve(accounts(1, 1, 1))
		c.deposit("ann", 1, "")
		stop()
		stop = c.serve(accounts(1, 2, 10))
		c.apply(balancesView)
		n.wantSums("balances", "", "10")

		stop()
		c.apply(strings.Replace(balancesView, "notes:", "texts:", 1))
		wait(5 * time.Second)
		n.wantSums("balances", "previous definition", "10")
		c.serve(accounts(1, 2, 10))
		c.awaitReady()
		n.want("balances", "select sum from balances where texts is not null", "10")
	})
}

// TestDeployments deploys version 1, both, 2, both and 1 again while nodes crash and leaders move. Version N multiplies
// the sums by N.
func TestDeployments(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				d := &deployment{
					cluster: c, random: rand.New(rand.NewPCG(seed, 0)), snapshotEvery: []int{1, 3, -1}[seed%3],
					builds: map[uint32]func(){}, sums: make([]int64, 8),
				}
				d.run()
			})
		})
	}
}

type deployment struct {
	*cluster
	random        *rand.Rand
	snapshotEvery int
	builds        map[uint32]func() // stops the handler of each running version
	sums          []int64           // the model, by key
}

func (d *deployment) run() {
	_, err := d.db.AddShard(d.t.Context(), 3)
	d.must(err)
	d.awaitLeaders()
	d.apply("{kind: topic, name: account, shards: [1, 2]}")
	d.apply(balancesView + "\n---\n" + pinnedView(1) + "\n---\n" + pinnedView(2))
	for _, version := range []uint32{1, 2, 1, 1, 2} {
		d.toggle(version)
		d.write()
		d.check(false)

		victim := d.Node(d.Leader(1 + d.random.Uint32N(2)))
		victim.Crash()
		d.awaitLeaders()
		d.write()
		victim.Start()
		d.awaitLeaders()
		d.awaitBuilds()
		d.check(false)

		wait(5 * time.Second)
		d.check(true)
	}
}

// toggle starts the build of a version, preferably on a node of its own, or stops it.
func (d *deployment) toggle(version uint32) {
	if stop := d.builds[version]; stop != nil {
		stop()
		delete(d.builds, version)
	} else {
		db := d.Client(d.members[version].Name, d.members[0].Name)
		d.builds[version] = d.serveThrough(db, accounts(d.snapshotEvery, version, int64(version)))
	}
	d.awaitBuilds()
}

func (d *deployment) awaitBuilds() {
	d.Await("every node knows the builds", func() bool {
		return !slices.ContainsFunc(d.members, func(m *member) bool {
			return len(m.Internals().StateVersions("account")) != len(d.builds)
		})
	})
}

func (d *deployment) write() {
	for range 6 {
		key := d.random.IntN(len(d.sums))
		id := client.NewID()
		d.must(d.retry(func() error {
			_, err := accounts(0, 0, 1).Send(d.t.Context(), d.db, fmt.Sprint(key), deposit{N: 1}, id)
			return err
		}))
		d.sums[key]++
	}
}

func (d *deployment) model(version uint32) (rows []string) {
	for _, sum := range d.sums {
		if sum > 0 {
			rows = append(rows, fmt.Sprint(sum*int64(version)))
		}
	}
	return rows
}

// check requires the pinned view of each running build to be correct on every node. The unpinned view must be correct for
// every running build, or warn. Once it has settled, it must have the rows of one of them, and warn only if there are two.
func (d *deployment) check(settled bool) {
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Minute)
	defer cancel()
	for _, m := range d.members {
		var rows, warnings []string
		d.must(d.retry(func() (err error) {
			rows, warnings, err = m.query(ctx, view.Request{Views: []string{"balances"}}, "select sum from balances order by key")
			return err
		}))
		matches := 0
		for version := range d.builds {
			m.wantSums(fmt.Sprint("v", version), "", d.model(version)...)
			if slices.Equal(rows, d.model(version)) {
				matches++
			}
		}
		silentlyWrong := warnings == nil && matches != len(d.builds)
		unsettled := matches != 1 || len(warnings) != len(d.builds)-1
		if silentlyWrong || (settled && unsettled) {
			d.t.Fatalf("with %d builds, %s has the rows %v and the warnings %q; the sums are %v", len(d.builds), m.Name, rows, warnings, d.sums)
		}
	}
}
