package whole

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/sim/simnet"
)

// act does one thing to the cluster, chosen by the seed.
func (w *world) act() {
	w.doom()
	m := w.anyOf(w.rng)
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
		w.net.SlowDown(simnet.Way{From: m.name, To: o.name}, by)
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
		w.people(m)
	}
}

func (w *world) other(m *machine) *machine {
	for {
		if o := w.anyOf(w.rng); o != m {
			return o
		}
	}
}

// later does something after a while, unless the trouble has ended by then.
func (w *world) later(within time.Duration, do func()) {
	after := time.Duration(w.rng.Int64N(int64(within)))
	w.running.Go(func() {
		w.sleep(after)
		if !w.calm.Load() {
			do()
		}
	})
}

// kill ends a node's process, or cuts its machine's power. A process may end because a sync has failed. At times the next one starts at once,
// and then the power goes.
func (w *world) kill(m *machine) {
	if !m.up() {
		return
	}
	power := w.rng.IntN(2) == 0 && !w.short()
	if !power && w.rng.IntN(2) == 0 && !w.short() {
		w.trace("the disk of %s fails a sync", m.name)
		m.failSync()
		w.sleep(time.Duration(w.rng.IntN(100)) * time.Millisecond)
	}
	w.trace("kill %s (power %v)", m.name, power)
	m.crash(power, w.rng)
	w.record.count(func(s *Stats) { s.Crashes++ })
	if !power && w.rng.IntN(2) == 0 {
		w.doomed = m
		m.start()
		return
	}
	w.later(8*time.Second, m.start)
}

// doom cuts the power of the machine that is next.
func (w *world) doom() {
	m := w.doomed
	w.doomed = nil
	if m == nil || !m.up() || w.short() {
		return
	}
	w.trace("%s loses power after being killed", m.name)
	m.crash(true, w.rng)
	w.record.count(func(s *Stats) { s.Doomed++ })
	w.later(8*time.Second, m.start)
}

// lose takes away a shard's folder while its node is down, once in a run, when the others are enough, and none of them is being removed. The node is
// replaced, as an operator does.
func (w *world) lose(m *machine) {
	if !m.up() || w.lost || w.short() || !w.bears(gateway.FirstShard) {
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
		w.settles(0)
	})
}

