package replica

import pb "go.etcd.io/raft/v3/raftpb"

// controlQueue holds the outgoing messages that do not come from Raft, until Replica.Ready returns them. Most are
// side-channel messages: pre-votes with a special context, which the receiver does not pass to Raft.
type controlQueue struct {
	id     uint64 // this replica's ID
	state  *raftState
	outbox []*pb.Message
}

// send queues a side-channel message with the given context.
func (q *controlQueue) send(to uint64, context []byte) {
	q.outbox = append(q.outbox, q.message(to, context))
}

// message returns a side-channel message for a peer. Like any pre-vote, it carries the next term.
func (q *controlQueue) message(to uint64, context []byte) *pb.Message {
	return &pb.Message{Type: pb.MsgPreVote.Enum(), To: new(to), From: new(q.id), Term: new(q.state.term + 1), Context: context}
}
