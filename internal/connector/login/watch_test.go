package login

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/health"
)

// passwords has the value of the secret for each version.
var passwords = []string{1: "old", 2: "new"}

// node has one resource, with its probe. Its worker works once a second while running is set.
type node struct {
	*cluster
	host     int
	isSource bool // the worker does not renew its connection
	monitor  *Monitor

	secret                      atomic.Uint64
	running, unreachable, hangs atomic.Bool
	oldHangs                    atomic.Bool // only pings with the first secret hang
	hasProblem, interrupted     atomic.Bool
	workingWith                 atomic.Uint64 // the version of the worker's secret, or 0 if its last work failed
}

// startNodes starts three nodes, of which the first ones run the resource.
func startNodes(t *testing.T, running int, isSource bool) (*cluster, []*node) {
	c := newCluster(3)
	var nodes []*node
	var tasks sync.WaitGroup
	t.Cleanup(func() {
		tasks.Wait()
		<-time.After(time.Minute) // for the probes
	})
	for host := range 3 {
		n := &node{cluster: c, host: host, isSource: isSource}
		n.secret.Store(1)
		n.running.Store(host < running)
		n.monitor = NewMonitor(MonitorOptions{Resources: n.resources, Running: n.runningIDs, Threshold: time.Minute})
		tasks.Go(func() { n.monitor.Run(t.Context()) })
		tasks.Go(func() { n.probe(t.Context()) })
		tasks.Go(func() { n.work(t.Context()) })
		nodes = append(nodes, n)
	}
	return c, nodes
}

func (n *node) runningIDs() []string {
	if n.running.Load() {
		return []string{"x"}
	}
	return nil
}

func (n *node) resources() ([]Resource, <-chan struct{}) {
	return []Resource{{ID: "x", SecretVersion: n.secret.Load, Open: func() (Target, error) {
		password := passwords[n.secret.Load()]
		target := Target{Account: n.account(n.host, password), Ping: func(ctx context.Context) error {
			if n.hangs.Load() || n.oldHangs.Load() && password == "old" || ctx.Err() != nil {
				<-ctx.Done()
				return ctx.Err()
			}
			if n.unreachable.Load() {
				return errors.New("connection refused")
			}
			return n.connect(ctx, n.host, password)
		}}
		if !n.isSource {
			target.Close = func() {}
		}
		return target, nil
	}}}, nil
}

func (n *node) probe(ctx context.Context) {
	r, w := health.NewRegistry(clock.System(), time.Minute), n.monitor.Watches()[0]
	probes := []health.Probe{{Code: health.ResourceUnusable, Run: w.Probe, Due: w.Due}}
	r.RegisterProbes(ctx, func() []health.Probe { return probes })
	for retry.Sleep(ctx, time.Second) == nil {
		n.hasProblem.Store(len(r.Problems()) > 0)
	}
}

func (n *node) work(ctx context.Context) {
	adopted := func() uint64 { return n.monitor.AdoptedSecrets("x", "", 0, n.secret.Load()) }
	for retry.Sleep(ctx, time.Second) == nil {
		if !n.running.Load() {
			continue
		}
		startedFor, secret := adopted(), n.secret.Load()
		config := n.poolConfig(n.host, passwords[secret])
		if n.isSource {
			config.MaxAge = 24 * time.Hour
		}
		pool := NewPool(config)
		for n.running.Load() && adopted() == startedFor && retry.Sleep(ctx, time.Second) == nil {
			if _, err := use(ctx, pool, 0); err != nil {
				n.interrupted.Store(true)
				n.workingWith.Store(0)
			} else {
				n.workingWith.Store(secret)
			}
		}
		pool.Close()
	}
}

func expectProblems(t *testing.T, nodes []*node, want ...bool) {
	t.Helper()
	var got []bool
	for _, n := range nodes {
		got = append(got, n.hasProblem.Load())
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the nodes have problems: %v, want %v", got, want)
	}
}

