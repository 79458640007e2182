package shard

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/replica"
)

// deleteReplica deletes the log of a stopped member.
func (g *group) deleteReplica(m *member) (bool, error) {
	return DeleteReplica(Options{Config: g.config(m), FS: m.disk, Dir: "data", IndexDir: "index", IndexFS: m.mem})
}

// segments returns the files of a member's log.
func (m *member) segments(t *testing.T) []string {
	t.Helper()
	names, err := m.disk.List("data")
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(names, func(n string) bool { return !strings.HasSuffix(n, ".seg") })
}

// removeFollower removes a follower from the group and stops it.
func (g *group) removeFollower() (gone, stays *member) {
	g.t.Helper()
	leader := g.mustLead()
	others := g.others(leader)
	gone, stays = others[0], others[1]
	if err := leader.s.ChangeConf(replica.ConfChange{Change: replica.Remove, ID: gone.id}); err != nil {
		g.t.Fatal(err)
	}
	g.until("it is taken out", func() bool {
		conf, other := leader.s.Conf(), stays.s.Conf()
		return !conf.IsMember(gone.id) && !other.IsMember(gone.id)
	})
	g.stop(gone)
	return gone, stays
}

// TestDeleteReplicaAndRejoin deletes a replica's log, checks that the replica withholds its vote, and adds it to the group
// again.
func TestDeleteReplicaAndRejoin(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	g.until("all replicas are in sync", g.inSync)
	stale := g.others(g.mustLead())[1]
	stale.isolated = true // it misses all later commits, including the change
	g.append()
	leader := g.mustLead()
	gone := g.others(leader)[0]
	g.until("the one that goes has it", func() bool { return gone.s.Status().Applied == leader.s.Status().Last })
	g.stop(gone)
	if ok, err := g.deleteReplica(gone); !ok || err != nil {
		t.Fatal(ok, err)
	}
	if left := gone.segments(t); len(left) != 1 {
		t.Fatalf("left: %v", left)
	}
	if ok, err := g.deleteReplica(gone); ok || err != nil {
		t.Fatalf("a second Leave deleted something: %v", err)
	}

	g.stop(leader)
	g.start(gone)
	stale.isolated = false
	for i := range 600 {
		g.round(i%3 == 0)
		if stale.s.Status().Role == replica.Leader || gone.s.Status().Role == replica.Leader {
			t.Fatal("a log without an acknowledged entry leads")
		}
	}
	g.start(leader)
	g.until("an offer", func() bool { return gone.offer != nil })
	if err := Fetch(t.Context(), g.fetching(gone, &source{m: g.mustLead()})); err != nil {
		t.Fatal(err)
	}
	g.install(gone)
	g.mustBeInSync()

	g.stop(leader) // the quorum now needs the rejoined replica
	g.append()
}

// TestTwoDeletedReplicasWithholdVotes requests votes from two replicas that had an acknowledged entry and have both deleted their
// logs. Neither may trust the other's log as complete.
func TestTwoDeletedReplicasWithholdVotes(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	g.until("all replicas are in sync", g.inSync)
	leader := g.mustLead()
	gone, stale := g.others(leader)[0], g.others(leader)[1]
	stale.isolated = true // it misses all later commits, including the move
	g.append()
	g.until("the other has it", func() bool { return gone.s.Status().Last == leader.s.Status().Last })
	for _, m := range []*member{leader, gone} {
		g.stop(m)
		if ok, err := g.deleteReplica(m); !ok || err != nil {
			t.Fatal(ok, err)
		}
	}
	g.start(leader)
	g.start(gone)
	stale.isolated = false
	for i := range 600 {
		g.round(i%3 == 0)
		if stale.s.Status().Role == replica.Leader {
			t.Fatal("a log without an acknowledged entry leads")
		}
	}
}

// TestDeleteReplicaAfterRemoval removes a replica in the same way as package cluster.
func TestDeleteReplicaAfterRemoval(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	gone, _ := g.removeFollower()
	if ok, err := g.deleteReplica(gone); !ok || err != nil {
		t.Fatal(ok, err)
	}
	g.start(gone)
	for i := range 300 {
		g.round(i%3 == 0)
	}
	if s := gone.s.Status(); s.Role != replica.Follower {
		t.Fatalf("it stands for election: %+v", s)
	}
	g.fill(2)
}

