package whole

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/sim/simnet"
)

// act injects one random fault or administrative action.
func (w *simulation) act() {
	w.cutScheduledPower()
	m := w.randomMachine(w.rng)
	o := w.other(m)
	switch x := w.rng.IntN(100); {
	case x < 12:
		w.kill(m)
	case x < 14:
		w.lose(m)
	case x < 18:
		w.powerCut()
	case x < 24:
		w.restart(m)
	case x < 40:
		w.isolate(m, o)
	case x < 52:
		w.trace("heal")
		w.net.Heal()
	case x < 64:
		n := w.net.Reset(m.name, o.name)
		w.trace("reset %d connections of %s and %s", n, m.name, o.name)
		w.record.count(func(s *Stats) { s.Resets += n })
	case x < 70:
		by := time.Duration(w.rng.IntN(700)) * time.Millisecond
		w.trace("slow %s to %s by %v", m.name, o.name, by)
		w.net.SetDelay(simnet.Link{From: m.name, To: o.name}, by)
	case x < 75:
		w.jump(m)
	case x < 79:
		w.transfer(o)
	case x < 82:
		w.drain(m)
	case x < 87:
		w.move(o)
	case x < 89:
		w.replicate()
	case x < 93:
		w.grow()
	default:
		w.changeMembers(m)
	}
}

func (w *simulation) other(m *machine) *machine {
	for {
		if o := w.randomMachine(w.rng); o != m {
			return o
		}
	}
}

// later calls do after a random delay, unless the fault phase has ended by then.
func (w *simulation) later(within time.Duration, do func()) {
	after := time.Duration(w.rng.Int64N(int64(within)))
	w.running.Go(func() {
		w.sleep(after)
		if !w.faultsStopped.Load() {
			do()
		}
	})
}

// kill crashes a node's process, possibly after a failed sync, or cuts its machine's power. Sometimes the node restarts
// immediately and then loses power.
func (w *simulation) kill(m *machine) {
	if !m.up() {
		return
	}
	powerFailure := w.rng.IntN(2) == 0 && !w.degraded()
	if !powerFailure && w.rng.IntN(2) == 0 && !w.degraded() {
		w.trace("the disk of %s fails a sync", m.name)
		m.failSync()
		w.sleep(time.Duration(w.rng.IntN(100)) * time.Millisecond)
	}
	w.trace("kill %s (power %v)", m.name, powerFailure)
	m.crash(powerFailure, w.rng)
	w.record.count(func(s *Stats) { s.Crashes++ })
	if !powerFailure && w.rng.IntN(2) == 0 {
		w.nextPowerCut = m
		m.start()
		return
	}
	w.later(8*time.Second, m.start)
}

// cutScheduledPower cuts the power of the machine that kill has scheduled for it, if any.
func (w *simulation) cutScheduledPower() {
	m := w.nextPowerCut
	w.nextPowerCut = nil
	if m == nil || !m.up() || w.degraded() {
		return
	}
	w.trace("%s loses power after being killed", m.name)
	m.crash(true, w.rng)
	w.record.count(func(s *Stats) { s.Doomed++ })
	w.later(8*time.Second, m.start)
}

// lose deletes a shard's directory while its node is down, and then replaces the node as an operator would. It does so
// at most once per run, and only if the other replicas suffice and none of them is being removed.
func (w *simulation) lose(m *machine) {
	if !m.up() || w.lost || w.degraded() || !w.canLoseReplica(gateway.FirstShard) {
		return
	}
	w.lost = true
	w.leaving.Add(1)
	w.trace("%s loses shard 1", m.name)
	m.crash(false, w.rng)
	if err := m.disk.RemoveAll(filepath.Join(dataDir, "shards", "0001")); err != nil {
		w.fail("%s loses shard 1: %v", m.name, err)
	}
	w.record.count(func(s *Stats) { s.Lost++ })
	m.start()
	after := time.Duration(w.rng.IntN(10_000)) * time.Millisecond
	w.running.Go(func() {
		w.sleep(after)
		w.replace(m)
		w.awaitSettled(0)
	})
}

// canLoseReplica reports whether a shard can tolerate the loss of a replica, according to its leader. That status can
// be slightly outdated, so all voters must also be steady: one may have stopped, or restarted without the end of its
// log.
func (w *simulation) canLoseReplica(shard uint32) bool {
	for _, m := range w.all() {
		l := m.running()
		if l == nil || m.removed.Load() {
			continue
		}
		c, err := clusterOf(l.gateway()).Status(context.Background(), &gestav1.ClusterStatusRequest{})
		if err == nil && slices.ContainsFunc(c.Groups, func(g *gestav1.ClusterGroup) bool {
			return g.Shard == shard && g.Leader == m.name && g.Settled && g.Tolerates > 0 && !slices.ContainsFunc(w.all(), func(o *machine) bool {
				return !o.steady() && slices.ContainsFunc(g.Voters, func(v string) bool { return strings.HasPrefix(v, o.name) })
			})
		}) {
			return true
		}
	}
	return false
}

