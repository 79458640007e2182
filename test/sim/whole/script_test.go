package whole

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/sim/simnet"
	"github.com/gesta-db/gesta/test/testkit"
)

// script runs a fixed scenario instead of random faults, followed by all checks. The network loses no packets, because
// a retransmission can outlast the election timeout and depose the leader that the scenario has chosen.
func script(t *testing.T, do func(*simulation)) {
	t.Helper()
	var trace bytes.Buffer
	var err error
	synctest.Test(t, func(*testing.T) {
		w := newSimulation(Config{Seed: 1, Trace: &trace})
		w.net.NoPacketLoss = true
		w.bootstrap()
		do(w)
		err = w.end()
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, trace.Bytes()[max(0, trace.Len()-20_000):])
	}
}

// Nodes learn each other's addresses from their peers, and the meta group stores them. All nodes may stop before it
// has.
func TestPowerFailureDuringBootstrap(t *testing.T) {
	script(t, func(w *simulation) {
		w.waitUntil(time.Second, "the cluster has bootstrapped", func() bool {
			return w.machines[0].up() && w.machines[1].up() && w.machines[2].up()
		})
		for _, m := range w.machines {
			m.crash(true, w.rng)
		}
	})
}

// A node that was down while another joined and became leader does not know the leader's address.
func TestUnknownLeaderAddress(t *testing.T) {
	for _, far := range []time.Duration{0, 95 * time.Millisecond} {
		t.Run(far.String(), func(t *testing.T) { script(t, func(w *simulation) { w.net.BaseLatency = far; unknownLeader(w) }) })
	}
}

func unknownLeader(w *simulation) {
	w.waitUntil(10*time.Second, "the cluster serves", w.allReady)
	away := w.machines[2]
	away.crash(false, w.rng)
	n4, n5 := w.newMachine("n4", true), w.newMachine("n5", true)
	n4.start()
	n5.start()
	w.waitUntil(10*time.Second, "n4 and n5 serve", func() bool { return n4.up() && n5.up() })
	lead := func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = transfer(ctx, w.machines[0].running().gateway(), 0, "n4")
		return n4.leadsMeta()
	}
	w.waitUntil(20*time.Second, "n4 leads the meta group", lead)
	away.start()
	w.waitUntil(20*time.Second, "n3 knows of n4", func() bool {
		l := away.running()
		if l == nil {
			return false
		}
		_, err := clusterOf(l.gateway()).GetNode(context.Background(), &gestav1.GetNodeRequest{NodeId: "n4"})
		return err == nil
	})
	if !n4.leadsMeta() {
		w.fail("another node has taken the lead")
	}
}

// leadsMeta reports whether the machine's node considers itself the leader of the meta group.
func (m *machine) leadsMeta() bool {
	n, err := clusterOf(m.running().gateway()).GetNode(context.Background(), &gestav1.GetNodeRequest{NodeId: m.name})
	return err == nil && slices.ContainsFunc(n.GetNode().GetReplicas(), func(r *gestav1.ClusterReplica) bool { return r.Shard == 0 && r.Role == "leader" })
}

// remove removes m through the node on machine by.
func (w *simulation) remove(by, m *machine) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := remove(ctx, by.running().gateway(), m.name)
	if err == nil {
		m.removed.Store(true)
		w.waitUntil(10*time.Second, m.name+" stops", func() bool { return !m.up() })
	}
	return err
}

// addFourthNode adds a fourth node to the cluster.
func (w *simulation) addFourthNode() *machine {
	n4 := w.newMachine("n4", true)
	n4.start()
	w.waitUntil(20*time.Second, "four nodes serve", w.allReady)
	return n4
}

// A removed node stops immediately, so the remaining nodes must form a quorum in every group that still counts it.
func TestRemovalKeepsAQuorum(t *testing.T) {
	script(t, func(w *simulation) {
		w.waitUntil(10*time.Second, "the cluster serves", w.allReady)
		w.waitUntil(10*time.Second, "one of three is removed", func() bool { return w.remove(w.machines[0], w.machines[2]) == nil })
		w.sleep(5 * time.Second)
		w.machines[1].crash(false, w.rng)
		if err := w.remove(w.machines[0], w.machines[1]); err == nil {
			w.fail("one of two voters was removed while it was down")
		}
	})
}

