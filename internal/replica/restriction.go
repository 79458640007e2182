package replica

import (
	"math"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// restriction limits voting after the log may have lost acknowledged entries. See "The voting restriction" in the
// package comment.
type restriction struct {
	id         uint64            // this replica's ID
	upTo       logEnd            // upper bound of the truncated entries; zero if none
	voters     []uint64          // the voters of the newest applied configuration, including outgoing ones
	logDeleted bool              // the log was deleted; see PrepareLogDeletion
	logs       map[uint64]logEnd // log ends that other voters have reported since this open
	// committed is the highest commit index that any voter reported. A log that ends before it, whatever its term, was
	// written by illegitimate leaders that a stale copy voted for.
	committed uint64
	// openTerm is the term at open. A leader of this or an earlier term may count truncated entries as stored here.
	openTerm      uint64
	logTicks      int    // ticks until the next request for the voters' logs
	own           logEnd // the log end in this replica's latest pre-vote
	transferTicks int    // ticks until the next leadership transfer request
	nextTarget    int    // rotates the target of the transfer
	// stale is enabled while the directory is a stale copy, in which case the loss has no upper bound.
	stale staleCopy
}

// transferRetryTicks is the number of ticks, per voter, between leadership transfer requests. A request counts as
// activity in the leader's quorum check, so a leader that got one from every voter in each election timeout would never
// notice that it has lost its quorum.
const transferRetryTicks = 20

// logEnd is the term and index of a log's last entry. Raft orders logs by it.
type logEnd struct{ term, index uint64 }

// less reports whether a log that ends at a is older than one that ends at b.
func (a logEnd) less(b logEnd) bool {
	return a.term < b.term || a.term == b.term && a.index < b.index
}

// within reports whether a log that ends at end has recovered every committed entry that was lost up to a. That is so
// if it has grown past a, or has an entry from a later term, which follows all previously committed entries.
func (a logEnd) within(end logEnd) bool {
	return a.term == 0 || end.index >= a.index || end.term > a.term
}

// newRestriction returns the voting restriction that the hard state of replica id records.
func newRestriction(id uint64, h HardState) restriction {
	return restriction{id: id, upTo: h.lostUpTo(), logDeleted: h.MaxLostTerm&logDeletedFlag != 0, voters: h.Conf.allVoters(), logs: map[uint64]logEnd{}, openTerm: h.Term}
}

// isVote reports whether m requests a vote or a pre-vote.
func isVote(m *pb.Message) bool {
	return m.GetType() == pb.MsgVote || m.GetType() == pb.MsgPreVote
}

// recordReport records the log end that a peer reported.
func (d *restriction) recordReport(m *pb.Message) {
	d.logs[m.GetFrom()] = logEnd{m.GetLogTerm(), m.GetIndex()}
	d.committed = max(d.committed, m.GetCommit())
	d.stale.maxReportedTerm = max(d.stale.maxReportedTerm, m.GetTerm()-1) // like a pre-vote, a report carries the next term
}

// mayAccept reports whether m may be passed to Raft. It rejects a vote request that could elect a log without the
// entries this replica may have acknowledged and lost, and messages from a leader that may count those entries as
// stored here.
func (d *restriction) mayAccept(m *pb.Message, own logEnd) bool {
	switch {
	case d.lifted(own):
		return true
	case isVote(m):
		end := logEnd{m.GetLogTerm(), m.GetIndex()}
		return !d.stale.active && !end.less(d.upTo) || d.hasNewestLog(end) && d.stale.mayVoteIn(m.GetTerm())
	case m.GetType() == pb.MsgPreVoteResp && !m.GetReject():
		// The replica would start an election without sending vote requests, and deny its vote in that term to others.
		return d.hasNewestLog(d.own)
	}
	return !d.mayCountLost(m)
}

// mayCountLost reports whether m comes from a leader that was elected before this replica was opened. Such a leader may
// count truncated entries as stored here, and Raft cannot reset its match index. Another leader, or the same one in a
// new term, starts from scratch.
func (d *restriction) mayCountLost(m *pb.Message) bool {
	if d.stale.active {
		return d.stale.mayCountLost(m)
	}
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap, pb.MsgTimeoutNow:
		return m.GetTerm() <= d.openTerm
	}
	return false
}

