package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// An older copy may have forgotten a vote in any term that another voter has been in. It gives none there, though it
// has heard of all logs.
func TestAnOlderCopyVotesInALaterTerm(t *testing.T) {
	d := newDoubt(1, HardState{Term: 2, Conf: Conf{Voters: []uint64{1, 2, 3}}})
	d.stale.on = true
	log := func(kind pb.MessageType, from, term uint64) *pb.Message {
		return &pb.Message{Type: kind.Enum(), From: new(from), To: new(uint64(1)), Term: new(term), LogTerm: new(uint64(2)), Index: new(uint64(9))}
	}
	if d.mayAccept(log(pb.MsgVote, 2, 9), logEnd{3, 5}) {
		t.Error("it votes before it has heard of all logs")
	}
	d.recordReport(log(pb.MsgPreVote, 2, 5)) // told in the next term, as a pre-vote is: this voter is in term 4
	d.recordReport(log(pb.MsgPreVote, 3, 4))
	if d.mayAccept(log(pb.MsgVote, 2, 4), logEnd{3, 5}) {
		t.Error("it votes in a term that another voter has been in")
	}
	if !d.mayAccept(log(pb.MsgVote, 2, 5), logEnd{3, 5}) {
		t.Error("it does not vote in a later one")
	}
}
