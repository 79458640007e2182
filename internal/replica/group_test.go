package replica

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// member is one replica of a group that a test steps manually.
type member struct {
	t      *testing.T
	id     uint64
	fs     *crashfs.FS
	voters []uint64
	disk   *Disk
	r      *Replica
	nopMachine
	writes    []*Write
	confirmed []uint64
}

func (m *member) Confirmed(n, _ uint64) { m.confirmed = append(m.confirmed, n) }

func newMember(t *testing.T, id uint64, voters ...uint64) *member {
	t.Helper()
	m := &member{t: t, id: id, fs: crashfs.New(id), voters: voters}
	m.open()
	t.Cleanup(func() { _ = m.disk.Close() })
	return m
}

func (m *member) open() {
	m.t.Helper()
	d, err := OpenDisk(seglog.Options{FS: m.fs, Dir: "log", Shard: 1, SegmentBytes: 4 << 10, Salvage: true}, m.voters)
	if err != nil {
		m.t.Fatal(err)
	}
	m.disk = d
	if m.r, err = Open(config(d, m.id), m); err != nil {
		m.t.Fatal(err)
	}
}

// crash cuts the power and reopens the member.
func (m *member) crash() {
	m.fs, m.writes = m.fs.Crash(), nil
	m.open()
}

// ready processes the replica's output and returns its messages. Writes are queued.
func (m *member) ready() (out []*pb.Message) {
	for {
		o, more := m.r.Ready()
		out = append(out, o.Messages...)
		if o.Write != nil {
			m.writes = append(m.writes, o.Write)
		}
		if !more {
			return out
		}
	}
}

// store makes the queued writes durable.
func (m *member) store() (out []*pb.Message) {
	m.t.Helper()
	if err := m.disk.Store(m.writes); err != nil {
		m.t.Fatal(err)
	}
	for _, w := range m.writes {
		out = append(out, m.r.Wrote(w)...)
	}
	m.writes = nil
	return out
}

// settle runs the given replicas and delivers their messages until they are idle.
func settle(ms ...*member) {
	for quiet := 0; quiet < 2; quiet++ {
		for _, m := range ms {
			for _, msg := range append(m.ready(), m.store()...) {
				quiet = 0
				for _, to := range ms {
					if to.id == msg.GetTo() {
						to.r.Step(msg)
					}
				}
			}
		}
	}
}

// elect ticks a member until it is the leader.
func (m *member) elect(ms ...*member) {
	m.t.Helper()
	for range 100 {
		if settle(ms...); m.r.Status().Role == Leader {
			return
		}
		m.r.Tick()
	}
	m.t.Fatalf("member %d does not lead: %+v", m.id, m.r.Status())
}

// TestVoteRequestsWaitForDurableTerm guards against a candidate that is elected without its own vote and crashes before
// storing it, which would let it lead the same term twice.
func TestVoteRequestsWaitForDurableTerm(t *testing.T) {
	a, b, c := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	asks := func(ms []*pb.Message) (term uint64) {
		for _, m := range ms {
			if m.GetType() == pb.MsgVote {
				term = m.GetTerm()
			}
		}
		return term
	}
	for range 100 {
		a.r.Tick()
		out := a.ready()
		if asks(out) != 0 {
			t.Fatal("a vote was requested in a term that is not durable")
		}
		if term := asks(a.store()); term != 0 {
			if got := a.disk.State.Load(); got.Term != term || got.Vote != 1 {
				t.Errorf("votes were requested for term %d, but the durable state is %+v", term, got)
			}
			return
		}
		for _, m := range out { // pre-votes
			for _, to := range []*member{b, c} {
				if to.id != m.GetTo() {
					continue
				}
				to.r.Step(m)
				for _, answer := range append(to.ready(), to.store()...) {
					if answer.GetTo() == a.id {
						a.r.Step(answer)
					}
				}
			}
		}
	}
	t.Fatal("no vote was requested")
}

func (m *member) change(cs ...ConfChange) {
	m.t.Helper()
	if err := m.r.ChangeConf(cs...); err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) propose() {
	m.t.Helper()
	if _, _, err := m.r.Propose(seglog.AppendRecord(nil, 1, m.r.Next(), 1, []byte("entry"))); err != nil {
		m.t.Fatal(err)
	}
}

func entries(ms []*pb.Message) (n int) {
	for _, m := range ms {
		if m.GetType() == pb.MsgApp {
			n += len(m.GetEntries())
		}
	}
	return n
}

