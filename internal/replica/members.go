package replica

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/gesta-db/gesta/internal/errs"
)

// Member is what a leader knows of one replica of its group.
type Member struct {
	ID      uint64
	Learner bool
	// Match is the newest index known to be stored there. Active tells that it was heard of within the last election timeout.
	Match  uint64
	Active bool
	// Snapshot tells that it is too far behind for entries, and takes segments.
	Snapshot bool
}

// Members lists the group as its leader sees it, in the order of their numbers; nil when this replica does not lead.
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

// sole tells that one replica alone decides what is committed, or what was until a moment ago: between two configurations both decide.
func (c *Conf) sole(id uint64) bool {
	return slices.Equal(c.Voters, []uint64{id}) || slices.Equal(c.VotersOutgoing, []uint64{id})
}

// asked are all voters of a configuration, those that are on their way out as well.
func (c *Conf) asked() []uint64 {
	all := slices.Concat(c.Voters, c.VotersOutgoing)
	slices.Sort(all)
	return slices.Compact(all)
}

// Counts tells whether a replica is in the group: one that is on its way out still decides with the others.
func (c *Conf) Counts(id uint64) bool {
	return slices.Contains(c.asked(), id) || slices.Contains(c.Learners, id) || slices.Contains(c.LearnersNext, id)
}

// early tells that a message carries entries which are not durable here yet, while nothing is committed without this replica. Elsewhere
// they may go before: should they be lost here, another voter that has them leads. Here nobody else can, and learners who had more than
// their only voter would, promoted at that moment, elect neither it nor, not knowing that they vote, each other.
func (r *Replica) early(m *pb.Message) bool {
	es := m.GetEntries()
	return r.sole && m.GetType() == pb.MsgApp && len(es) > 0 && es[len(es)-1].GetIndex() > r.store.last
}

// due takes the messages out of those that were held whose entries are durable.
func (r *Replica) due() (out []*pb.Message) {
	r.held = slices.DeleteFunc(r.held, func(m *pb.Message) bool {
		if r.early(m) {
			return false
		}
		out = append(out, m)
		return true
	})
	return out
}

// Conf is the group's configuration as far as it is applied here.
func (r *Replica) Conf() Conf { return r.cfg.Disk.State.Load().Conf }

// Change is what becomes of one replica.
type Change uint8

// The changes.
const (
	AddLearner Change = iota + 1
	AddVoter          // also promotes a learner
	Remove
)

// ConfChange changes one replica's place in the group.
type ConfChange struct {
	Change Change
	ID     uint64
}

// ChangeConf proposes a change of the configuration; several at once pass through a joint configuration, which Raft leaves by itself.
// One change must be applied before the next is proposed: busy until then.
func (r *Replica) ChangeConf(changes ...ConfChange) (err error) {
	defer r.guard(&err)
	if r.ended() {
		return r.store.failed
	}
	if r.role != Leader {
		return errNotLeader
	}
	if r.changing() {
		return errs.New(errs.Busy, "a membership change is in progress; retry when it completes")
	}
	cc := &pb.ConfChangeV2{Context: contextOf(r.Conf())}
	if slices.ContainsFunc(changes, r.changesVoters) {
		// A single voter, too: while a replica may count without knowing its group, or knows it and lost the rest (see the doubt rule), those
		// before and those after decide together.
		cc.Transition = pb.ConfChangeTransitionJointImplicit.Enum()
	}
	for _, c := range changes {
		if !r.changes(c) {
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
			return errs.New(errs.Busy, "membership change was dropped; nothing was changed, retry later")
		}
		return fmt.Errorf("replica: propose membership change: %w", err)
	}
	r.last++
	r.changed = r.last
	return nil
}

// Settled lists the members while nobody changes them: busy while a change is under way, no_leader where this replica does not lead, or does
// not know yet what was committed before its term.
func (r *Replica) Settled() ([]Member, error) {
	switch {
	case r.ended():
		return nil, r.store.failed
	case r.role != Leader || r.newest != r.term:
		return nil, errNotLeader
	case r.changing():
		return nil, errs.New(errs.Busy, "a membership change is in progress; retry when it completes")
	}
	return r.Members(), nil
}

// changes tells whether a change makes any. Who asks may have looked at a configuration that has passed, and to Raft a voter that is added
// as a learner is one that is to vote no more.
func (r *Replica) changes(c ConfChange) bool {
	conf := r.Conf()
	votes, learns := slices.Contains(conf.Voters, c.ID), slices.Contains(conf.Learners, c.ID)
	switch c.Change {
	case AddLearner:
		return !votes && !learns
	case AddVoter:
		return !votes
	}
	return votes || learns
}

// changesVoters tells whether a change makes another set of voters.
func (r *Replica) changesVoters(c ConfChange) bool {
	return c.Change == AddVoter || c.Change == Remove && slices.Contains(r.Conf().Voters, c.ID)
}

// changing tells that a change is proposed and not applied, or that the group is between two configurations.
func (r *Replica) changing() bool {
	return r.changed > r.applied || len(r.Conf().VotersOutgoing) > 0
}

// leaveJoint ends a joint configuration that Raft did not leave by itself: while the leadership is moving it proposes nothing, and it tries
// again only when another entry is applied, which in a group at rest may never be.
func (r *Replica) leaveJoint() {
	if r.role != Leader || r.applied < r.last || r.node.BasicStatus().LeadTransferee != raft.None || len(r.Conf().VotersOutgoing) == 0 {
		return
	}
	if r.node.ProposeConfChange(&pb.ConfChangeV2{}) == nil {
		r.last++
		r.changed = r.last
	}
}

// Transfer asks the leader, when it is this replica, to let another voter lead. It is a wish: the voter must catch up within an election
// timeout, and meanwhile nothing can be proposed.
func (r *Replica) Transfer(to uint64) {
	defer r.guard(nil)
	if r.role == Leader && !r.ended() {
		r.node.TransferLeader(to)
	}
}

// Unreachable tells a leader that what it sent to a replica may be lost.
func (r *Replica) Unreachable(id uint64) {
	defer r.guard(nil)
	if !r.ended() {
		r.node.ReportUnreachable(id)
	}
}
