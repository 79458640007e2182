package compat

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

// TestRollingUpgrade upgrades three nodes of the previous release one after another under load, and checks that no
// acknowledged write is lost. The first node rolls back once.
//
// One cluster uses no resources, so that it starts at level 2. The other runs a source, subscriptions, timers, actions, a
// backup, views and transactions, while old and new nodes take turns as leader.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	t.Run("level 2", func(t *testing.T) {
		u := startUpgrade(t)
		awaitLevel(t, u.w.c, 2)
		u.roll()
	})
	t.Run("all features", func(t *testing.T) {
		u := startUpgrade(t)
		u.pipelines = startPipelines(t, u.ctx, u.w, u.f, u.dir)
		u.view = startSlowView(t, u.ctx, u.f)
		u.roll()
	})
}

// rollingUpgrade is a cluster under load, whose nodes run the binary that program linked to when they started.
type rollingUpgrade struct {
	t        *testing.T
	ctx      context.Context
	program  program
	dir      string
	f        *localcluster.Fleet
	w        *workload
	endLoad  func()
	handlers *mixedFleet

	// These are nil if the cluster uses no resources.
	pipelines *pipelines
	view      *slowView
}

func startUpgrade(t *testing.T) *rollingUpgrade {
	u := &rollingUpgrade{t: t, program: newProgram(t, fastRetentionName, previous.binary(t)), dir: t.TempDir()}
	releasedHandler := buildScaledHandler(t)
	ctx, cancel := context.WithTimeout(t.Context(), 10*testTimeout)
	t.Cleanup(cancel)
	f, err := localcluster.New(localcluster.Options{
		Program: string(u.program), Args: smallSegments, Dir: u.dir, Nodes: 3,
		GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0",
	})
	must(t, err)
	t.Cleanup(func() { f.Close(context.Background()) })
	must(t, f.StartAll(ctx))
	u.ctx, u.f, u.w = ctx, f, &workload{c: dial(t, f.Addrs()...)}
	serveTally(t, u.w.c)
	u.handlers = startMixedFleet(t, ctx, releasedHandler, f)
	u.w.beats.fill(t, ctx, u.w.c)
	u.endLoad = u.w.begin(t, ctx)
	t.Cleanup(u.endLoad)
	u.w.awaitProgress(t, ctx, "all nodes ran the release")
	return u
}

func (u *rollingUpgrade) roll() {
	t, ctx, nodes := u.t, u.ctx, u.f.Nodes()
	first, last := nodes[0], nodes[len(nodes)-1]
	u.restart(first, testBinary(t), 1)
	u.restart(first, previous.binary(t), 0)
	for i, n := range nodes {
		u.restart(n, testBinary(t), i+1)
		if n != last && u.pipelines != nil {
			u.pipelines.moveLeadership(t, ctx, n, last)
			u.pipelines.moveLeadership(t, ctx, last, n)
		}
	}

	u.w.beats.remove(t, ctx, u.w.c)
	again := nodes[1]
	must(t, u.f.Kill(again))
	u.w.awaitProgress(t, ctx, again.ID+" was killed")
	must(t, u.f.Start(again))
	must(t, u.f.WaitReady(ctx, again))
	must(t, u.f.WaitStable(ctx))
	u.endLoad()
	u.w.check(t, ctx)
	u.w.beats.check(t, ctx, u.f)
	if u.pipelines != nil {
		u.pipelines.check(t, ctx)
		u.view.check()
	}
	u.handlers.checkFollowsLeader(t, ctx, u.f)
}

// restart restarts a node with another binary, after which the given number of nodes run the current code.
func (u *rollingUpgrade) restart(n *localcluster.Node, binary string, upgraded int) {
	t, ctx := u.t, u.ctx
	isComplete := upgraded == len(u.f.Nodes())
	must(t, u.f.Stop(n))
	u.w.awaitProgress(t, ctx, n.ID+" was down")
	u.program.switchTo(t, binary)
	if u.view != nil && upgraded > 0 && !isComplete {
		u.view.startDuringBuild(n)
	} else {
		must(t, u.f.Start(n))
	}
	must(t, u.f.WaitReady(ctx, n))
	must(t, u.f.WaitStable(ctx))
	u.w.awaitProgress(t, ctx, fmt.Sprintf("%d of 3 nodes were upgraded", upgraded))
	until(t, ctx, n.ID+" has registered its version", func() bool { return u.w.upgraded(t, ctx) == upgraded })
	if isComplete {
		awaitUpgrade(t, u.w.c)
	} else {
		awaitLevel(t, u.w.c, previous.level)
	}
	u.handlers.checkBothServe(t, ctx)
	if u.view != nil && upgraded == 0 {
		u.view.awaitBuilt(n) // the previous release is ready before it has rebuilt its views
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// workload is the load during an upgrade: clients that each append to their own stream, and a client that sends
// commands.
type workload struct {
	c    *client.Client
	done atomic.Int64
	mu   sync.Mutex
	at   map[string]uint64 // revisions of the acknowledged events, by stream and ID
	sent int               // number of completed commands

	seen  atomic.Uint64 // number of events that a following reader has received
	beats retentionLoad
}

const callers = 8

func (w *workload) begin(t *testing.T, ctx context.Context) (end func()) {
	w.at = map[string]uint64{}
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			w.repeat(t, ctx, func(ctx context.Context, id string) error { return w.append(ctx, fmt.Sprint(caller), id) })
		})
	}
	running.Go(func() { w.repeat(t, ctx, w.send) })
	running.Go(func() {
		w.repeat(t, ctx, func(ctx context.Context, _ string) error { return w.beats.appendLive(ctx, w.c) })
	})
	w.do(t, ctx, func(ctx context.Context) error { return w.append(ctx, "first", "0") }) // creates the topic
	running.Go(func() { w.follow(t, ctx, loadTopic, callers+1, &w.seen) })
	running.Go(func() { w.follow(t, ctx, retentionTopic, len(initialStreams)+1, &w.beats.seen) })
	return func() { stop(); running.Wait() }
}

