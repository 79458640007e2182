package shard

import (
	"fmt"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// propose submits a commit to the leader and lets it store the entry. No messages are delivered.
func (g *group) propose(m *member, id string) *event.Call {
	g.t.Helper()
	call := &event.Call{Commit: one("filler", id, event.Expect{}, id), Done: func(c *event.Call) {}}
	if err := m.s.Submit(call); err != nil {
		g.t.Fatal(err)
	}
	g.step(m)
	g.step(m)
	return call
}

// takeMessages removes the messages in flight and returns those of one type.
func (g *group) takeMessages(kind pb.MessageType) (ms []*pb.Message) {
	for _, m := range g.net {
		if m.GetType() == kind {
			ms = append(ms, m)
		}
	}
	g.net = nil
	return ms
}

// While entries are in flight, the leader sends no separate commit notices. It notifies all followers after the last
// one.
func TestCommitNoticesArePiggybacked(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	g.round(false) // acknowledge the last write
	g.net = nil
	g.propose(leader, "a")
	g.propose(leader, "b")
	sent := g.takeMessages(pb.MsgApp)
	follower := g.member(sent[0].GetTo())
	notices := 0
	for _, m := range sent {
		if m.GetTo() != follower.id {
			continue
		}
		follower.s.Receive(m)
		g.step(follower)
		g.step(follower)
		acks := g.takeMessages(pb.MsgAppResp)
		if len(acks) != 1 {
			t.Fatalf("%d acknowledgements of one message", len(acks))
		}
		leader.s.Receive(acks[0])
		g.step(leader)
		notices = len(g.takeMessages(pb.MsgApp))
		st := leader.s.Status()
		if st.Commit != acks[0].GetIndex() {
			t.Fatalf("%d is committed, want %d", st.Commit, acks[0].GetIndex())
		}
		if want := map[bool]int{false: 0, true: 2}[st.Commit == st.Last]; notices != want {
			t.Errorf("%d of %d entries are committed, with %d commit notices, want %d", st.Commit, st.Last, notices, want)
		}
	}
	if notices != 2 {
		t.Errorf("the end was not reached: %d notices", notices)
	}
	g.until("all replicas are in sync", g.inSync)
	g.mustBeInSync()
}

// groupOnSharedNode returns a group whose leader shares its node with other shards, which may be busy.
func groupOnSharedNode(t *testing.T, busy bool) (*group, *member) {
	g := newGroup(t, 3)
	are := false
	g.shared = func() bool { return are }
	for _, m := range g.members {
		g.stop(m)
		g.start(m)
	}
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	are = busy
	return g, leader
}

// On a node with other busy shards, a leader delays its next entry until the previous one commits, but not for long.
func TestNoPipeliningOnBusyNode(t *testing.T) {
	for _, shared := range []bool{false, true} {
		t.Run(fmt.Sprint(shared), func(t *testing.T) {
			g, leader := groupOnSharedNode(t, shared)
			before := leader.s.Status().Last
			for i := range 5 {
				g.propose(leader, fmt.Sprint(i))
			}
			want := map[bool]uint64{false: 5, true: 1}[shared]
			if got := leader.s.Status().Last - before; got != want {
				t.Errorf("%d entries for 5 commits, want %d", got, want)
			}
			if again := leader.s.core.Advance(g.now).AdvanceAfter; (again == maxPipelineWait) != shared {
				t.Errorf("it wants to be stepped again after %v", again)
			}
			g.now = g.now.Add(maxPipelineWait)
			g.step(leader)
			if got := leader.s.Status().Last - before; got != max(want, 2) {
				t.Errorf("%d entries after a while, want %d", got, max(want, 2))
			}
			g.until("all replicas are in sync", g.inSync)
			g.mustBeInSync()
		})
	}
}

// On a node with other busy shards, a leader lingers briefly after a commit for most of the acknowledged callers. Since
// another entry follows at once, it sends no separate commit notice.
func TestNextEntryLingers(t *testing.T) {
	g, leader := groupOnSharedNode(t, true)
	submit := func(ids ...string) {
		for _, id := range ids {
			if err := leader.s.Submit(&event.Call{Commit: one("filler", id, event.Expect{}, id), Done: func(*event.Call) {}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	entries := func() uint64 { return leader.s.Status().Last }
	commit := func(took time.Duration) {
		g.now = g.now.Add(took)
		for _, m := range g.takeMessages(pb.MsgApp) {
			follower := g.member(m.GetTo())
			follower.s.Receive(m)
			g.step(follower)
			g.step(follower)
		}
		for _, m := range g.takeMessages(pb.MsgAppResp) {
			leader.s.Receive(m)
		}
		g.step(leader)
	}
	submit("1", "2", "3", "4")
	g.step(leader)
	g.step(leader)
	first := entries()
	submit("5")
	commit(time.Millisecond)
	if st := leader.s.Status(); st.Commit != first || st.Last != first {
		t.Fatalf("committed %d of %d, want both %d: one waits for others", st.Commit, st.Last, first)
	}
	if reported := g.takeMessages(pb.MsgApp); len(reported) != 0 {
		t.Errorf("%d commit notices were sent although more entries follow", len(reported))
	}
	submit("6", "7") // 3 of the 5 known callers are enough
	g.step(leader)
	if got := entries(); got != first+1 {
		t.Errorf("%d more entries once most callers had returned, want 1", got-first)
	}
	commit(time.Millisecond)
	submit("8")
	g.step(leader)
	if got := entries(); got != first+1 {
		t.Errorf("an entry was made for one of 3")
	}
	g.now = g.now.Add(time.Millisecond / 2)
	g.step(leader)
	if got := entries(); got != first+2 {
		t.Errorf("%d entries more after half the time that the last one took, want 2", got-first)
	}
	g.until("all replicas are in sync", g.inSync)
	g.mustBeInSync()
}

// A leader backs off in proportion to the queueing delay of small entries, but not because its replicas are distant.
func TestCongestion(t *testing.T) {
	const ms = time.Millisecond
	var g congestion
	for _, step := range []struct {
		name     string
		latency  time.Duration
		bytes    int
		entries  int
		min, max time.Duration
	}{
		{"distant replicas", 30 * ms, 100, 1, 0, 0},
		{"near replicas", ms, 100, 1, 0, 0},
		{"jitter", ms + latencyJitter, 100, 1, 0, 0},
		{"overload", 3 * ms, 100, 1, 5 * ms, 6 * ms},
		{"a stall", 100 * ms, 100, 1, maxBackoff, maxBackoff},
		{"a large entry", 10 * ms, largeEntryBytes, 1, 0, 0},
		{"the near replica has failed", 30 * ms, 100, 5 * baseLatencyEntries, 0, 0},
	} {
		for range step.entries {
			g.observe(step.latency, step.bytes)
		}
		if g.backoff < step.min || g.backoff > step.max {
			t.Errorf("%s: the backoff is %v, want %v to %v", step.name, g.backoff, step.min, step.max)
		}
	}
}

// The backoff extends the linger and the wait for an entry in flight, but never delays a single caller.
func TestBackoffDelaysEntries(t *testing.T) {
	g, leader := groupOnSharedNode(t, true)
	core := leader.s.core
	commit := func(tasks int) {
		core.congestion.base = time.Millisecond
		core.startLinger(&proposal{tasks: make([]*task, tasks), proposedAt: g.now.Add(-time.Second)}, 100)
	}
	before := leader.s.Status().Last
	check := func(when string, entries uint64, wait time.Duration) {
		t.Helper()
		if got, again := leader.s.Status().Last-before, core.Advance(g.now).AdvanceAfter; got != entries || again != wait {
			t.Errorf("%s: %d entries and a wait of %v, want %d and %v", when, got, again, entries, wait)
		}
	}
	g.step(leader)
	commit(8)
	g.propose(leader, "a")
	check("one of 8 callers", 0, maxLinger+maxBackoff)
	commit(1)
	g.step(leader)
	g.propose(leader, "b")
	check("a single caller", 1, maxPipelineWait+2*maxBackoff)
	g.now = g.now.Add(maxPipelineWait + 2*maxBackoff)
	g.until("all replicas are in sync", g.inSync)
	g.mustBeInSync()
}

// An idle group stores nothing, however long it runs. Its heartbeats cause no sync.
func TestIdleGroupWritesNothing(t *testing.T) {
	g := newGroup(t, 3)
	g.append()
	g.until("all replicas are in sync", g.inSync)
	leader := g.mustLead()
	for _, m := range g.members {
		if err := m.s.Mark(); err != nil {
			t.Fatal(err)
		}
	}
	g.round(true)
	before, stored := map[uint64]uint64{}, map[uint64]uint64{}
	for _, m := range g.members {
		stored[m.id], before[m.id] = m.disk.Counts().Syncs, m.s.Status().Term
	}
	for range 200 {
		g.round(true)
		for _, m := range g.members {
			if err := m.s.Mark(); err != nil { // as the pump does when it is idle
				t.Fatal(err)
			}
		}
	}
	for _, m := range g.members {
		if n := m.disk.Counts().Syncs - stored[m.id]; n != 0 || m.s.Status().Term != before[m.id] {
			t.Errorf("member %d synced %d times while idle; its term was %d and is %d", m.id, n, before[m.id], m.s.Status().Term)
		}
	}
	if g.leader() != leader {
		t.Error("the leadership moved")
	}
}

// TestSoleRemainingLeaderConfirms sends barriers to the leader while the only other voter is removed, so that no peer
// is left to confirm them.
func TestSoleRemainingLeaderConfirms(t *testing.T) {
	g := newGroup(t, 2)
	leader := g.mustLead()
	g.until("all replicas are in sync", g.inSync)
	gone := g.others(leader)[0]
	if err := leader.s.ChangeConf(replica.ConfChange{Change: replica.Remove, ID: gone.id}); err != nil {
		t.Fatal(err)
	}
	open := 0
	alone := func() bool { c := leader.s.Conf(); return len(c.Voters) == 1 && len(c.VotersOutgoing) == 0 }
	for !alone() {
		open++
		leader.s.Barrier(time.Time{}, func(err error) {
			if open--; err != nil {
				t.Error(err)
			}
		})
		g.round(true)
		g.net = slices.DeleteFunc(g.net, func(m *pb.Message) bool { return m.GetType() == pb.MsgHeartbeatResp })
	}
	g.until("all are answered", func() bool { return open == 0 })
}