// TestSoleVoterSendsOnlyDurableEntries checks that no replica is ever ahead of a sole voter.
func TestSoleVoterSendsOnlyDurableEntries(t *testing.T) {
	one, two := newMember(t, 1, 1), newMember(t, 2, 1)
	one.elect(one, two)
	one.change(ConfChange{AddLearner, 2})
	settle(one, two)
	one.propose()
	if n := entries(one.ready()); n > 0 {
		t.Fatalf("%d entries were sent before they were durable", n)
	}
	if n := entries(one.store()); n != 1 {
		t.Fatalf("%d entries were sent after one became durable", n)
	}
}

// TestLeaderSendsEntriesDuringOwnWrite checks that a leader with other voters sends entries concurrently with its own write.
func TestLeaderSendsEntriesDuringOwnWrite(t *testing.T) {
	one, two := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2)
	one.elect(one, two)
	one.propose()
	if n := entries(one.ready()); n != 1 {
		t.Fatalf("%d entries were sent during the write of one", n)
	}
	_ = one.store()
}

// TestEntriesCorruptedInTransit checks that a follower rejects an entry with a bad checksum and receives it again.
func TestEntriesCorruptedInTransit(t *testing.T) {
	one, two := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2)
	one.elect(one, two)
	one.propose()
	for _, m := range append(one.ready(), one.store()...) {
		m = proto.Clone(m).(*pb.Message)
		for _, e := range m.Entries {
			e.Data[len(e.Data)-1] ^= 1
		}
		two.r.Step(m)
	}
	last := one.r.Status().Last
	if settle(two); two.r.Status().Last != last-1 {
		t.Fatal("a corrupt entry was accepted")
	}
	for range 10 {
		one.r.Tick()
		settle(one, two)
	}
	if got := two.r.Status(); got.Last != last || got.Commit != last {
		t.Fatalf("%+v, want entry %d", got, last)
	}
}

// TestVoterRemovalUsesJointConsensus checks that a voter is removed through a joint configuration, so that the remaining voters
// have the entries it helped commit.
func TestVoterRemovalUsesJointConsensus(t *testing.T) {
	one, two, three := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	one.elect(one, two, three)
	one.change(ConfChange{Remove, 3})
	settle(one, three) // these two commit the change; the next step needs the voter that stays
	if c := one.r.Conf(); len(c.VotersOutgoing) != 3 || len(c.Voters) != 2 {
		t.Fatalf("after the removal was decided without voter 2 the group is %+v", c)
	}
	for range 20 {
		one.r.Tick()
		settle(one, two, three)
	}
	if c := one.r.Conf(); len(c.VotersOutgoing) != 0 || len(c.Voters) != 2 {
		t.Fatalf("with voter 2 the group is %+v", c)
	}
}

// TestConfirmFromBeforeRestart delivers a ReadIndex response after a restart, while a new request with the same number
// is pending.
func TestConfirmFromBeforeRestart(t *testing.T) {
	one, two := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2)
	one.elect(one, two)
	two.r.Confirm(1)
	for _, m := range append(two.ready(), two.store()...) {
		one.r.Step(m)
	}
	var late *pb.Message
	for range 5 { // the leader needs both replicas for its quorum
		for _, m := range append(one.ready(), one.store()...) {
			if m.GetType() == pb.MsgReadIndexResp {
				late = m
				continue
			}
			two.r.Step(m)
		}
		for _, m := range append(two.ready(), two.store()...) {
			one.r.Step(m)
		}
	}
	if late == nil {
		t.Fatal("the leader did not answer")
	}
	_ = two.disk.Close()
	two.crash()
	two.r.Confirm(1)
	two.r.Step(late)
	settle(two)
	if len(two.confirmed) > 0 {
		t.Fatal("a response from before the restart confirmed a new request")
	}
}

// TestSoleVoterDelaysReadIndex checks that a restarted sole voter does not answer a ReadIndex request before it has
// committed an entry of its own term.
func TestSoleVoterDelaysReadIndex(t *testing.T) {
	one, two := newMember(t, 1, 1), newMember(t, 2, 1)
	one.elect(one, two)
	one.change(ConfChange{AddLearner, 2})
	settle(one, two)
	ask := func() (answers int) {
		one.r.Step(&pb.Message{Type: pb.MsgReadIndex.Enum(), From: new(uint64(2)), To: new(uint64(1)), Entries: []*pb.Entry{{Data: make([]byte, 16)}}})
		for _, m := range one.ready() {
			if m.GetType() == pb.MsgReadIndexResp {
				answers++
			}
		}
		return answers
	}
	if ask() != 1 {
		t.Fatal("an established leader did not respond")
	}
	_ = one.disk.Close()
	one.crash()
	for range 5 {
		if ask() != 0 {
			t.Fatal("leader responded before committing an entry of its term")
		}
	}
	one.elect(one)
	settle(one)
	if ask() != 1 {
		t.Fatal("leader did not respond after committing an entry of its term")
	}
}