// TestDeleteReplicaIsAtomic simulates a power failure at every operation. The directory must open with its whole log or with
// none.
func TestDeleteReplicaIsAtomic(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	g.until("all replicas are in sync", g.inSync)
	gone, _ := g.removeFollower()
	before, whole, seen := gone.disk, len(gone.segments(t)), map[int]int{}
	for n := 1; ; n++ {
		gone.disk = before.Clone()
		faults := faultfs.New(gone.disk)
		faults.FailNth(n)
		_, err := DeleteReplica(Options{Config: g.config(gone), FS: faults, Dir: "data", IndexDir: "index", IndexFS: gone.mem})
		gone.disk = gone.disk.Crash()
		g.start(gone)
		left, last := len(gone.segments(t)), gone.s.Status().Last
		if left != whole && (left != 1 || last != 0) || err == nil && last != 0 {
			t.Fatalf("operation %d (%v): %d segments of %d, up to %d", n, err, left, whole, last)
		}
		seen[left]++
		g.stop(gone)
		if err == nil && faults.Count() < n {
			break // there was no n-th operation
		}
	}
	if len(seen) != 2 {
		t.Errorf("segments left, and how often: %v", seen)
	}
}

// TestVotingRestrictionEndsAfterRejoin re-adds a replica that left while in doubt about entries beyond the end of its log. The
// group never reaches that index, but must still be able to commit with the replica after losing another.
func TestVotingRestrictionEndsAfterRejoin(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	g.until("all replicas are in sync", g.inSync)
	leader := g.mustLead()
	back := g.others(leader)[0]
	g.stop(back)
	d, err := replica.OpenDisk(logOptions(g.config(back), back.disk, "data", nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	torn := func(h *replica.HardState) { h.MaxLostIndex, h.MaxLostTerm = d.Log.Last()+1000, h.Term }
	if err := errors.Join(d.State.Update(torn), d.Close()); err != nil {
		t.Fatal(err)
	}
	if ok, err := g.deleteReplica(back); !ok || err != nil {
		t.Fatal(ok, err)
	}
	g.start(back)
	g.until("an offer", func() bool { return back.offer != nil })
	if err := Fetch(t.Context(), g.fetching(back, &source{m: g.mustLead()})); err != nil {
		t.Fatal(err)
	}
	g.install(back)
	g.mustBeInSync()
	g.stop(g.mustLead())
	g.stop(back) // it forgets the others' responses
	g.start(back)
	g.append()
}

// TestEmptiedReplicaRecoversAlone makes a replica without a log the sole member, as a rescue may, and then adds others.
// When one of them is lost, it must lead again, since only it has all entries.
func TestEmptiedReplicaRecoversAlone(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	alone, _ := g.removeFollower()
	if ok, err := g.deleteReplica(alone); !ok || err != nil {
		t.Fatal(ok, err)
	}
	if err := Recover(g.config(alone), alone.disk, "data"); err != nil {
		t.Fatal(err)
	}
	for _, m := range g.members {
		g.stop(m)
	}
	g.members, g.net = []*member{alone}, nil
	g.start(alone)
	g.until("it leads", func() bool { return g.leader() == alone })
	g.voters = []uint64{alone.id}
	lost, slow := g.add(11), g.add(12)
	for _, m := range []*member{lost, slow} {
		g.start(m)
		if err := alone.s.ChangeConf(replica.ConfChange{Change: replica.AddLearner, ID: m.id}); err != nil {
			t.Fatal(err)
		}
		g.until("it has everything", func() bool { c := alone.s.Conf(); return g.inSync() && c.IsMember(m.id) })
	}
	if err := alone.s.ChangeConf(replica.ConfChange{Change: replica.AddVoter, ID: lost.id}, replica.ConfChange{Change: replica.AddVoter, ID: slow.id}); err != nil {
		t.Fatal(err)
	}
	g.until("three vote", func() bool { c := slow.s.Conf(); return len(c.Voters) == 3 && len(c.VotersOutgoing) == 0 && g.inSync() })
	slow.isolated = true
	g.append()
	slow.isolated = false
	g.stop(lost)
	g.stop(alone)
	g.start(alone)
	g.append()
}
