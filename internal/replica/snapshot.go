package replica

import (
	"errors"
	"path/filepath"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Snapshot is the state up to an entry, in the state machine's own encoding. A leader offers it instead of entries.
type Snapshot struct {
	// From is the leader that offers it.
	From uint64
	// Index and Term identify the last entry that it covers.
	Index, Term uint64
	Data        []byte
}

// defaultCatchUpSegments is the default for Config.CatchUpSegments. It leaves some room so that entries written during
// a snapshot transfer are still available when the transfer ends.
const defaultCatchUpSegments = 4

// offerRetryTimeouts is the number of election timeouts after which an unanswered snapshot is offered again. Both the
// offer and its completion report can be lost.
const offerRetryTimeouts = 5

// first returns the first index that is available to peers. Earlier entries are sealed, and therefore committed and
// applied, and remain available to readers. Compacted entries are never sent, because their content differs from the
// original with the same index and term.
func (s *storage) first() uint64 {
	n := s.cfg.CatchUpSegments
	if n == 0 {
		n = defaultCatchUpSegments
	}
	return max(s.log.First(), s.log.SealedBefore(n), s.log.Compacted()+1, s.firstAfterCorruption)
}

// Snapshot returns the state machine's snapshot with the configuration as of its last entry.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	if s.cfg.Snapshot == nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	snap, err := s.cfg.Snapshot()
	if err != nil {
		s.cfg.Logger.Warn("no snapshot is available for a lagging replica; retrying", "error", err)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	conf, _, ok := s.cfg.Disk.ConfAt(snap.Index)
	if !ok {
		s.cfg.Logger.Warn("group membership at the last sealed segment is unknown; the lagging replica must wait for the next segment", "index", snap.Index)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return &pb.Snapshot{Data: snap.Data, Metadata: &pb.SnapshotMetadata{ConfState: conf.toPB(), Index: new(snap.Index), Term: new(snap.Term)}}, nil
}

// unreadable converts a failure to read entries from lo into an error for Raft. Entries in a sealed segment are
// committed and applied, so only peers can need them: the log then begins after that segment, and the peers are offered
// a snapshot. This replica may need any other entry itself, so it stops. An I/O error does not identify the entry, so
// it is attributed to the segment that contains lo.
func (s *storage) unreadable(lo uint64, err error) error {
	name, corrupt := filepath.Base(errs.As(err).Details["file"]), errs.CodeOf(err) == errs.Corrupt
	if corrupt && s.cfg.OnCorruption != nil {
		s.cfg.OnCorruption(err)
	}
	for _, seg := range s.log.Segments() {
		if seg.Sealed && seg.Last >= lo && (seg.Name == name || !corrupt) {
			s.firstAfterCorruption = seg.Last + 1
			return raft.ErrCompacted
		}
	}
	s.failed = err
	return err
}

// offer handles a leader's snapshot offer. Raft would discard the log immediately, so it gets an empty append at the
// snapshot's entry instead, which the leader would have sent if it still had the entry. If this replica has or has
// committed the entry, Raft acknowledges it and no snapshot is needed.
func (r *Replica) offer(m *pb.Message) {
	meta := m.GetSnapshot().GetMetadata()
	app := &pb.Message{
		Type: pb.MsgApp.Enum(), From: new(m.GetFrom()), To: new(m.GetTo()), Term: new(m.GetTerm()),
		Index: new(meta.GetIndex()), LogTerm: new(meta.GetTerm()), Commit: new(meta.GetIndex()), Context: m.GetContext(),
	}
	if !r.comparer.compare(app) { // otherwise the response would be clamped to an older comparison
		return
	}
	_ = r.node.Step(app)
	if st := r.node.BasicStatus(); st.GetTerm() == m.GetTerm() && st.GetCommit() < meta.GetIndex() {
		r.offers = append(r.offers, Snapshot{From: m.GetFrom(), Index: meta.GetIndex(), Term: meta.GetTerm(), Data: m.GetSnapshot().GetData()})
	}
}

// ReportSnapshot notifies a leader of the result of an offer. If the snapshot was installed, the replica gets the
// entries after it. Otherwise it needs another offer.
func (r *Replica) ReportSnapshot(id uint64, installed bool) {
	defer r.guard(nil)
	if r.stopped() {
		return
	}
	delete(r.offered, id)
	status := raft.SnapshotFailure
	if installed {
		status = raft.SnapshotFinish
	}
	r.node.ReportSnapshot(id, status)
}

// expireOffers stops waiting for replicas that have not answered an offer in time. Their next heartbeat response
// triggers a new offer or entries.
func (r *Replica) expireOffers() {
	for id := range r.offered {
		if r.offered[id]++; r.offered[id] >= offerRetryTimeouts*r.cfg.ElectionTicks {
			r.ReportSnapshot(id, false)
		}
	}
}

// ConfAt returns the configuration as of entry i and the index that created it, or false if it is no longer known.
func (d *Disk) ConfAt(i uint64) (Conf, uint64, bool) {
	st := d.State.Load()
	return st.ConfAt(i)
}

// HasEntry reports whether the log has the entry with this index and term, and therefore all entries before it.
func (d *Disk) HasEntry(index, term uint64) bool {
	if index < d.Log.First() {
		return index > 0 && index <= d.commit
	}
	t, err := d.Log.Term(index)
	return err == nil && t == term
}

// RestrictionIndex returns the index of the voting restriction, which is the highest index that a truncated batch may
// have held. It returns 0 once the log has reached that index; see the package comment.
func (d *Disk) RestrictionIndex() uint64 {
	if st := d.State.Load(); st.MaxLostIndex > d.Log.Last() && st.MaxLostTerm != 0 {
		return st.MaxLostIndex
	}
	return 0
}

// sealed returns the last index of the newest sealed segment, or 0 if there is none.
func (d *Disk) sealed() uint64 {
	if first := d.Log.SealedBefore(0); first > d.Log.First() {
		return first - 1
	}
	return 0
}

// Installation describes the log and configuration that Install creates.
type Installation struct {
	seglog.Assembly
	// Conf is the configuration as of the last entry, and ConfIndex is the entry that created it.
	Conf      Conf
	ConfIndex uint64
}

// Install replaces a replica's log with one that ends at a committed entry. The directory must not be open. Install is
// idempotent and must be repeated after a crash; see seglog.Assemble. The caller must have checked with HasEntry that
// the log lacks that entry. The package comment explains why the replaced entries are not needed.
func Install(o seglog.Options, in Installation) error {
	if err := seglog.Assemble(o, in.Assembly); err != nil {
		return err
	}
	s, err := openState(o.FS, filepath.Join(o.Dir, stateName), false, nil)
	if err != nil {
		return err
	}
	err = s.Update(func(h *HardState) {
		if h.ConfIndex < in.ConfIndex || h.ConfIndex == 0 {
			h.Conf, h.ConfIndex, h.PastConfs = in.Conf, in.ConfIndex, nil
		} // otherwise a newer configuration was applied before the log lost its tail
		if h.Term < in.Term {
			// The log must never have an entry from a term that the hard state has not seen.
			h.Term, h.Vote = in.Term, 0
		}
	})
	return errors.Join(err, s.close())
}