// TestRestrictionWithOneKnownVoter truncates the log of a replica that knows only one voter, but whose lost entries may
// have promoted it.
func TestRestrictionWithOneKnownVoter(t *testing.T) {
	one, two := newMember(t, 1, 1), newMember(t, 2, 1)
	one.elect(one, two)
	one.change(ConfChange{AddLearner, 2})
	for range 3 {
		settle(one, two)
		one.propose()
	}
	settle(one, two)
	last := two.disk.Log.Last()
	segs := two.disk.Log.Segments()
	end := segs[len(segs)-1].Bytes
	old := two.disk
	defer old.Close()
	two.fs = two.fs.Crash() // a clean stop would mark the last batch as intact
	if err := two.fs.Flip("log/00000000000000000001.seg", end-1); err != nil {
		t.Fatal(err)
	}
	two.open()
	if d := two.r.VotingRestriction(); two.disk.Log.Last() >= last || d.UpTo < last || len(d.Unreported) != 1 {
		t.Fatalf("log ends at %d of %d, with restriction %+v", two.disk.Log.Last(), last, d)
	}
}

// TestVoterAdditionUsesJointConsensus checks that even a single new voter is added through a joint configuration.
func TestVoterAdditionUsesJointConsensus(t *testing.T) {
	one, two := newMember(t, 1, 1), newMember(t, 2, 1)
	one.elect(one, two)
	one.change(ConfChange{AddLearner, 2})
	settle(one, two)
	one.change(ConfChange{AddVoter, 2})
	settle(one)
	if c := one.r.Conf(); len(c.Voters) != 2 || len(c.VotersOutgoing) != 1 {
		t.Fatalf("before the new voter responded, the configuration is %+v", c)
	}
}

// TestInstallKeepsNewerConf installs a snapshot that is older than a configuration that was applied before the log
// lost its tail.
func TestInstallKeepsNewerConf(t *testing.T) {
	one := newMember(t, 1, 1)
	st := one.disk.State.Load()
	st.Conf, st.ConfIndex = Conf{Voters: []uint64{1, 2, 3}}, 9
	if err := one.disk.State.Update(func(h *HardState) { *h = st }); err != nil {
		t.Fatal(err)
	}
	_ = one.disk.Close()
	o := seglog.Options{FS: one.fs, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}
	if err := Install(o, Installation{Assembly: seglog.Assembly{Index: 5, Term: 1}, Conf: Conf{Voters: []uint64{1, 2}}, ConfIndex: 3}); err != nil {
		t.Fatal(err)
	}
	one.open()
	if st := one.disk.State.Load(); st.ConfIndex != 9 || len(st.Conf.Voters) != 3 || one.disk.Log.Last() != 5 {
		t.Fatalf("after the install %+v, log to %d", st, one.disk.Log.Last())
	}
}

// A removed learner gets no further messages, so the commit of its removal must be sent immediately.
func TestRemovedLearnerIsNotified(t *testing.T) {
	one, two, three := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2), newMember(t, 3, 1, 2)
	one.elect(one, two)
	one.change(ConfChange{AddLearner, 3})
	settle(one, two, three)
	if !slices.Contains(three.r.Conf().Learners, 3) {
		t.Fatal("replica 3 is not a learner")
	}
	one.r.SetMoreProposals(true)
	one.change(ConfChange{Remove, 3})
	settle(one, two, three)
	if c := three.r.Conf(); slices.Contains(c.Learners, 3) {
		t.Errorf("replica 3 still considers itself a member: %+v", c)
	}
}

// A replica that has stored two changes must apply the first before it campaigns, even after a crash. Otherwise it would
// count votes under a configuration whose majorities need not overlap those of the current one.
func TestCommitOfEarlierChangeSurvivesCrash(t *testing.T) {
	one, two, three := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	one.elect(one, two, three)
	one.change(ConfChange{AddLearner, 4})
	settle(one, two)
	one.change(ConfChange{AddLearner, 5})
	settle(one)
	for i := 0; i < 100 && three.disk.Log.Last() < one.r.Status().Last; i++ {
		one.r.Tick()
		for _, m := range one.ready() {
			if m.GetTo() == three.id {
				three.r.Step(m)
			}
		}
		for _, m := range append(three.ready(), three.store()...) {
			one.r.Step(m)
		}
	}
	three.crash()
	before := three.r.Conf().Learners
	three.ready()
	if after := three.r.Conf().Learners; len(before) > 0 || !slices.Equal(after, []uint64{4}) {
		t.Fatalf("the learners are %v at the restart and then %v, want none and then 4", before, after)
	}
}