// degraded reports whether a group still counts a voter that was lost or removed. Until that ends, no machine loses
// power and no sync fails. A voter that lost its newest entries and one that is gone may be the majority that had them,
// which no rule can detect (see decision 0004).
func (w *simulation) degraded() bool { return w.leaving.Load() > 0 }

// awaitSettled waits for the given time, and then until no group counts the departed node any more.
func (w *simulation) awaitSettled(after time.Duration) {
	for w.sleep(after + maxStatusAge); !w.hasFailed() && !w.stopping() && !slices.ContainsFunc(w.all(), (*machine).sawSettled); {
		w.sleep(100 * time.Millisecond)
	}
	w.leaving.Add(-1)
}

const (
	// maxStatusAge is how outdated a node's status of its groups can be.
	maxStatusAge = 2 * time.Second
	// removalGrace is how long a removal with an unknown outcome can still take effect.
	removalGrace = 10 * time.Second
)

// sawSettled reports whether all groups have their desired replicas, according to the machine's node.
func (m *machine) sawSettled() bool {
	l := m.running()
	if l == nil || m.removed.Load() {
		return false
	}
	c, err := clusterOf(l.gateway()).Status(context.Background(), &gestav1.ClusterStatusRequest{})
	return err == nil && !slices.ContainsFunc(c.Groups, func(g *gestav1.ClusterGroup) bool { return g.Leader == "" || !g.Settled })
}

// replace removes a node that cannot rejoin under its identity. It retries until a node confirms the removal.
func (w *simulation) replace(m *machine) {
	for !w.hasFailed() && !w.stopping() && !m.removed.Load() {
		w.sleep(500 * time.Millisecond)
		for _, o := range w.all() {
			if l := o.running(); l != nil && o != m {
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				w.evacuate(ctx, l.gateway(), m)
				err := remove(ctx, l.gateway(), m.name)
				cancel()
				w.trace("replace %s, via %s: %s", m.name, o.name, outcomeOf(err))
				if err == nil || errs.CodeOf(err) == errs.NotFound {
					m.removed.Store(true)
					return
				}
			}
		}
	}
}

// evacuate moves the shards whose only replica is on m to other nodes.
func (w *simulation) evacuate(ctx context.Context, g *gateway.Gateway, m *machine) {
	shards, _ := shardsOf(context.Background(), g)
	for _, p := range shards {
		for _, o := range w.all() {
			if slices.Equal(p.NodeIds, []string{m.name}) && o != m && move(ctx, g, p.Shard, m.name, o.name) == nil {
				w.trace("shard %d moves from %s to %s", p.Shard, m.name, o.name)
				break
			}
		}
	}
}

// powerCut cuts the power of all machines at once.
func (w *simulation) powerCut() {
	if w.degraded() {
		return
	}
	w.trace("power cut")
	for _, m := range w.machines {
		m.crash(true, w.rng)
		w.later(3*time.Second, m.start)
	}
	w.record.count(func(s *Stats) { s.PowerCuts++ })
}

// restart restarts a node gracefully.
func (w *simulation) restart(m *machine) {
	l := m.running()
	if l == nil {
		return
	}
	w.record.count(func(s *Stats) { s.Restarts++ })
	after := time.Duration(w.rng.IntN(2000)) * time.Millisecond
	w.adminActions.Go(func() {
		l.stop()
		w.sleep(after)
		if !w.faultsStopped.Load() {
			m.start()
		}
	})
}

// isolate cuts the link between two machines, or between one and all others, sometimes in only one direction.
func (w *simulation) isolate(m, o *machine) {
	all, in, out := w.rng.IntN(2) == 0, w.rng.IntN(3) > 0, w.rng.IntN(3) > 0
	w.trace("cut %s (from all %v, else from %s; in %v, out %v)", m.name, all, o.name, in, out)
	for _, x := range w.machines {
		if x == m || x != o && !all {
			continue
		}
		if in {
			w.net.Cut(simnet.Link{From: x.name, To: m.name})
		}
		if out {
			w.net.Cut(simnet.Link{From: m.name, To: x.name})
		}
	}
	w.record.count(func(s *Stats) { s.Cuts++ })
	if w.rng.IntN(2) == 0 {
		w.later(4*time.Second, w.net.Heal)
	}
}

// jump changes a machine's clock offset, sometimes by a large amount.
func (w *simulation) jump(m *machine) {
	by := w.skew()
	if w.rng.IntN(4) == 0 {
		by *= 20
	}
	w.trace("skew the clock of %s by %v", m.name, by)
	m.clock.offset.Store(int64(by))
	w.record.count(func(s *Stats) { s.Jumps++ })
}

// admin runs an administrative call through a random node. Faults can make it fail or leave its outcome unknown; only
// internal and corruption errors fail the run.
func (w *simulation) admin(what string, do func(context.Context, *gateway.Gateway) error, done func()) {
	m := w.randomMachine(w.rng)
	l := m.running()
	if l == nil {
		return
	}
	w.adminActions.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		err := do(ctx, l.gateway())
		w.trace("%s, via %s: %s", what, m.name, outcomeOf(err))
		switch code := errs.CodeOf(err); {
		case err == nil:
			done()
		case code == errs.Internal || code == errs.Corrupt:
			if !l.dead.Load() {
				w.fail("%s, via %s: %v", what, m.name, err)
			}
		}
	})
}

