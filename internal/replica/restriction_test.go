package replica

import (
	"bytes"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

func vote(kind pb.MessageType, from, logTerm, index uint64) *pb.Message {
	return &pb.Message{Type: kind.Enum(), From: new(from), LogTerm: new(logTerm), Index: new(index)}
}

// TestRestrictionWithholdsVotes follows the voting restriction step by step for voter 1, which may have lost entries up
// to 10.
func TestRestrictionWithholdsVotes(t *testing.T) {
	d := newRestriction(1, HardState{MaxLostIndex: 10, MaxLostTerm: 3, Conf: Conf{Voters: []uint64{1, 2, 3}}})
	ask := func(kind pb.MessageType, from, term, index uint64) bool {
		m := vote(kind, from, term, index)
		d.recordReport(m)
		return d.mayAccept(m, logEnd{3, 7})
	}
	if ask(pb.MsgPreVote, 2, 3, 9) {
		t.Fatal("accepted a log that ends at 9, although the restriction is 10 and voter 3 has not reported")
	}
	if ask(pb.MsgVote, 2, 2, 10) {
		t.Fatal("accepted a log of an older term, which has other entries at these indexes")
	}
	if !ask(pb.MsgVote, 2, 3, 10) {
		t.Fatal("rejected a log that reaches the restriction")
	}
	if d.maySend(vote(pb.MsgVote, 1, 3, 7), logEnd{3, 7}) {
		t.Fatal("a restricted replica requested a vote with the shortest log")
	}
	if !d.maySend(vote(pb.MsgPreVote, 1, 3, 7), logEnd{3, 7}) {
		t.Fatal("a pre-vote was withheld")
	}
	if ask(pb.MsgVote, 3, 3, 9) {
		t.Fatal("accepted a log that ends at 9, although voter 2 reported 10")
	}
	if !ask(pb.MsgVote, 2, 3, 10) {
		t.Fatal("all voters have reported and 10 is the newest log")
	}
}

// TestRestrictionOnAllVoters checks that a group whose members all truncated a batch can still elect a leader: once all
// have reported, the newest log wins.
func TestRestrictionOnAllVoters(t *testing.T) {
	d := newRestriction(1, HardState{MaxLostIndex: 10, MaxLostTerm: 3, Conf: Conf{Voters: []uint64{1, 2, 3}}})
	for _, m := range []*pb.Message{vote(pb.MsgPreVote, 2, 3, 8), vote(pb.MsgPreVote, 3, 2, 9)} {
		d.recordReport(m)
	}
	if !d.mayAccept(vote(pb.MsgVote, 2, 3, 8), logEnd{3, 7}) {
		t.Fatal("term 3, index 8 is the newest of all logs")
	}
	if d.mayAccept(vote(pb.MsgVote, 3, 2, 9), logEnd{3, 7}) {
		t.Fatal("term 2, index 9 is older than term 3, index 8")
	}
}

// TestNoRestrictionNoFilter checks that no message is filtered without a truncation, or after catching up.
func TestNoRestrictionNoFilter(t *testing.T) {
	fresh := newRestriction(1, HardState{Conf: Conf{Voters: []uint64{1, 2, 3}}})
	settled := newRestriction(1, HardState{MaxLostIndex: 10, MaxLostTerm: 3, Conf: Conf{Voters: []uint64{1, 2, 3}}})
	if !fresh.mayAccept(vote(pb.MsgVote, 2, 1, 1), logEnd{}) || !settled.mayAccept(vote(pb.MsgVote, 2, 1, 1), logEnd{3, 10}) {
		t.Fatal("a vote was withheld without a restriction")
	}
}

// TestRestrictionQueriesOutgoingVoters checks that outgoing voters are queried during a change from 1, 2, 3 to 1, 4, 5. Voters
// 1 and 2 alone may have committed the change and everything before it.
func TestRestrictionQueriesOutgoingVoters(t *testing.T) {
	d := newRestriction(1, HardState{MaxLostIndex: 10, MaxLostTerm: 3, Conf: Conf{Voters: []uint64{1, 4, 5}, VotersOutgoing: []uint64{1, 2, 3}}})
	for _, from := range []uint64{3, 4, 5} {
		d.recordReport(vote(pb.MsgPreVote, from, 3, 7))
	}
	if d.mayAccept(vote(pb.MsgVote, 3, 3, 7), logEnd{3, 5}) {
		t.Fatal("voter 2, which may have the lost entries, has not reported")
	}
	d.recordReport(vote(pb.MsgPreVote, 2, 3, 9))
	if d.mayAccept(vote(pb.MsgVote, 3, 3, 7), logEnd{3, 5}) || !d.mayAccept(vote(pb.MsgVote, 2, 3, 9), logEnd{3, 5}) {
		t.Fatal("voter 2 has the newest log")
	}
}

// TestRestrictionIgnoresEarlierLeader checks that a voter that may have lost entries follows only a leader of a later
// term. An earlier one may count those entries as stored on it.
func TestRestrictionIgnoresEarlierLeader(t *testing.T) {
	d := newRestriction(1, HardState{Term: 3, MaxLostIndex: 10, MaxLostTerm: 3, Conf: Conf{Voters: []uint64{1, 2, 3}}})
	for _, kind := range []pb.MessageType{pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap, pb.MsgTimeoutNow} {
		for term, want := range map[uint64]bool{3: false, 4: true} {
			m := &pb.Message{Type: kind.Enum(), From: new(uint64(2)), Term: new(term)}
			if got := d.mayAccept(m, logEnd{3, 5}); got != want {
				t.Errorf("%v of term %d is accepted: %t, want %t", kind, term, got, want)
			}
		}
	}
}

// TestTransferTargetRotates checks that transfer requests name each voter in turn, because the first may have been
// removed.
func TestTransferTargetRotates(t *testing.T) {
	d := newRestriction(1, HardState{Term: 3, MaxLostIndex: 10, MaxLostTerm: 3, Conf: Conf{Voters: []uint64{1, 2, 3, 4}}})
	beat := &pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(3))}
	var asked []uint64
	for range 4 {
		m := d.requestTransfer(beat)
		if m == nil || d.requestTransfer(beat) != nil {
			t.Fatal("want one transfer request, followed by a pause")
		}
		if d.transferTicks < transferRetryTicks*len(d.voters) {
			t.Fatalf("transfer requested again after %d ticks, often enough to hide a lost quorum from the leader", d.transferTicks)
		}
		d.transferTicks = 0
		if m.GetType() == pb.MsgAppResp && m.GetTerm() != 4 {
			t.Fatal("the message does not have a newer term")
		}
		asked = append(asked, m.GetFrom())
	}
	if want := []uint64{3, 4, 1, 3}; !slices.Equal(asked, want) {
		t.Fatalf("transfer targets are %v, want %v", asked, want)
	}
}