// Two nodes become one. Whenever either loses power during the handover, the removal can be repeated.
func TestPowerFailureDuringHandover(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	for step := range 8 {
		after := time.Duration(step) * 110 * time.Millisecond
		t.Run(after.String(), func(t *testing.T) {
			script(t, func(w *simulation) {
				stays, goes := w.machines[step/2%2], w.machines[1-step/2%2]
				w.waitUntil(10*time.Second, "the cluster serves", w.allReady)
				w.waitUntil(10*time.Second, "one of three is removed", func() bool { return w.remove(stays, w.machines[2]) == nil })
				gw := stays.running().gateway()
				w.adminActions.Go(func() {
					ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
					defer cancel()
					_ = remove(ctx, gw, goes.name) // repeated below
				})
				w.sleep(after)
				w.machines[step%2].crash(true, w.rng)
				w.adminActions.Wait()
				w.machines[step%2].start()
				w.waitUntil(time.Minute, "one of two is removed", func() bool {
					return stays.up() && errs.CodeOf(w.remove(stays, goes)) == errs.NotFound
				})
				goes.removed.Store(true)
			})
		})
	}
}

// When two nodes are removed concurrently, each removal sees the other node as present. The remaining nodes must still
// have a quorum.
func TestConcurrentNodeRemovals(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		n4 := w.addFourthNode()
		w.sleep(3 * time.Second) // until the groups have settled
		for _, m := range []*machine{w.machines[0], w.machines[1]} {
			w.adminActions.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				defer cancel()
				if remove(ctx, n4.running().gateway(), m.name) == nil {
					m.removed.Store(true)
				}
			})
		}
		w.adminActions.Wait()
	})
}

// A removal freezes the membership of the node's groups. If its caller gives up, they must not stay frozen.
func TestAbandonedRemovalReleasesItsLocks(t *testing.T) {
	script(t, func(w *simulation) {
		n4 := w.addFourthNode()
		w.sleep(3 * time.Second) // until the groups have settled
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		gw := w.machines[0].running().gateway()
		w.waitUntil(20*time.Second, "n1 leads the meta group and n2 leads the shard", func() bool {
			err := errors.Join(transfer(ctx, gw, 0, "n1"), transfer(ctx, gw, 1, "n2"))
			shards, _ := shardsOf(ctx, gw)
			return err == nil && w.machines[0].leadsMeta() && len(shards) > 0 && shards[0].Leader == "n2"
		})
		w.sleep(3 * time.Second)

		// n2 takes the lock, but its response arrives after the caller's deadline.
		w.net.SetDelay(simnet.Link{From: "n2", To: "n1"}, 200*time.Millisecond)
		impatient, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		if remove(impatient, gw, "n3") == nil {
			w.fail("the removal succeeded after its deadline")
		}
		w.net.Heal()

		w.waitUntil(time.Second, "the shard moves", func() bool { return move(ctx, gw, 1, "n3", n4.name) == nil })
		w.waitUntil(3*time.Second, "n4 is a voter", func() bool {
			status, err := clusterOf(w.machines[1].running().gateway()).Status(ctx, &gestav1.ClusterStatusRequest{})
			return err == nil && slices.Contains(status.Groups[1].Voters, n4.name)
		})
	})
}

// A voter that lost the end of its log may be waiting for the node that is to be removed. That node must stay until the
// voter has caught up.
func TestRemovalWaitsForRestrictedVoter(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		decides := w.addFourthNode()
		w.newMachine("n5", true).start()
		w.waitUntil(20*time.Second, "five nodes serve", w.allReady)
		w.waitUntil(20*time.Second, "n4 leads the meta group", func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_ = transfer(ctx, w.machines[0].running().gateway(), 0, decides.name)
			return decides.leadsMeta()
		})
		leads := 0
		w.waitUntil(10*time.Second, "an initial node leads the shard", func() bool {
			shards, err := shardsOf(context.Background(), decides.running().gateway())
			leads = slices.IndexFunc(w.machines[:3], func(m *machine) bool { return err == nil && m.name == shards[0].Leader })
			return leads >= 0
		})
		if w.hasFailed() {
			return
		}
		leader, torn, goes := w.machines[leads], w.machines[(leads+1)%3], w.machines[(leads+2)%3]
		for _, other := range []*machine{leader, goes} {
			w.net.Cut(simnet.Link{From: other.name, To: torn.name})
			w.net.Cut(simnet.Link{From: torn.name, To: other.name})
		}
		torn.crash(false, w.rng)
		torn.restrictVoting(t, "/data/shards/0001")
		torn.start()
		w.waitUntil(20*time.Second, "the node is ready again", torn.up)
		w.sleep(3 * time.Second)
		if err := w.remove(decides, goes); errs.CodeOf(err) != errs.Conflict {
			w.fail("remove %s, which %s waits for: %v", goes.name, torn.name, err)
		}
		w.net.Heal()
		w.waitUntil(20*time.Second, "the node is removed", func() bool { return w.remove(decides, goes) == nil })
	})
}