func (w *simulation) transfer(to *machine) {
	shard := uint32(w.rng.IntN(4))
	w.admin(fmt.Sprintf("make %s the leader of shard %d", to.name, shard), func(ctx context.Context, g *gateway.Gateway) error {
		return transfer(ctx, g, shard, to.name)
	},
		func() { w.record.count(func(s *Stats) { s.Transfers++ }) })
}

// move moves one replica of a random shard to a machine.
func (w *simulation) move(to *machine) {
	draw := w.rng.Uint64()
	w.admin("move a shard to "+to.name, func(ctx context.Context, g *gateway.Gateway) error {
		shards, err := shardsOf(context.Background(), g)
		if err != nil || len(shards) == 0 {
			return err
		}
		p := shards[draw%uint64(len(shards))]
		if len(p.NodeIds) == 0 || slices.Contains(p.NodeIds, to.name) {
			return nil
		}
		from := p.NodeIds[draw>>32%uint64(len(p.NodeIds))]
		if err := move(ctx, g, p.Shard, from, to.name); err != nil {
			return err
		}
		w.trace("shard %d moves from %s to %s", p.Shard, from, to.name)
		w.record.count(func(s *Stats) { s.Moves++ })
		return nil
	}, func() {})
}

// replicate changes a shard's replication factor. The first shard always keeps several replicas, because one of them
// may be lost.
func (w *simulation) replicate() {
	shard, copies := uint32(2+w.rng.IntN(2)), []uint32{1, 3, 5}[w.rng.IntN(3)]
	w.admin(fmt.Sprintf("use %d replicas for shard %d", copies, shard), func(ctx context.Context, g *gateway.Gateway) error {
		return errOnly(clusterOf(g).ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Shard: shard, Factor: copies}))
	}, func() { w.record.count(func(s *Stats) { s.Replicated++ }) })
}

func (w *simulation) drain(m *machine) {
	if w.drained[m.name] {
		delete(w.drained, m.name)
		w.running.Go(func() { w.undrain(m.name) })
		return
	}
	w.drained[m.name] = true
	w.admin("drain "+m.name, func(ctx context.Context, g *gateway.Gateway) error { return drain(ctx, g, m.name, true) },
		func() { w.record.count(func(s *Stats) { s.Drains++ }) })
}

// undrain ends a node's drain. It retries until a node confirms that, or reports that the node does not exist.
func (w *simulation) undrain(name string) {
	for !w.hasFailed() && !w.stopping() {
		for _, m := range w.all() {
			l := m.running()
			if l == nil {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			err := drain(ctx, l.gateway(), name, false)
			cancel()
			if err == nil || errs.CodeOf(err) == errs.NotFound {
				return
			}
		}
		w.sleep(200 * time.Millisecond)
	}
}

func (w *simulation) stopping() bool {
	select {
	case <-w.stop:
		return true
	default:
		return false
	}
}

// grow adds a shard or creates a partitioned topic.
func (w *simulation) grow() {
	if w.rng.IntN(2) == 0 {
		w.admin("create a partitioned topic", func(ctx context.Context, g *gateway.Gateway) error {
			return errOnly(gestav1.NewTopicsClient(g.AdminConn(simCaller)).CreateTopic(ctx, &gestav1.CreateTopicRequest{Name: "parts", Partitions: 2}))
		}, func() {})
		return
	}
	copies := []uint32{1, 3}[w.rng.IntN(2)]
	w.admin(fmt.Sprintf("add a shard of %d", copies), func(ctx context.Context, g *gateway.Gateway) error {
		shards, err := shardsOf(context.Background(), g)
		if err != nil || len(shards) >= 3 {
			return err
		}
		_, err = clusterOf(g).AddShard(ctx, &gestav1.AddShardRequest{Factor: copies})
		return err
	}, func() { w.record.count(func(s *Stats) { s.Shards++ }) })
}

// changeMembers adds or removes a node.
func (w *simulation) changeMembers(m *machine) {
	members := 0
	for _, m := range w.machines {
		if !m.removed.Load() {
			members++
		}
	}
	if members <= 3 || members < 5 && w.rng.IntN(2) == 0 {
		w.names++
		m := w.newMachine(fmt.Sprint("n", w.names), true)
		w.trace("%s joins", m.name)
		m.start()
		w.record.count(func(s *Stats) { s.Joined++ })
		return
	}
	w.admin("remove "+m.name, func(ctx context.Context, g *gateway.Gateway) error {
		w.leaving.Add(1)
		err := remove(ctx, g, m.name)
		switch {
		case err == nil:
			w.running.Go(func() { w.awaitSettled(0) })
		case errs.CodeOf(err) == errs.UnknownOutcome: // the removal may still take effect
			w.running.Go(func() { w.awaitSettled(removalGrace) })
		default:
			w.leaving.Add(-1)
		}
		return err
	}, func() {
		w.record.count(func(s *Stats) { s.Removed++ })
		m.removed.Store(true)
	})
}