// TestLogQueries checks that every replica reports its log on request, even before it knows that it is a voter, and
// that only responses to the current run count.
func TestLogQueries(t *testing.T) {
	one, two := newMember(t, 1, 1, 2), newMember(t, 2, 3)
	open := func() (question *pb.Message) {
		st := one.disk.State.Load()
		st.MaxLostIndex, st.MaxLostTerm = 2, 1
		if err := one.disk.State.Update(func(h *HardState) { *h = st }); err != nil {
			t.Fatal(err)
		}
		_ = one.disk.Close()
		one.open()
		one.r.Tick()
		for _, m := range one.ready() {
			if bytes.HasPrefix(m.GetContext(), logRequestPrefix) {
				question = m
			}
		}
		return question
	}
	report := func(question *pb.Message) *pb.Message {
		two.r.Step(question)
		ms := two.ready()
		if len(ms) != 1 || ms[0].GetTo() != 1 || ms[0].GetIndex() != two.r.Status().Last {
			t.Fatalf("unexpected log report %v", ms)
		}
		return ms[0]
	}
	stale := report(open())
	fresh := report(open())
	if one.r.Step(stale); len(one.r.VotingRestriction().Unreported) != 1 {
		t.Fatal("a response to a request from before the restart was accepted")
	}
	if one.r.Step(fresh); len(one.r.VotingRestriction().Unreported) != 0 {
		t.Fatal("a valid response was ignored")
	}
	if two.r.Step(fresh); len(two.ready()) != 0 {
		t.Fatal("a response triggered another message")
	}
}