// bears tells that a shard can lose a copy, in the words of its leader. Those are of a moment ago: one of the others may
// have stopped since, or come back without the end of its log.
func (w *world) bears(shard uint32) bool {
	for _, m := range w.all() {
		l := m.running()
		if l == nil || m.removed.Load() {
			continue
		}
		c, err := clusterOf(l.gate()).Status(context.Background(), &gestav1.ClusterStatusRequest{})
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

// short reports whether a voter is gone for good and its groups still count it: its copy was lost, or it was removed.
// Until they do without it no machine loses power, and no disk fails a sync: a voter that may have lost its newest
// entries, and one that is gone, may be a majority that had them, and no rule can tell (see decision 0004).
func (w *world) short() bool { return w.leaving.Load() > 0 }

// settles waits until all groups do without a node that is gone, or may be gone after a while.
func (w *world) settles(after time.Duration) {
	for w.sleep(after + wordsAge); !w.hasFailed() && !w.stopping() && !slices.ContainsFunc(w.all(), (*machine).sawSettled); {
		w.sleep(100 * time.Millisecond)
	}
	w.leaving.Add(-1)
}

const (
	// wordsAge is how old what a node says of its groups may be.
	wordsAge = 2 * time.Second
	// undecided is how long a removal that was not answered may still come.
	undecided = 10 * time.Second
)

// sawSettled reports whether the replicas of all groups are where they shall be, as far as the machine's node knows.
func (m *machine) sawSettled() bool {
	l := m.running()
	if l == nil || m.removed.Load() {
		return false
	}
	c, err := clusterOf(l.gate()).Status(context.Background(), &gestav1.ClusterStatusRequest{})
	return err == nil && !slices.ContainsFunc(c.Groups, func(g *gestav1.ClusterGroup) bool { return g.Leader == "" || !g.Settled })
}

// replace takes a node out that cannot come back as what it was; it is asked for until a node says that it is so.
func (w *world) replace(m *machine) {
	for !w.hasFailed() && !w.stopping() && !m.removed.Load() {
		w.sleep(500 * time.Millisecond)
		for _, o := range w.all() {
			if l := o.running(); l != nil && o != m {
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				w.relieve(ctx, l.gate(), m)
				err := remove(ctx, l.gate(), m.name)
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

// relieve has others hold what a node alone does.
func (w *world) relieve(ctx context.Context, g *gateway.Gateway, m *machine) {
	places, _ := shardsOf(context.Background(), g)
	for _, p := range places {
		for _, o := range w.all() {
			if slices.Equal(p.NodeIds, []string{m.name}) && o != m && move(ctx, g, p.Shard, m.name, o.name) == nil {
				w.trace("shard %d moves from %s to %s", p.Shard, m.name, o.name)
				break
			}
		}
	}
}

// powerCut takes all machines down at once.
func (w *world) powerCut() {
	if w.short() {
		return
	}
	w.trace("power cut")
	for _, m := range w.machines {
		m.crash(true, w.rng)
		w.later(3*time.Second, m.start)
	}
	w.record.count(func(s *Stats) { s.PowerCuts++ })
}

// restart stops a node as an operator does, and starts it again.
func (w *world) restart(m *machine) {
	l := m.running()
	if l == nil {
		return
	}
	w.record.count(func(s *Stats) { s.Restarts++ })
	after := time.Duration(w.rng.IntN(2000)) * time.Millisecond
	w.acts.Go(func() {
		l.stop()
		w.sleep(after)
		if !w.calm.Load() {
			m.start()
		}
	})
}

// isolate cuts the way between two machines, or between one and all others; at times in one direction alone.
func (w *world) isolate(m, o *machine) {
	all, in, out := w.rng.IntN(2) == 0, w.rng.IntN(3) > 0, w.rng.IntN(3) > 0
	w.trace("cut %s (from all %v, else from %s; in %v, out %v)", m.name, all, o.name, in, out)
	for _, x := range w.machines {
		if x == m || x != o && !all {
			continue
		}
		if in {
			w.net.Cut(simnet.Way{From: x.name, To: m.name})
		}
		if out {
			w.net.Cut(simnet.Way{From: m.name, To: x.name})
		}
	}
	w.record.count(func(s *Stats) { s.Cuts++ })
	if w.rng.IntN(2) == 0 {
		w.later(4*time.Second, w.net.Heal)
	}
}

// jump sets a machine's clock, now and then by much.
func (w *world) jump(m *machine) {
	by := w.skew()
	if w.rng.IntN(4) == 0 {
		by *= 20
	}
	w.trace("skew the clock of %s by %v", m.name, by)
	m.clock.by.Store(int64(by))
	w.record.count(func(s *Stats) { s.Jumps++ })
}

// ask has some node do something to the cluster, as an operator would. What it may refuse, or not know, depends on the trouble.
func (w *world) ask(what string, do func(context.Context, *gateway.Gateway) error, done func()) {
	m := w.anyOf(w.rng)
	l := m.running()
	if l == nil {
		return
	}
	w.acts.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		err := do(ctx, l.gate())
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

func (w *world) transfer(to *machine) {
	shard := uint32(w.rng.IntN(4))
	w.ask(fmt.Sprintf("make %s the leader of shard %d", to.name, shard), func(ctx context.Context, g *gateway.Gateway) error {
		return transfer(ctx, g, shard, to.name)
	},
		func() { w.record.count(func(s *Stats) { s.Transfers++ }) })
}

// move lets a node hold a copy of a shard in the place of one of those that do.
func (w *world) move(to *machine) {
	draw := w.rng.Uint64()
	w.ask("move a shard to "+to.name, func(ctx context.Context, g *gateway.Gateway) error {
		places, err := shardsOf(context.Background(), g)
		if err != nil || len(places) == 0 {
			return err
		}
		p := places[draw%uint64(len(places))]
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

// replicate changes how many copies a shard has. Of the first there are always several, since one of them may be lost.
func (w *world) replicate() {
	shard, copies := uint32(2+w.rng.IntN(2)), []uint32{1, 3, 5}[w.rng.IntN(3)]
	w.ask(fmt.Sprintf("use %d replicas for shard %d", copies, shard), func(ctx context.Context, g *gateway.Gateway) error {
		return failure(clusterOf(g).ReplicateShard(ctx, &gestav1.ReplicateShardRequest{Shard: shard, Factor: copies}))
	}, func() { w.record.count(func(s *Stats) { s.Replicated++ }) })
}

func (w *world) drain(m *machine) {
	if w.drained[m.name] {
		delete(w.drained, m.name)
		w.running.Go(func() { w.undrain(m.name) })
		return
	}
	w.drained[m.name] = true
	w.ask("drain "+m.name, func(ctx context.Context, g *gateway.Gateway) error { return drain(ctx, g, m.name, true) },
		func() { w.record.count(func(s *Stats) { s.Drains++ }) })
}

// undrain lets a node take work again; it is asked for until a node says that it is so, or that there is no such node.
func (w *world) undrain(name string) {
	for !w.hasFailed() && !w.stopping() {
		for _, m := range w.all() {
			l := m.running()
			if l == nil {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			err := drain(ctx, l.gate(), name, false)
			cancel()
			if err == nil || errs.CodeOf(err) == errs.NotFound {
				return
			}
		}
		w.sleep(200 * time.Millisecond)
	}
}

func (w *world) stopping() bool {
	select {
	case <-w.stop:
		return true
	default:
		return false
	}
}

// grow adds a shard, or a topic over what shards there are.
func (w *world) grow() {
	if w.rng.IntN(2) == 0 {
		w.ask("create a partitioned topic", func(ctx context.Context, g *gateway.Gateway) error {
			return failure(gestav1.NewTopicsClient(g.As(anyone)).CreateTopic(ctx, &gestav1.CreateTopicRequest{Name: "parts", Partitions: 2}))
		}, func() {})
		return
	}
	copies := []uint32{1, 3}[w.rng.IntN(2)]
	w.ask(fmt.Sprintf("add a shard of %d", copies), func(ctx context.Context, g *gateway.Gateway) error {
		places, err := shardsOf(context.Background(), g)
		if err != nil || len(places) >= 3 {
			return err
		}
		_, err = clusterOf(g).AddShard(ctx, &gestav1.AddShardRequest{Factor: copies})
		return err
	}, func() { w.record.count(func(s *Stats) { s.Shards++ }) })
}

// people lets a node join, or takes one out.
func (w *world) people(m *machine) {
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
	w.ask("remove "+m.name, func(ctx context.Context, g *gateway.Gateway) error {
		w.leaving.Add(1)
		err := remove(ctx, g, m.name)
		switch {
		case err == nil:
			w.running.Go(func() { w.settles(0) })
		case errs.CodeOf(err) == errs.UnknownOutcome: // it may still be removed
			w.running.Go(func() { w.settles(undecided) })
		default:
			w.leaving.Add(-1)
		}
		return err
	}, func() {
		w.record.count(func(s *Stats) { s.Removed++ })
		m.removed.Store(true)
	})
}
