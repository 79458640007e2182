package replica

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A change of members says in its context which configuration it changes. Every replica has that one when it comes to the entry, but for
// those that read the log of a group that was made Alone: the log says nothing of that, and without it they would count, for ever, voters
// that are gone.

func contextOf(c Conf) []byte {
	b, err := proto.Marshal(c.toPB())
	if err != nil {
		panic("replica: cannot encode configuration: " + err.Error())
	}
	return b
}

// rebase brings this replica to the configuration that a change is of. What the steps on the way would mean for a vote does not matter: they
// are taken in one go, and whoever differs has not counted in the group yet.
func (r *Replica) rebase(context []byte) {
	if len(context) == 0 {
		return // Raft's own, which ends a joint configuration
	}
	var cs pb.ConfState
	unmarshal(context, &cs)
	base, own := confOf(&cs), r.Conf()
	if alike(own.Voters, base.Voters) && alike(own.Learners, base.Learners) && len(own.VotersOutgoing) == 0 {
		return
	}
	r.cfg.Logger.Info("Raft group was recreated earlier; adopting its new configuration", "voters", len(base.Voters), "counted_before", len(own.Voters))
	if len(own.VotersOutgoing) > 0 {
		own = confOf(r.node.ApplyConfChange(&pb.ConfChangeV2{}))
	}
	step := func(kind pb.ConfChangeType, id uint64) {
		r.node.ApplyConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: kind.Enum(), NodeId: new(id)}}})
	}
	for _, id := range base.Voters { // first, for a group never has none
		step(pb.ConfChangeAddNode, id)
	}
	for _, id := range base.Learners {
		step(pb.ConfChangeAddLearnerNode, id)
	}
	for _, id := range slices.Concat(own.Voters, own.Learners) {
		if !base.Counts(id) {
			step(pb.ConfChangeRemoveNode, id)
		}
	}
}

// alike tells whether two lists name the same replicas.
func alike(a, b []uint64) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(id uint64) bool { return !slices.Contains(b, id) })
}
