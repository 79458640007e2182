package sim

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/replica"
)

func readsConfig(seed uint64) Config {
	return Config{Seed: seed, Nodes: 3, Steps: *steps, Reads: true, Members: seed%4 != 0}
}

func (s *ReadStats) add(o ReadStats) {
	s.Direct += o.Direct
	s.AfterRound += o.AfterRound
}

// TestReads simulates many concurrent reads on all nodes, mostly during membership changes.
func TestReads(t *testing.T) {
	var total Stats
	count := max(4, seeds()/10)
	runAll(t, count, readsConfig, Run, total.add)
	t.Logf("%d seeds: %+v", count, total)
	exercised := min(total.Reads.Direct, total.Reads.AfterRound, total.ServedReads, total.Changes) >= count
	if seeds() >= 250 && !exercised {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

func ofType(kind pb.MessageType) func(*pb.Message) bool {
	return func(m *pb.Message) bool { return m.GetType() == kind }
}

// expectServed checks that a read was served, and how the leaders have responded so far.
func (s *script) expectServed(served *bool, want ReadStats) {
	s.t.Helper()
	if got := s.w.stats.Reads; !*served || got != want {
		s.t.Fatalf("served = %v with the responses %+v, want true with %+v", *served, got, want)
	}
}

// expectNoResponse reads on a follower that reaches only an outdated leader, and checks that the leader does not respond.
func (s *script) expectNoResponse(follower, leader uint64) {
	s.t.Helper()
	if s.node(follower).shard.Status().Leader != leader || s.node(leader).shard.Status().Commit >= s.w.reads.applied {
		s.t.Fatalf("want node %d to follow node %d, and that node to be outdated: %s", follower, leader, s.w.describe())
	}
	if served := s.read(follower, leader); *served || s.w.stats.Reads != (ReadStats{}) {
		s.t.Fatalf("served = %v with the responses %+v, want no response", *served, s.w.stats.Reads)
	}
}

func TestFollowerReadTakesOneRound(t *testing.T) {
	for _, voters := range []int{2, 3} {
		s := newScript(t, voters, 1)
		s.drop = ofType(pb.MsgHeartbeat)
		s.expectServed(s.read(2, 1), ReadStats{Direct: 1})
	}
}

func TestFollowerReadAfterRestart(t *testing.T) {
	s := newScript(t, 3, 0)
	s.restart(2, s.node(2).disk)
	s.tick(1, 2)
	s.expectServed(s.read(2, 1), ReadStats{Direct: 1})
}

func TestFollowerReadLearnsCommitIndex(t *testing.T) {
	s := newScript(t, 3, 0)
	s.drop = func(m *pb.Message) bool { return m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0 }
	s.write(1, 2, 3)
	s.expectServed(s.read(2, 1), ReadStats{Direct: 1})
}

func TestFollowerReadOfEarlierRelease(t *testing.T) {
	s := newScript(t, 3, 0)
	served := s.read(2)
	request := s.lastLost(pb.MsgReadIndex)
	request.LogTerm, request.Index, request.Commit = nil, nil, nil
	s.must(s.w.receive(request))
	s.run(1, 2)
	s.expectServed(served, ReadStats{AfterRound: 1})
}

func TestFollowerReadWithFourOrFiveVoters(t *testing.T) {
	s := newScript(t, 5, 0)
	s.elect(3, 4, 5)
	s.expectNoResponse(2, 1)

	s = newScript(t, 4, 0)
	s.expectServed(s.read(2, 1, 3), ReadStats{AfterRound: 1})
}

func TestFollowerReadOnLearner(t *testing.T) {
	s := newScript(t, 3, 1)
	s.elect(2, 3)
	s.expectNoResponse(4, 1)
}

// replaceFollowers proposes to replace voters 2 and 3 with learners 4 and 5, and returns the index of that entry.
func (s *script) replaceFollowers() uint64 {
	s.t.Helper()
	s.change(
		replica.ConfChange{Change: replica.AddVoter, ID: 4}, replica.ConfChange{Change: replica.AddVoter, ID: 5},
		replica.ConfChange{Change: replica.Remove, ID: 2}, replica.ConfChange{Change: replica.Remove, ID: 3},
	)
	return s.node(1).shard.Status().Last
}

// The outgoing voters have not applied the joint configuration, and elect a leader among themselves.
func TestFollowerReadInJointConfiguration(t *testing.T) {
	s := newScript(t, 3, 2)
	joint := s.replaceFollowers()
	s.drop = func(m *pb.Message) bool { return m.GetFrom() == 1 && m.GetTo() <= 3 && m.GetCommit() >= joint }
	s.run(1, 2, 3, 4, 5)
	s.elect(2, 3)
	s.expectNoResponse(4, 1)
}

// A change that is only proposed does not let the other nodes elect a leader, so the read needs no round.
func TestFollowerReadDuringProposedChange(t *testing.T) {
	s := newScript(t, 3, 2)
	s.replaceFollowers()
	s.drop = func(m *pb.Message) bool { return m.GetTo() == 1 && m.GetType() == pb.MsgAppResp }
	s.run(1, 2, 3, 4, 5)
	for range 30 {
		s.tick(3, 4, 5)
		s.tick(4, 5, 3)
		s.tick(5, 3, 4)
	}
	s.expectServed(s.read(2, 1), ReadStats{Direct: 1})
}

// A removed leader steps down without changing its term.
func TestFollowerReadFromRemovedLeader(t *testing.T) {
	s := newScript(t, 3, 1)
	s.change(replica.ConfChange{Change: replica.AddVoter, ID: 4}, replica.ConfChange{Change: replica.Remove, ID: 1})
	s.run(1, 2, 3, 4)
	s.elect(3, 4)
	s.expectNoResponse(2, 1)
}

// The new leader has an entry that its predecessor committed, but does not know that it is committed.
func TestFollowerReadFromNewLeader(t *testing.T) {
	s := newScript(t, 3, 0)
	committed := s.node(1).shard.Status().Commit
	s.drop = func(m *pb.Message) bool { return m.GetCommit() > committed }
	s.write(1, 2, 3)
	s.drop = ofType(pb.MsgAppResp)
	s.elect(2, 3)
	s.expectNoResponse(3, 2)
}

// The old leader misses the result of its transfer, and then receives a request of the new term, as it would if the
// new leader were restored from a stale copy and forwarded it.
func TestFollowerReadOfLaterTerm(t *testing.T) {
	s := newScript(t, 3, 0)
	s.node(1).shard.Transfer(3)
	s.drop = func(m *pb.Message) bool { return m.GetTo() == 1 }
	s.run(1, 2, 3)
	s.write(3, 2)
	s.read(2)
	request := s.lastLost(pb.MsgReadIndex)
	request.To = new(uint64(1))
	s.must(s.w.receive(request))
	if s.node(1).shard.Status().Role != replica.Leader || s.w.stats.Reads != (ReadStats{}) {
		t.Fatalf("want node 1 to consider itself the leader and not to respond: %s", s.w.describe())
	}
}

// The copy has forgotten its vote for node 3, and an entry that it acknowledged to node 1.
func TestFollowerReadOnUndetectedCopy(t *testing.T) {
	s := newScript(t, 3, 0)
	stale := s.node(2).disk.Clone()
	s.write(1, 2, 3)
	s.elect(3, 2)
	s.restart(2, stale)
	s.drop = ofType(pb.MsgAppResp)
	s.write(1, 2)
	s.expectNoResponse(2, 1)
}

// The copy has every entry of node 1, but has forgotten the run in which it voted for node 3.
func TestFollowerReadOnDetectedCopy(t *testing.T) {
	s := newScript(t, 3, 0)
	stale := s.node(2).disk.Clone()
	s.restart(2, s.node(2).disk)
	s.elect(3, 2)
	s.restart(2, stale)
	s.tick(1, 2)
	s.tick(2, 3)
	if !s.node(2).shard.VotingRestriction().StaleCopy {
		t.Fatal("want node 2 to have detected that it is a stale copy")
	}
	s.expectNoResponse(2, 1)
}

// A response that is delayed past a write, and duplicated, confirms only the read that preceded its request.
func TestFollowerReadDoesNotJoinEarlierRequest(t *testing.T) {
	s := newScript(t, 3, 0)
	first := s.read(2)
	request := s.lastLost(pb.MsgReadIndex)
	s.must(s.w.receive(request))
	s.write(1, 3)
	response := s.lastLost(pb.MsgReadIndexResp)
	second := s.read(2)
	s.must(s.w.receive(response))
	s.must(s.w.receive(response))
	if !*first || *second {
		t.Fatalf("served = %v and %v, want only the first read", *first, *second)
	}
}
