package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A stale copy may have forgotten a vote in any term that another voter has reached. It must not vote in those terms,
// even after all voters have reported their logs.
func TestStaleCopyVotesInALaterTerm(t *testing.T) {
	d := newRestriction(1, HardState{Term: 2, Conf: Conf{Voters: []uint64{1, 2, 3}}})
	d.stale.active = true
	log := func(kind pb.MessageType, from, term uint64) *pb.Message {
		return &pb.Message{Type: kind.Enum(), From: new(from), To: new(uint64(1)), Term: new(term), LogTerm: new(uint64(2)), Index: new(uint64(9))}
	}
	if d.mayAccept(log(pb.MsgVote, 2, 9), logEnd{3, 5}) {
		t.Error("replica voted before all voters reported their logs")
	}
	d.recordReport(log(pb.MsgPreVote, 2, 5)) // a report carries the next term, so this voter is in term 4
	d.recordReport(log(pb.MsgPreVote, 3, 4))
	if d.mayAccept(log(pb.MsgVote, 2, 4), logEnd{3, 5}) {
		t.Error("replica voted in a term that another voter has reached")
	}
	if !d.mayAccept(log(pb.MsgVote, 2, 5), logEnd{3, 5}) {
		t.Error("replica did not vote in a later term")
	}
}