// The server and the three nodes receive the new password in any order, within eight minutes.
func TestRotationInAnyOrder(t *testing.T) {
	forSeeds(t, 30, func(t *testing.T, random *rand.Rand) {
		running := 1 + random.IntN(3)
		c, nodes := startNodes(t, running, random.IntN(2) == 0)
		<-time.After(time.Duration(5+random.IntN(300)) * time.Second)
		maxPause, failover := []int{2, 20, 160}[random.IntN(3)], random.IntN(8)
		for step, who := range random.Perm(4) {
			<-time.After(time.Duration(random.IntN(maxPause)) * time.Second)
			if step == failover {
				nodes[0].running.Store(false)
				nodes[2].running.Store(true)
			}
			if who == len(nodes) {
				c.setPassword("new")
			} else {
				nodes[who].secret.Store(2)
			}
		}
		<-time.After(time.Minute)
		if failover < 4 { // no worker may be left that notices the end of the old password
			<-time.After(8 * time.Minute)
		}
		expectProblems(t, nodes, false, false, false)
		for _, n := range nodes {
			if n.running.Load() && n.workingWith.Load() != 2 {
				t.Errorf("want host %d to work with the new password", n.host)
			}
			if n.host < running && n.interrupted.Load() {
				t.Errorf("want host %d to work without interruption", n.host)
			}
		}
		c.locked(func() {
			if c.worst >= 5 {
				t.Errorf("%d rejections in a row, want at most 4: %v", c.worst, c.rejections)
			}
		})
	})
}

func TestOnlyTheRunningNodeRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := startNodes(t, 1, false)
		<-time.After(time.Minute)
		c.setPassword("other")
		for range 30 {
			<-time.After(time.Minute)
			expectProblems(t, nodes, true, true, true)
		}
		all := c.rejected()
		for i, want := range []time.Duration{45 * time.Second, 90 * time.Second, 6 * time.Minute, 8 * time.Minute} {
			delay := all[i+1].at.Sub(all[i].at).Truncate(5 * time.Second)
			if delay != want || all[i+1].host != 0 {
				t.Errorf("host %d retried after %s, want host 0 after %s", all[i+1].host, delay, want)
			}
		}
		nodes[2].unreachable.Store(true)
		c.setPassword("old")
		<-time.After(8 * time.Minute)
		expectProblems(t, nodes, false, false, true)
	})
}

func TestChangedSecretIsTriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := startNodes(t, 1, true)
		<-time.After(time.Minute)
		c.setPassword("new")
		<-time.After(time.Hour)
		nodes[0].secret.Store(2)
		nodes[1].secret.Store(2)
		<-time.After(5 * time.Second)
		expectProblems(t, nodes, false, false, true)
	})
}

func TestNewPasswordIsNotAdoptedWithoutAVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := startNodes(t, 1, false)
		<-time.After(time.Minute)
		nodes[0].hangs.Store(true)
		nodes[0].secret.Store(2)
		<-time.After(time.Minute)
		if nodes[0].workingWith.Load() != 1 {
			t.Error("want the worker to keep the old password")
		}
	})
}

// A source moves to a server that rejects it at first, and the previous server stops responding.
func TestUnresponsivePreviousServerDoesNotPreventRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := startNodes(t, 1, true)
		<-time.After(time.Minute)
		nodes[0].oldHangs.Store(true)
		nodes[0].secret.Store(2)
		<-time.After(10 * time.Second)
		c.setPassword("new")
		<-time.After(time.Minute)
		if nodes[0].workingWith.Load() != 2 {
			t.Error("want the worker to use the new secret")
		}
	})
}

func TestRejectedHostDoesNotBlockOthers(t *testing.T) {
	for running := 1; running <= 3; running++ {
		synctest.Test(t, func(t *testing.T) {
			c, nodes := startNodes(t, running, false)
			c.locked(func() { c.bannedHosts = []int{1} })
			for range 60 {
				<-time.After(time.Minute)
				expectProblems(t, nodes, false, true, false)
			}
			if n := len(c.rejected()); n > 12 {
				t.Errorf("%d rejections in an hour, want at most 12", n)
			}
			c.locked(func() { c.bannedHosts = nil })
			<-time.After(11 * time.Minute)
			expectProblems(t, nodes, false, false, false)
		})
	}
}

func TestHealthyProbeLogsInEveryFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startNodes(t, 0, false)
		<-time.After(time.Hour)
		c.locked(func() {
			if c.accepted != 3*12 {
				t.Errorf("%d logins in an hour, want 12 for each node", c.accepted)
			}
		})
	})
}
