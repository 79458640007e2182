package replica

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Member is a leader's view of one replica in its group.
type Member struct {
	ID      uint64
	Learner bool
	// Match is the highest index known to be stored on the replica. Active is set if the replica responded within the
	// last election timeout.
	Match  uint64
	Active bool
	// Snapshot is set if the replica is too far behind for entries and is receiving segments instead.
	Snapshot bool
}

// Members returns the leader's view of the group, sorted by ID. It returns nil if this replica is not the leader.
func (r *Replica) Members() []Member {
	if r.role != Leader {
		return nil
	}
	var ms []Member
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		ms = append(ms, Member{
			ID: id, Learner: kind == raft.ProgressTypeLearner, Match: p.Match, Active: p.RecentActive || id == r.cfg.ID, Snapshot: p.State == tracker.StateSnapshot,
		})
	})
	slices.SortFunc(ms, func(a, b Member) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	return ms
}

// isSoleVoter reports whether id is the only voter of the configuration, or of either half of a joint configuration.
func (c *Conf) isSoleVoter(id uint64) bool {
	return slices.Equal(c.Voters, []uint64{id}) || slices.Equal(c.VotersOutgoing, []uint64{id})
}

// allVoters returns the voters of the configuration, including outgoing ones.
func (c *Conf) allVoters() []uint64 {
	all := slices.Concat(c.Voters, c.VotersOutgoing)
	slices.Sort(all)
	return slices.Compact(all)
}

// IsMember reports whether a replica is a member of the group. An outgoing voter is still a member.
func (c *Conf) IsMember(id uint64) bool {
	return slices.Contains(c.allVoters(), id) || slices.Contains(c.Learners, id) || slices.Contains(c.LearnersNext, id)
}

// mustHold reports whether m carries entries that are not yet durable here while this replica is the sole voter. With
// several voters, entries can be sent early: if they are lost here, another voter that has them becomes leader. But
// learners that are ahead of a sole voter and are promoted at that moment would vote neither for it nor, unaware of
// their promotion, for each other.
func (r *Replica) mustHold(m *pb.Message) bool {
	es := m.GetEntries()
	return r.soleVoter && m.GetType() == pb.MsgApp && len(es) > 0 && es[len(es)-1].GetIndex() > r.store.last
}

// releaseHeld removes and returns the held messages whose entries are now durable.
func (r *Replica) releaseHeld() (out []*pb.Message) {
	r.held = slices.DeleteFunc(r.held, func(m *pb.Message) bool {
		if r.mustHold(m) {
			return false
		}
		out = append(out, m)
		return true
	})
	return out
}

// Conf returns the newest configuration that this replica has applied.
func (r *Replica) Conf() Conf { return r.cfg.Disk.State.Load().Conf }

// Change is a kind of membership change.
type Change uint8

// The kinds of membership change.
const (
	AddLearner Change = iota + 1
	AddVoter          // also promotes a learner
	Remove
)

// ConfChange changes the membership of one replica.
type ConfChange struct {
	Change Change
	ID     uint64
}

// ChangeConf proposes a configuration change. Several changes at once go through a joint configuration, which Raft
// leaves automatically. It returns errs.Busy until the previous change has been applied.
func (r *Replica) ChangeConf(changes ...ConfChange) (err error) {
	defer r.guard(&err)
	if r.stopped() {
		return r.store.failed
	}
	if r.role != Leader {
		return errNotLeader
	}
	if r.confChangePending() {
		return errs.New(errs.Busy, "a membership change is in progress; retry when it completes")
	}
	cc := &pb.ConfChangeV2{Context: contextOf(r.Conf())}
	if slices.ContainsFunc(changes, r.changesVoters) {
		// Use a joint configuration even for a single voter. The voting restriction requires the old and new voters to
		// decide together while a replica may be counted without knowing its configuration, or may have lost later
		// entries.
		cc.Transition = pb.ConfChangeTransitionJointImplicit.Enum()
	}
	for _, c := range changes {
		if !r.hasEffect(c) {
			continue
		}
		kind := [...]pb.ConfChangeType{AddLearner: pb.ConfChangeAddLearnerNode, AddVoter: pb.ConfChangeAddNode, Remove: pb.ConfChangeRemoveNode}[c.Change]
		cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(c.ID)})
	}
	if len(cc.Changes) == 0 {
		return nil
	}
	if err := r.node.ProposeConfChange(cc); err != nil {
		if errors.Is(err, raft.ErrProposalDropped) {
			return errs.New(errs.Busy, "Raft did not accept the membership change; nothing was changed, retry later")
		}
		return fmt.Errorf("replica: propose membership change: %w", err)
	}
	r.log.last++
	r.pendingConfIndex = r.log.last
	return nil
}

// StableMembers returns the members if the membership is stable. It returns errs.Busy during a change, and
// errs.NoLeader if this replica is not the leader or has not yet applied an entry of its own term.
func (r *Replica) StableMembers() ([]Member, error) {
	switch {
	case r.stopped():
		return nil, r.store.failed
	case r.role != Leader || r.appliedTerm != r.term:
		return nil, errNotLeader
	case r.confChangePending():
		return nil, errs.New(errs.Busy, "a membership change is in progress; retry when it completes")
	}
	return r.Members(), nil
}

// hasEffect reports whether c would change the configuration. The caller may have seen an outdated configuration, and
// Raft would demote a voter that is added as a learner.
func (r *Replica) hasEffect(c ConfChange) bool {
	conf := r.Conf()
	isVoter, isLearner := slices.Contains(conf.Voters, c.ID), slices.Contains(conf.Learners, c.ID)
	switch c.Change {
	case AddLearner:
		return !isVoter && !isLearner
	case AddVoter:
		return !isVoter
	}
	return isVoter || isLearner
}

// changesVoters reports whether c changes the set of voters.
func (r *Replica) changesVoters(c ConfChange) bool {
	return c.Change == AddVoter || c.Change == Remove && slices.Contains(r.Conf().Voters, c.ID)
}

// confChangePending reports whether a change is proposed but not applied, or the group is in a joint configuration.
func (r *Replica) confChangePending() bool {
	return r.pendingConfIndex > r.applied || len(r.Conf().VotersOutgoing) > 0
}

// leaveJoint leaves a joint configuration that Raft failed to leave automatically. Raft proposes nothing during a
// leadership transfer and retries only when another entry is applied, which may never happen in an idle group.
func (r *Replica) leaveJoint() {
	if r.role != Leader || r.applied < r.log.last || r.node.BasicStatus().LeadTransferee != raft.None || len(r.Conf().VotersOutgoing) == 0 {
		return
	}
	if r.node.ProposeConfChange(&pb.ConfChangeV2{}) == nil {
		r.log.last++
		r.pendingConfIndex = r.log.last
	}
}

// Transfer starts a leadership transfer if this replica is the leader. It is best effort: the target must catch up
// within an election timeout. Proposals are rejected in the meantime.
func (r *Replica) Transfer(to uint64) {
	defer r.guard(nil)
	if r.role == Leader && !r.stopped() {
		r.node.TransferLeader(to)
	}
}

// Unreachable notifies a leader that messages to a replica may have been lost.
func (r *Replica) Unreachable(id uint64) {
	defer r.guard(nil)
	if !r.stopped() {
		r.node.ReportUnreachable(id)
	}
}