// repeat performs an operation with consecutive IDs until ctx is done. It limits the rate, so that the load does not use
// all CPU time while the test waits for the cluster.
func (w *workload) repeat(t *testing.T, ctx context.Context, what func(ctx context.Context, id string) error) {
	tick := time.NewTicker(25 * time.Millisecond)
	defer tick.Stop()
	for i := 0; ctx.Err() == nil; i++ {
		w.do(t, ctx, func(ctx context.Context) error { return what(ctx, fmt.Sprint(i)) })
		<-tick.C
	}
}

// do retries an operation on transient errors. Once started, it completes even if ctx is canceled.
func (w *workload) do(t *testing.T, ctx context.Context, what func(context.Context) error) {
	for {
		err := what(context.WithoutCancel(ctx))
		if err != nil && t.Failed() {
			return
		}
		switch client.CodeOf(err) {
		case "":
			w.done.Add(1)
			return
		case client.CodeUnknownOutcome, client.CodeUnavailable, client.CodeNoLeader, client.CodeBusy:
			t.Logf("retrying: %v", err)
		default:
			t.Errorf("during the upgrade: %v", err)
			return
		}
	}
}

func (w *workload) append(ctx context.Context, key, id string) error {
	r, err := w.c.Append(ctx, client.Append{Topic: loadTopic, Key: key, Events: []client.Event{{ID: id, Type: "Loaded", Data: []byte(id)}}})
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.at[key+"/"+id] = r.Streams[0].FirstRevision
	return nil
}

func (w *workload) send(ctx context.Context, id string) error {
	if _, err := tally.Send(ctx, w.c, "all", add{1}, id); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent++
	return nil
}

// follow reads a topic from the start, counts its events, and checks that each stream is in order without gaps or
// duplicates.
func (w *workload) follow(t *testing.T, ctx context.Context, topic string, streams int, seen *atomic.Uint64) {
	revisions := map[string]uint64{}
	for e, err := range w.c.Read(ctx, client.TopicScope(topic), client.ReadOptions{Follow: true}).All() {
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			t.Errorf("a following reader ended: %v", err)
			return
		}
		if revisions[e.Key]++; revisions[e.Key] != e.Revision {
			t.Errorf("a following reader got revision %d of %s after %d", e.Revision, e.Key, revisions[e.Key]-1)
			return
		}
		seen.Add(1)
	}
	if len(revisions) != streams {
		t.Errorf("a following reader saw %d streams of %d", len(revisions), streams)
	}
}

// awaitProgress waits until the workload has completed more operations.
func (w *workload) awaitProgress(t *testing.T, ctx context.Context, when string) {
	t.Helper()
	const enough = 300
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for began := w.done.Load(); w.done.Load() < began+enough; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("while %s, the workload completed %d operations, want %d", when, w.done.Load()-began, enough)
		}
	}
}

// upgraded returns the number of nodes that run the current version.
func (w *workload) upgraded(t *testing.T, ctx context.Context) (n int) {
	t.Helper()
	s, err := w.c.Cluster(ctx)
	must(t, err)
	for _, one := range s.Nodes {
		if one.Version == currentVersion {
			n++
		}
	}
	return n
}

// check finds all that was acknowledged where it was, and nothing twice.
func (w *workload) check(t *testing.T, ctx context.Context) {
	found := map[string]uint64{}
	for e, err := range w.c.Read(ctx, client.TopicScope(loadTopic), client.ReadOptions{}).All() {
		must(t, err)
		found[e.Key+"/"+e.ID] = e.Revision
		if string(e.Data) != e.ID || e.Revision > uint64(len(found)) {
			t.Errorf("the event %s/%s has revision %d and the data %q", e.Key, e.ID, e.Revision, e.Data)
		}
	}
	if !maps.Equal(found, w.at) {
		for _, id := range slices.Sorted(maps.Keys(w.at)) {
			if found[id] != w.at[id] {
				t.Fatalf("%s was acknowledged at revision %d and is at %d", id, w.at[id], found[id])
			}
		}
		t.Fatalf("%d events were acknowledged, but %d are stored", len(w.at), len(found))
	}
	sum, _, err := tally.State(ctx, w.c, "all")
	if err != nil || sum.Sum != w.sent {
		t.Errorf("%d commands completed, but the state is %+v (%v)", w.sent, sum, err)
	}
}
