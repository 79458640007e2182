package integration

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// workerRun records the lifetime of one worker on a shard's leader.
type workerRun struct {
	router.LeaderHandle
	node  string
	ended bool
	last  error // result of the write made after its context was canceled
}

// workerTracker runs a worker on every node, and records their leadership terms of shard 1.
type workerTracker struct {
	t    *testing.T
	mu   sync.Mutex
	runs []*workerRun
}

func (w *workerTracker) register(c *testCluster, name string) {
	c.Node(name).Internals().Router.RegisterWorker("test", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
		l := &workerRun{LeaderHandle: lead, node: name}
		w.mu.Lock()
		w.runs = append(w.runs, l)
		w.mu.Unlock()
		<-ctx.Done()
		last := write(lead, name)
		w.mu.Lock()
		defer w.mu.Unlock()
		l.ended, l.last = true, last
	})
}

// write appends an event through a worker's leadership handle.
func write(l router.LeaderHandle, node string) error {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	_, err := l.Append(ctx, leaderCommit(node))
	return err
}

func leaderCommit(node string) *event.Commit {
	var s event.Stamper
	all := limits.Default()
	id := rand.Text()
	led, err := proto.Marshal(&gestav1.Event{Type: "Led", Data: []byte(node)})
	if err != nil {
		panic(err)
	}
	stamp := &event.Stamp{ID: id, Time: time.Now(), CausationID: id}
	events, size, err := s.Prepare(stamp, [][]byte{led}, false, nil, &all)
	if err != nil {
		panic(err)
	}
	to := event.Append{Topic: []byte("orders"), Key: []byte("leaders"), Events: events}
	return &event.Commit{Streams: []event.Append{to}, Bytes: size}
}

// awaitStarted waits until a worker on one of the given nodes has written, and returns it. A worker's write may fail only if
// its term is ending.
func (w *workerTracker) awaitStarted(c *testCluster, nodes ...string) (l *workerRun) {
	w.t.Helper()
	var failed *workerRun // must end before another worker is tried
	c.Await(fmt.Sprintf("a worker at one of %v writes", nodes), func() bool {
		w.mu.Lock()
		i := slices.IndexFunc(w.runs, func(l *workerRun) bool { return slices.Contains(nodes, l.node) && !l.ended })
		found := i >= 0 && (failed == nil || failed.ended)
		if found {
			l = w.runs[i]
		}
		w.mu.Unlock()
		if !found {
			return false
		}
		err := write(l.LeaderHandle, l.node)
		if err != nil {
			w.t.Logf("the worker at %s cannot write in term %d: %v", l.node, l.Term, err)
			failed = l
		}
		return err == nil
	})
	return l
}

// awaitEnded waits until a worker has stopped, and checks that it can no longer write. After a planned transfer, its final
// write must have succeeded.
func (w *workerTracker) awaitEnded(c *testCluster, l *workerRun, planned bool) {
	w.t.Helper()
	c.Await(fmt.Sprintf("the worker of term %d stops", l.Term), func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return l.ended
	})
	if planned && l.last != nil {
		w.t.Errorf("the worker of term %d could not write before the transfer: %v", l.Term, l.last)
	}
	if err := write(l.LeaderHandle, l.node); errs.CodeOf(err) != errs.NoLeader {
		w.t.Errorf("the worker of term %d wrote after it stopped: %v", l.Term, err)
	}
}

// checkOnePerTerm checks that no term had two workers.
func (w *workerTracker) checkOnePerTerm() {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	terms := map[uint64]string{}
	for _, l := range w.runs {
		if other, twice := terms[l.Term]; twice {
			w.t.Errorf("term %d had a worker at %s and at %s", l.Term, other, l.node)
		}
		terms[l.Term] = l.node
	}
}

func TestWorkersFollowLeadership(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.appendN("n1", "a", 1)
		killed := c.PinLeader(1)
		w := &workerTracker{t: t}
		for _, n := range c.Running() {
			w.register(c, n.Name)
		}
		l := w.awaitStarted(c, killed)
		c.Crash(killed)
		w.awaitEnded(c, l, false)

		others := c.runningNames()
		l = w.awaitStarted(c, others...)
		moved := l.node
		c.Launch(killed)
		w.register(c, killed)
		c.Await("leadership is transferred to the restarted node", func() bool {
			return c.Host(moved).TransferShard(testcluster.Context(t), 1, killed) == nil
		})
		w.awaitEnded(c, l, true)
		l = w.awaitStarted(c, killed)

		if err := c.Host(moved).DrainNode(testcluster.Context(t), killed, true); err != nil {
			t.Fatal(err)
		}
		w.awaitEnded(c, l, true)
		l = w.awaitStarted(c, others...)
		c.Stop(l.node)
		w.awaitEnded(c, l, true)
		w.checkOnePerTerm()
	})
}

func TestWorkersOnSingleNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t)
		c.Add("n1")
		c.Node("n1").Config.Cluster.PeerListen = ""
		c.Start("n1")
		c.appendN("n1", "a", 1)
		w := &workerTracker{t: t}
		w.register(c, "n1")
		l := w.awaitStarted(c, "n1")
		c.Stop("n1")
		w.awaitEnded(c, l, true)
		w.checkOnePerTerm()
	})
}
