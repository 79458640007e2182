package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

// leader waits until all nodes are ready, and returns the leader of shard 1 as reported through cl.
func (c *testCluster) leader(cl *Client) (name string) {
	c.t.Helper()
	testkit.Eventually(c.t, "three ready nodes and a leader", func() bool {
		s, err := cl.Cluster(c.t.Context())
		if err != nil || len(s.Nodes) != 3 {
			return false
		}
		name = ""
		for _, n := range s.Nodes {
			if n.State != "ready" {
				return false
			}
			for _, r := range n.Replicas {
				if r.Shard == 1 && r.Role == "leader" {
					name = n.NodeID
				}
			}
		}
		return name != ""
	})
	return name
}

// change repeats a change of the cluster while an election interrupts it, as an operator would. The change must
// tolerate that an earlier attempt has taken effect.
func (c *testCluster) change(what string, do func() error) {
	c.t.Helper()
	testkit.Eventually(c.t, what, func() bool {
		err := do()
		if !slices.Contains([]Code{"", CodeNoLeader, CodeUnavailable, CodeUnknownOutcome, CodeConflict}, CodeOf(err)) {
			c.t.Fatalf("%s: %v", what, err)
		}
		if err != nil {
			c.t.Logf("%s: retrying after %v", what, err)
		}
		return err == nil
	})
}

// writers append numbered events until they are stopped, each to its own stream.
type writers struct {
	stop    atomic.Bool
	run     sync.WaitGroup
	mu      sync.Mutex
	acked   map[string][]string // by stream, in call order
	unknown map[string]bool     // IDs with an unknown outcome
	failed  []error
}

func (w *writers) start(c *Client, n int, timeout time.Duration) {
	w.acked, w.unknown = map[string][]string{}, map[string]bool{}
	for i := range n {
		key := fmt.Sprint("k", i)
		w.run.Go(func() {
			for at := 0; !w.stop.Load(); at++ {
				w.appendOne(c, key, fmt.Sprintf("%s-%06d", key, at), timeout)
			}
		})
	}
}

func (w *writers) appendOne(c *Client, key, id string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := c.Append(ctx, Append{Topic: "orders", Key: key, Events: []Event{{ID: id, Type: "T"}}})
	w.mu.Lock()
	defer w.mu.Unlock()
	switch CodeOf(err) {
	case "":
		w.acked[key] = append(w.acked[key], id)
	case CodeUnknownOutcome:
		w.unknown[id] = true
		w.failed = append(w.failed, err)
	default:
		w.failed = append(w.failed, err)
	}
}

// verify checks that every acknowledged event is stored once and in order, and that any other stored event had an
// unknown outcome.
func (w *writers) verify(t *testing.T, c *Client) (events int) {
	t.Helper()
	for key, acked := range w.acked {
		var found []string
		for e, err := range c.Read(t.Context(), StreamScope("orders", key), ReadOptions{}).All() {
			if err != nil {
				t.Fatalf("read %s: %v", key, err)
			}
			found = append(found, strings.Clone(e.ID))
		}
		if !slices.IsSorted(found) || len(slices.Compact(slices.Clone(found))) != len(found) {
			t.Errorf("stream %s is out of order, or has an event twice", key)
		}
		is := map[string]bool{}
		for _, id := range found {
			is[id] = true
		}
		for _, id := range acked {
			if !is[id] {
				t.Errorf("%s was acknowledged but is missing", id)
			}
			delete(is, id)
		}
		for id := range is {
			if !w.unknown[id] {
				t.Errorf("%s was rejected but is stored", id)
			}
		}
		events += len(found)
	}
	return events
}

// count returns the number of acknowledged appends.
func (w *writers) count() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, ids := range w.acked {
		n += len(ids)
	}
	return n
}

// Given one address, the client discovers the other nodes and sends appends to the leader.
func TestLeaderDiscovery(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t)
	for _, name := range []string{"n1", "n2", "n3"} {
		cl := newClient(t, Options{Addrs: []string{c.nodes[name].addr}, Timeout: longTimeout})
		leader := ""
		testkit.Eventually(t, "appends go to the leader", func() bool {
			leader = c.leader(cl) // leadership may move while the cluster settles
			_, err := cl.Append(t.Context(), Append{Topic: "orders", Key: name, Events: []Event{{Type: "T"}}})
			return err == nil && cl.nodes.count() == 3 && cl.nodes.writeTarget(nil).addr == c.nodes[leader].addr
		})
		next := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]
		c.change("transfer shard 1", func() error { return cl.TransferShard(t.Context(), 1, next) })
		testkit.Eventually(t, "appends go to "+next, func() bool {
			_, err := cl.Append(t.Context(), Append{Topic: "orders", Key: name, Events: []Event{{Type: "T"}}})
			return err == nil && cl.nodes.writeTarget(nil).addr == c.nodes[next].addr
		})
	}
}

// No call fails during a graceful rolling restart.
func TestRollingRestartFailsNoCall(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t)
	cl := newClient(t, Options{Addrs: []string{c.nodes["n1"].addr}, Timeout: longTimeout})
	c.leader(cl)
	var w writers
	w.start(cl, 8, longTimeout)
	for _, name := range []string{"n1", "n2", "n3"} {
		before := w.count()
		testkit.Eventually(t, "appends continue", func() bool { return w.count() > before+20 })
		c.drainAndStop(name)
		before = w.count()
		testkit.Eventually(t, "appends continue without "+name, func() bool { return w.count() > before+20 })
		c.start(name)
		c.leader(cl)
	}
	w.stop.Store(true)
	w.run.Wait()
	for _, err := range w.failed {
		t.Errorf("a call failed: %v", err)
	}
	t.Logf("%d events", w.verify(t, cl))
}

// When the leader crashes, calls finish within their deadline and report accurate outcomes.
func TestLeaderCrashReportsAccurateOutcomes(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t)
	cl := newClient(t, Options{Addrs: []string{c.nodes["n1"].addr}, Timeout: longTimeout})
	was := c.leader(cl)
	var w writers
	w.start(cl, 8, 5*time.Second)
	testkit.Eventually(t, "appends", func() bool { return w.count() > 50 })
	c.kill(was)
	began, before := time.Now(), w.count()
	testkit.Eventually(t, "appends continue", func() bool { return w.count() > before+50 })
	t.Logf("appends resumed after %v", time.Since(began))
	w.stop.Store(true)
	w.run.Wait()
	t.Logf("%d events, %d calls failed: %v", w.verify(t, cl), len(w.failed), w.failed)
}

// A client that knows only one node can remove that node and continue with the others.
func TestRemoveOnlyKnownNode(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t)
	cl := newClient(t, Options{Addrs: []string{c.nodes["n1"].addr}, Timeout: longTimeout})
	c.leader(cl)
	uncertain := false
	c.change("remove n1", func() error {
		err := cl.RemoveNode(t.Context(), "n1")
		if uncertain && CodeOf(err) == CodeNotFound {
			return nil
		}
		uncertain = true
		return err
	})
	c.kill("n1") // it may already have stopped
	if s, err := cl.Cluster(t.Context()); err != nil || s.NodeID == "n1" {
		t.Errorf("%+v %v", s, err)
	}
}