// restrictVoting marks a closed replica as having lost the end of its log.
func (m *machine) restrictVoting(t *testing.T, dir string) {
	t.Helper()
	d, err := replica.OpenDisk(seglog.Options{FS: m.disk, Dir: dir, Shard: 1, SegmentBytes: segmentBytes}, nil)
	if err != nil {
		t.Fatal(err)
	}
	lost := func(h *replica.HardState) { h.MaxLostIndex, h.MaxLostTerm = d.Log.Last()+1000, h.Term }
	if err := errors.Join(d.State.Update(lost), d.Close()); err != nil {
		t.Fatal(err)
	}
}

// A single-replica shard is moved, and its old node is removed as early as possible. The removal must wait until the
// shard no longer needs the node.
func TestRemoveNodeDuringShardMove(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		w.waitUntil(20*time.Second, "three nodes serve", w.allReady)
		gw := w.machines[0].running().gateway()
		ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
		defer cancel()
		if _, err := clusterOf(gw).AddShard(ctx, &gestav1.AddShardRequest{Factor: 1}); err != nil {
			w.fail("add a shard: %v", err)
			return
		}
		var from, to *machine
		w.waitUntil(10*time.Second, "the shard is placed", func() bool {
			shards, _ := shardsOf(ctx, gw)
			for _, m := range w.machines {
				if len(shards) == 2 && len(shards[1].NodeIds) == 1 && shards[1].NodeIds[0] == m.name {
					from = m
				} else {
					to = m
				}
			}
			return from != nil
		})
		w.waitUntil(10*time.Second, "the shard moves", func() bool { return move(ctx, gw, 2, from.name, to.name) == nil })
		w.waitUntil(20*time.Second, "the node is removed", func() bool {
			if remove(ctx, to.running().gateway(), from.name) == nil {
				from.removed.Store(true)
			}
			return from.removed.Load()
		})
	})
}

// After a shard has moved, its old node frees the space, and can host the shard again later.
func TestMovedShardFreesSpace(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		w.waitUntil(20*time.Second, "three nodes serve", w.allReady)
		n4 := w.addFourthNode()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		gw := w.machines[0].running().gateway()
		old, dir := w.machines[2], "/data/shards/0001"
		for old.segments(dir) < 3 {
			if _, _, err := gw.Append(ctx, simCaller, gatewaytest.Commit(event.Expect{}, [2]string{"orders", "o"})); err != nil {
				w.fail("append: %v", err)
				return
			}
		}
		before := old.segments(dir)
		moves := func(from, to string) {
			w.waitUntil(20*time.Second, "the shard moves to "+to, func() bool { return move(ctx, gw, 1, from, to) == nil })
			w.waitUntil(20*time.Second, "the shard has moved", func() bool {
				groups, err := clusterOf(gw).Status(ctx, &gestav1.ClusterStatusRequest{})
				return err == nil && groups.Groups[1].Settled && slices.Contains(groups.Groups[1].Voters, to)
			})
		}
		moves(old.name, n4.name)
		if now := old.segments(dir); now < before {
			w.fail("the log was deleted immediately, from %d segments to %d", before, now)
		}
		w.waitUntil(2*time.Minute, "the space is free", func() bool { return old.segments(dir) == 1 })
		old.crash(true, w.rng)
		old.start()
		w.waitUntil(20*time.Second, "four nodes serve again", w.allReady)
		moves(n4.name, old.name)
		if now := old.segments(dir); now < before {
			w.fail("the old node votes again with %d of %d segments", now, before)
		}
	})
}