// TestRestrictedReplicaStaysInItsTerm grants pre-votes to a replica that may not request votes. If it started a new
// term and voted for itself, it would repeatedly reject the candidate that can win.
func TestRestrictedReplicaStaysInItsTerm(t *testing.T) {
	one := newMember(t, 1, 1, 2, 3)
	st := one.disk.State.Load()
	st.MaxLostIndex, st.MaxLostTerm = 2, 1
	if err := one.disk.State.Update(func(h *HardState) { *h = st }); err != nil {
		t.Fatal(err)
	}
	_ = one.disk.Close()
	one.open()
	grant := func() {
		for range 40 {
			one.r.Tick()
			for _, m := range append(one.ready(), one.store()...) {
				if m.GetType() == pb.MsgPreVote && m.GetTo() == 2 {
					one.r.Step(&pb.Message{Type: pb.MsgPreVoteResp.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(m.GetTerm())})
				}
			}
		}
	}
	if grant(); one.r.Status().Term != 0 {
		t.Fatalf("replica advanced to term %d", one.r.Status().Term)
	}
	for _, from := range []uint64{2, 3} {
		one.r.restriction.recordReport(vote(pb.MsgPreVote, from, 0, 0))
	}
	if grant(); one.r.Status().Term == 0 {
		t.Fatal("replica has the newest log but does not request votes")
	}
}

// TestLeaderReportsSentEntries checks that a leader's log report waits for entries that it has sent but not yet stored.
// A follower may have acknowledged and lost them, and they are committed once the leader stores them.
func TestLeaderReportsSentEntries(t *testing.T) {
	one, two := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2)
	two.elect(one, two)
	reportedIndex := func(ms []*pb.Message) (last uint64) {
		for _, m := range ms {
			if bytes.HasPrefix(m.GetContext(), logResponsePrefix) {
				last = m.GetIndex()
			}
		}
		return last
	}
	two.propose()
	if n := entries(two.ready()); n != 1 {
		t.Fatalf("%d entries were sent", n)
	}
	question := one.r.reporter.logMessage(2, logRequestPrefix, one.r.readIndex.nonce[:], logEnd{})
	two.r.Step(question)
	if last := reportedIndex(two.ready()); last != 0 {
		t.Fatalf("leader reported a log up to %d, but has sent up to %d", last, two.r.Status().Last)
	}
	writing := two.writes
	two.writes = nil
	two.propose() // keep an entry in flight at all times
	_ = two.ready()
	two.r.Step(question)
	two.writes, writing = writing, two.writes
	if last := reportedIndex(two.store()); last != two.r.Status().Last-1 {
		t.Fatalf("leader reported a log up to %d after the entries at the time of the request became durable", last)
	}
	two.writes = writing
	if last := reportedIndex(two.store()); last != 0 {
		t.Fatalf("duplicate response: %d", last)
	}
}

// TestRestrictionEndsInALaterTerm runs a group in which one replica's restriction is far above the real end of the log.
// An entry from a later leader ends the restriction, so the replica can be elected when that leader fails and only it
// has the newest entry.
func TestRestrictionEndsInALaterTerm(t *testing.T) {
	one, two, three := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	one.elect(one, two, three)
	one.propose()
	settle(one, two, three)
	two.reopen(func(h *HardState) { h.restrict(h.MaxLostIndex+1000, two.disk.end()) })
	if d := two.r.VotingRestriction(); d.UpTo != 1000 || len(d.Unreported) != 2 {
		t.Fatalf("replica lost entries, but its restriction is %+v", d)
	}
	one.r.Transfer(3)
	settle(one, two, three)
	three.propose()
	settle(two, three)
	if d := two.r.VotingRestriction(); three.r.Status().Role != Leader || d.UpTo != 0 {
		t.Fatalf("replica has caught up with a later leader, but its restriction is %+v", d)
	}
	two.reopen(func(*HardState) {})
	for range 100 {
		one.r.Tick()
		two.r.Tick()
		settle(one, two)
	}
	if two.r.Status().Role != Leader {
		t.Fatalf("no leader: %+v, %+v; restriction %+v", one.r.Status(), two.r.Status(), two.r.VotingRestriction())
	}
}

// reopen closes a member, changes its hard state and reopens it.
func (m *member) reopen(change func(*HardState)) {
	m.t.Helper()
	if err := m.disk.State.Update(change); err != nil {
		m.t.Fatal(err)
	}
	_ = m.disk.Close()
	m.open()
}