// requestTransfer returns a message that asks such a leader to transfer leadership, or nil. It names a different voter
// each time, because this replica may know voters that were removed or cannot lead. If no transfer succeeds, this
// replica's silence costs the leader its quorum and an election starts a new term. A leader that has no transfer target
// and still has a quorum is sent a newer term, after which it can be elected again.
func (d *restriction) requestTransfer(m *pb.Message) *pb.Message {
	if !d.mayCountLost(m) || d.transferTicks > 0 {
		return nil
	}
	d.transferTicks = transferRetryTicks * max(1, len(d.voters))
	targets := slices.DeleteFunc(slices.Clone(d.voters), func(v uint64) bool { return v == d.id || v == m.GetFrom() })
	d.nextTarget++
	if i := d.nextTarget % (len(targets) + 1); i > 0 {
		return &pb.Message{Type: pb.MsgTransferLeader.Enum(), To: new(m.GetFrom()), From: new(targets[i-1]), Term: new(m.GetTerm())}
	}
	return &pb.Message{Type: pb.MsgAppResp.Enum(), To: new(m.GetFrom()), From: new(d.id), Term: new(m.GetTerm() + 1), Reject: new(true)}
}

// maySend reports whether m may be sent by a replica whose log ends at own. A restricted replica requests pre-votes,
// but requests real votes only if all other voters have reported logs that are no newer than its own.
func (d *restriction) maySend(m *pb.Message, own logEnd) bool {
	if m.GetType() == pb.MsgPreVote {
		d.own = logEnd{m.GetLogTerm(), m.GetIndex()}
	}
	return m.GetType() != pb.MsgVote || d.lifted(own) || d.hasNewestLog(logEnd{m.GetLogTerm(), m.GetIndex()}) && d.stale.mayVoteIn(m.GetTerm())
}

// lifted reports whether the restriction no longer applies to a replica whose log ends at own.
func (d *restriction) lifted(own logEnd) bool { return !d.stale.active && d.complete(own) }

// complete reports whether the log has recovered every entry that it may have lost.
func (d *restriction) complete(own logEnd) bool { return d.upTo.within(own) }

// unreported returns the other voters that have not reported their logs yet.
func (d *restriction) unreported() (ids []uint64) {
	for _, v := range d.voters {
		if _, ok := d.logs[v]; !ok && v != d.id {
			ids = append(ids, v)
		}
	}
	return ids
}

// withholdsLogReport reports whether the replica has deleted its log and not caught up since. It must not report its
// log end until it has.
func (d *restriction) withholdsLogReport(own logEnd) bool { return d.logDeleted && !d.complete(own) }

// hasNewestLog reports whether every other voter has reported its log and none is newer than end.
func (d *restriction) hasNewestLog(end logEnd) bool {
	return len(d.unreported()) == 0 && end.index >= d.committed && !slices.ContainsFunc(d.voters, func(v uint64) bool {
		return v != d.id && end.less(d.logs[v]) && d.logs[v].index >= d.committed
	})
}

// VotingRestriction describes a replica's voting restriction: the entries that it may have acknowledged and lost.
type VotingRestriction struct {
	// UpTo is the highest index that may have been lost. It is 0 if there is none or the replica has caught up.
	UpTo uint64
	// Unreported lists the voters that must report their logs before the replica votes for a log that ends before UpTo.
	Unreported []uint64
	// StaleCopy is set if the directory is a stale copy, so that the loss has no upper bound.
	StaleCopy bool
	// Diverged lists the replicas whose committed entries were found to differ from this one's in the current term.
	Diverged []uint64
}

// VotingRestriction returns the state of this replica's voting restriction, and the peers whose logs have diverged from
// its own.
func (r *Replica) VotingRestriction() (d VotingRestriction) {
	for id, a := range r.comparer.agreements {
		if a.diverged {
			d.Diverged = append(d.Diverged, id)
		}
	}
	slices.Sort(d.Diverged)
	if r.restriction.lifted(r.log.end()) {
		return d
	}
	d.UpTo, d.Unreported, d.StaleCopy = r.restriction.upTo.index, r.restriction.unreported(), r.restriction.stale.active
	if d.StaleCopy {
		d.UpTo = math.MaxUint64
	}
	return d
}