// segments counts the segment files of a log.
func (m *machine) segments(dir string) (n int) {
	names, _ := m.disk.List(dir)
	for _, name := range names {
		if filepath.Ext(name) == ".seg" {
			n++
		}
	}
	return n
}

// A shard is reduced to one replica while the node that would keep it is removed. The shard must keep a quorum in
// either order.
func TestRemoveLastRemainingReplica(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	for _, after := range []time.Duration{0, time.Millisecond, 3 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 30 * time.Millisecond, 300 * time.Millisecond} {
		t.Run(after.String(), func(t *testing.T) { script(t, func(w *simulation) { removeLastRemainingReplica(w, after) }) })
	}
}

func removeLastRemainingReplica(w *simulation, after time.Duration) {
	n4 := w.addFourthNode()
	w.sleep(3 * time.Second) // until the groups have settled
	gw := n4.running().gateway()
	shards, _ := shardsOf(context.Background(), gw)
	stays := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name != shards[0].Leader })]
	w.adminActions.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		// the preferred leader is the one that stays, but it does not lead yet
		_ = transfer(ctx, gw, 1, stays.name)
		p, err := clusterOf(gw).ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Shard: 1, Factor: 1})
		w.trace("one copy: %v %v", p.GetShard().GetNodeIds(), err)
	})
	w.sleep(after)
	w.trace("remove %s: %v", stays.name, w.remove(n4, stays))
	w.adminActions.Wait()
}

// A node that misses the notification of its removal detects it, although its outgoing connections still work.
func TestRemovedNodeDetectsRemoval(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		n4 := w.addFourthNode()
		w.sleep(3 * time.Second) // until the groups have settled
		for _, m := range w.machines[:3] {
			w.net.Cut(simnet.Link{From: m.name, To: n4.name})
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := remove(ctx, w.machines[0].running().gateway(), n4.name); err != nil {
			w.fail("remove: %v", err)
		}
		n4.removed.Store(true)
		w.net.Heal()
		w.waitUntil(15*time.Second, "the node stops", func() bool { return !n4.up() })
	})
}

// The same holds for a node that is removed before it has learned the membership.
func TestRemovedNewNodeDetectsRemoval(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		w.waitUntil(20*time.Second, "three nodes serve", w.allReady)
		n4 := w.newMachine("n4", true)
		for _, m := range w.machines[:3] {
			w.net.SetDelay(simnet.Link{From: m.name, To: n4.name}, 200*time.Millisecond)
		}
		n4.start()
		w.waitUntil(10*time.Second, "the node is admitted", n4.up)
		n4.crash(true, w.rng)
		w.net.Heal()
		w.waitUntil(20*time.Second, "the node is removed", func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			return remove(ctx, w.machines[0].running().gateway(), n4.name) == nil
		})
		n4.start()
		w.waitUntil(15*time.Second, "the node stops", func() bool { return !n4.up() && n4.removed.Load() })
	})
}

// A shard is created and immediately moved, and its first node is removed before the node that approves removals knows
// about the move. The shard must stay available.
func TestRemoveNodeRightAfterShardMove(t *testing.T) {
	testkit.Slow(t, "simulates whole nodes for minutes")
	script(t, func(w *simulation) {
		n4 := w.addFourthNode()
		w.sleep(8 * time.Second) // until no node counts as recently started
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		status, err := clusterOf(w.machines[0].running().gateway()).Status(context.Background(), &gestav1.ClusterStatusRequest{})
		if err != nil {
			w.fail("%v", err)
			return
		}
		decides := status.Groups[0].Leader
		to := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name != decides })]
		w.net.SetDelay(simnet.Link{From: n4.name, To: decides}, 800*time.Millisecond)
		gw := to.running().gateway()
		made, err := clusterOf(gw).AddShard(ctx, &gestav1.AddShardRequest{Factor: 1})
		if err != nil || made.GetShard().GetNodeIds()[0] != n4.name {
			w.fail("add a shard: %+v %v", made, err)
			return
		}
		w.waitUntil(10*time.Second, "the shard moves", func() bool { return move(ctx, gw, made.GetShard().GetShard(), n4.name, to.name) == nil })
		w.waitUntil(30*time.Second, "the node is removed", func() bool { return w.remove(to, n4) == nil })
		w.net.Heal()
	})
}
