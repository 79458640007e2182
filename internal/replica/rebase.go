package replica

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// contextOf encodes the base configuration that a membership change carries in its context. A replica normally has that
// configuration when it applies the entry. The exception is a replica that replays the log of a group that was
// recovered with ForceSingleMember. The log does not record the recovery, so without the context it would count the
// lost voters forever.

func contextOf(c Conf) []byte {
	b, err := proto.Marshal(c.toPB())
	if err != nil {
		panic("replica: cannot encode configuration: " + err.Error())
	}
	return b
}

// rebase moves this replica to the base configuration of a change. The intermediate configurations cannot affect a
// vote: they are applied in one step, and a replica whose configuration differs has not yet been counted in the group.
func (r *Replica) rebase(context []byte) {
	if len(context) == 0 {
		return // Raft's own change, which leaves a joint configuration
	}
	var cs pb.ConfState
	unmarshal(context, &cs)
	base, own := confOf(&cs), r.Conf()
	if sameIDs(own.Voters, base.Voters) && sameIDs(own.Learners, base.Learners) && len(own.VotersOutgoing) == 0 {
		return
	}
	r.cfg.Logger.Info("Raft group was recreated earlier; adopting its new configuration", "voters", len(base.Voters), "counted_before", len(own.Voters))
	if len(own.VotersOutgoing) > 0 {
		own = confOf(r.node.ApplyConfChange(&pb.ConfChangeV2{}))
	}
	step := func(kind pb.ConfChangeType, id uint64) {
		r.node.ApplyConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: kind.Enum(), NodeId: new(id)}}})
	}
	for _, id := range base.Voters { // add first, because a group must always have a voter
		step(pb.ConfChangeAddNode, id)
	}
	for _, id := range base.Learners {
		step(pb.ConfChangeAddLearnerNode, id)
	}
	for _, id := range slices.Concat(own.Voters, own.Learners) {
		if !base.IsMember(id) {
			step(pb.ConfChangeRemoveNode, id)
		}
	}
}

// sameIDs reports whether two lists contain the same replicas.
func sameIDs(a, b []uint64) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(id uint64) bool { return !slices.Contains(b, id) })
}
