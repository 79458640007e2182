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

// TestRollingUpgrade upgrades three nodes one after another under load, and checks that no acknowledged write is lost.
// If the release has resources, a source and subscriptions run meanwhile, and old and new nodes take turns as leader.
// If it has actions, so do timers, actions and a backup. If it has views, so do views and transactions.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		program, dir := newProgram(t, fastRetentionName, r.binary(t)), t.TempDir()
		releasedHandler := buildScaledHandler(t)
		ctx, cancel := context.WithTimeout(t.Context(), 6*testTimeout)
		defer cancel()
		f, err := localcluster.New(localcluster.Options{Program: string(program), Args: smallSegments, Dir: dir, Nodes: 3, GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close(context.Background()) })
		must(t, f.StartAll(ctx))
		w := &workload{c: dial(t, f.Addrs()...)}
		serveTally(t, w.c)
		handlers := startMixedFleet(t, ctx, releasedHandler, f)
		w.beats.fill(t, ctx, w.c)
		end := w.begin(t, ctx)
		t.Cleanup(end)
		var p *pipelines
		if r.hasResources() {
			p = startPipelines(t, ctx, r, w, f, dir)
		}
		w.awaitProgress(t, ctx, "all nodes ran the release")
		program.switchTo(t, testBinary(t))
		for i, n := range f.Nodes() {
			must(t, f.Stop(n))
			w.awaitProgress(t, ctx, n.ID+" was down")
			must(t, f.Start(n))
			must(t, f.WaitReady(ctx, n))
			must(t, f.WaitStable(ctx))
			w.awaitProgress(t, ctx, fmt.Sprintf("%d of 3 nodes were today's", i+1))
			until(t, ctx, n.ID+" has registered its new version", func() bool { return w.upgraded(t, ctx) == i+1 })
			handlers.checkBothServe(t, ctx)
			w.importHistory(t, ctx, i+1 == len(f.Nodes()) || r.hasResources())
			if i+1 < len(f.Nodes()) && !r.hasResources() {
				w.beats.checkDeletionRejected(t, ctx, f)
			}
			if old := f.Nodes()[len(f.Nodes())-1]; n != old && p != nil {
				p.moveLeadership(t, ctx, n, old)
				p.moveLeadership(t, ctx, old, n)
			}
		}
		w.beats.remove(t, ctx, w.c)
		again := f.Nodes()[1]
		must(t, f.Kill(again))
		w.awaitProgress(t, ctx, again.ID+" was killed")
		must(t, f.Start(again))
		must(t, f.WaitReady(ctx, again))
		must(t, f.WaitStable(ctx))
		end()
		w.check(t, ctx)
		w.beats.check(t, ctx, f)
		if p != nil {
			p.check(t, ctx)
		}
		handlers.checkFollowsLeader(t, ctx, f)
	})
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

// importHistory appends to a stream that starts above revision 1. This must be rejected until all nodes are upgraded.
func (w *workload) importHistory(t *testing.T, ctx context.Context, upgraded bool) {
	t.Helper()
	left := client.Append{Topic: "history", Key: "a", FirstRevision: 57, Events: []client.Event{{ID: "57", Type: "Kept"}}}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		r, err := w.c.Append(ctx, left)
		switch code := client.CodeOf(err); {
		case err == nil && upgraded && r.Streams[0].FirstRevision == 57:
			return
		case code == client.CodeUnsupported && !upgraded:
			return
		// otherwise the last node has not reported its feature level yet
		case code != client.CodeUnsupported || ctx.Err() != nil:
			t.Fatalf("importing a history (all nodes upgraded: %v): %+v, %v", upgraded, r, err)
		}
		<-tick.C
	}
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
