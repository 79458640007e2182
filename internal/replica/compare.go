package replica

import (
	"bytes"
	"math"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/errs"
)

// matched is how far this replica's log has been found to be the same as a leader's in its term.
type matched struct {
	leader, term, upTo uint64
}

// compare holds what a leader sends against this log, and reports whether Raft may hear it. Where both hold something
// else under one number, Raft would take one for the other, say that it has stored what it has not, or stop the
// process.
func (r *Replica) compare(m *pb.Message) (hear bool) {
	if m.GetTerm() < r.term {
		return true // Raft turns it away
	}
	switch m.GetType() {
	case pb.MsgApp:
		return r.compareEntries(m)
	case pb.MsgReadIndexResp:
		return r.compareAnswer(m)
	}
	return true
}

func (r *Replica) compareEntries(m *pb.Message) (hear bool) {
	said, stamped := stampOf(m)
	if !stamped {
		said.last = math.MaxUint64
	}
	if known := r.knownBefore(m, said); said.last < known {
		return r.conflicts(m, known)
	}
	prev := m.GetIndex()
	mine, ok := r.termAt(prev)
	ok = ok && prev <= r.last
	if ok && (mine != m.GetLogTerm() && prev <= r.commit || mine == m.GetLogTerm() && unlike(said.mark, r.mark(prev))) {
		return r.conflicts(m, prev)
	}
	if at := r.overlaps(m); at > 0 {
		return r.conflicts(m, at)
	}
	if r.matched.leader != m.GetFrom() || r.matched.term != m.GetTerm() {
		if !(ok && mine == m.GetLogTerm()) && prev > r.commit {
			return true
		}
		r.matched = matched{leader: m.GetFrom(), term: m.GetTerm()}
	}
	// What comes in a row is not in the log yet. What comes behind a gap is not compared: Raft refuses it.
	if prev <= max(r.matched.upTo, r.commit) || ok && mine == m.GetLogTerm() {
		r.matched.upTo = max(r.matched.upTo, prev+uint64(len(m.GetEntries())))
	}
	return true
}

// knownBefore is what was committed here for certain before a leader sent a message: the leader has it, or should not
// lead.
func (r *Replica) knownBefore(m *pb.Message, said stamp) uint64 {
	switch {
	case m.GetTerm() > r.term:
		return r.commit
	case said.counts != 0 && said.counts == r.opened(): // it has heard from this opening
		return max(r.before, r.cfg.Disk.commit)
	}
	return r.before // what came since may be of this leader, and newer than the message
}

// compareAnswer does the same for what a leader answers to Confirm: an entry that is committed there. It knows at least
// as much as was committed here when it was asked.
func (r *Replica) compareAnswer(m *pb.Message) (hear bool) {
	if len(m.GetEntries()) != 1 {
		return true
	}
	n, ok := r.confirms.number(m.GetEntries()[0].GetData())
	known := r.confirms.committed[n]
	delete(r.confirms.committed, n)
	if s, _ := stampOf(m); m.GetIndex() <= r.commit && unlike(s.mark, r.mark(m.GetIndex())) {
		return r.conflicts(m, m.GetIndex())
	}
	return !ok || m.GetIndex() >= known || r.conflicts(m, known)
}

// overlaps compares entries with those that the log has at their indexes, up to where another term begins: from there
// on Raft replaces what is not committed. It returns the first that conflicts, 0 for none.
func (r *Replica) overlaps(m *pb.Message) uint64 {
	for _, e := range m.GetEntries() {
		term, ok := r.termAt(e.GetIndex())
		switch {
		case e.GetIndex() > r.last || !ok:
			return 0
		case term != e.GetTerm() && e.GetIndex() <= r.commit:
			return e.GetIndex()
		case term != e.GetTerm():
			return 0
		}
		if own := r.entry(e.GetIndex()); own != nil && (own.GetType() != e.GetType() || !bytes.Equal(own.GetData(), e.GetData())) {
			return e.GetIndex()
		}
	}
	return 0
}

// unlike reports whether two marks are known and not the same.
func unlike(a, b uint32) bool { return a != 0 && b != 0 && a != b }

// honest keeps an acknowledgement from saying more than was compared. Raft answers a leader that asks about an old
// entry with all that is committed here, which the leader counts as its own.
func (r *Replica) honest(m *pb.Message) {
	if m.GetType() != pb.MsgAppResp || m.GetReject() || m.GetTo() != r.matched.leader || m.GetTerm() != r.matched.term {
		return
	}
	if m.GetIndex() > r.matched.upTo {
		m.Index = new(r.matched.upTo)
	}
}

// counts takes an acknowledgement that this leader may count. One of more than its own log has comes from a replica
// whose log is another; a node that does not compare says so.
func (r *Replica) counts(m *pb.Message) bool {
	if m.GetReject() || m.GetTerm() != r.term || r.role != Leader {
		return true
	}
	if m.GetIndex() > r.last {
		r.warnOf(m.GetFrom(), r.last+1)
	}
	if s, _ := stampOf(m); r.counted[m.GetFrom()] == 0 {
		r.counted[m.GetFrom()] = max(s.opening, 1)
	}
	return !r.agreement(m.GetFrom()).differs
}

// conflicts judges an entry that a leader has otherwise, or not at all. Once it has committed its own, there are two
// histories, and this replica ends; until then it does not hear the leader, which may lose its place to one that has
// the entry.
func (r *Replica) conflicts(m *pb.Message, at uint64) (hear bool) {
	committed := m.GetCommit()
	if m.GetType() == pb.MsgReadIndexResp {
		committed = m.GetIndex()
	}
	if r.warnOf(m.GetFrom(), at); at <= committed {
		r.store.failed = r.differs(m.GetFrom(), at)
	}
	return false
}

// warnOf notes, once in a term, that another replica's log differs from this one.
func (r *Replica) warnOf(id, at uint64) {
	a := r.agreement(id)
	if !a.differs {
		r.cfg.Logger.Error("committed log has diverged from another replica's, so replication between them has stopped; a data directory was probably restored from a stale copy", "replica", r.name(id), "index", at)
	}
	a.differs = true
}

// Differs is the detail of an error by which a replica ends whose log differs from its group's: the first number that
// is known to differ.
const Differs = "differs_at"

func (r *Replica) differs(leader, at uint64) error {
	return errs.New(errs.Internal, "committed log has diverged from that of the leader %s at entry %d, probably because a data directory was "+
		"restored from a stale copy and the group continued without this node's entries. This replica is stopped and "+
		"its directory is left unchanged. To discard the entries that only this node has, back up its data directory, "+
		"remove the node (gesta cluster remove) and restart it with an empty one", r.name(leader), at).With(Differs, strconv.FormatUint(at, 10))
}

// name is how people know a replica.
func (r *Replica) name(id uint64) string {
	if r.cfg.Name != nil {
		return r.cfg.Name(id)
	}
	return strconv.FormatUint(id, 10)
}
