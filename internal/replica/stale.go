package replica

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// A stale copy of a replica's directory looks intact but lacks the acknowledgements and votes since it was made. It is
// detected by a missing run ID (runs.go), or when a leader counts more entries than the log has. The replica then has
// an unbounded voting restriction (restriction.go): it votes only after all other voters have reported their logs, and
// only for a log that is at least as new as all of them. It accepts only a leader that counts no forgotten
// acknowledgement, and participates normally again once it has an entry of that leader's term, which follows all
// committed entries.

// A replica that is asked about one of its runs confirms that it knows it and names its current run. Both are
// side-channel messages, as in agreement.go. The request carries the run ID, the requester's commit index and that
// entry's fingerprint.
var runRequestPrefix, runResponsePrefix = []byte("opn?"), []byte("opn!")

// After it is opened, a replica greets the other voters: it announces its run ID until they confirm that they have
// stored it, because a follower sends nothing else to other followers. A replica that is greeted by a peer that has not
// yet confirmed greets that peer again.
var announcementPrefix, announcementResponsePrefix = []byte("hey?"), []byte("hey!")

// announceIntervalTicks is the interval between greetings and maxAnnouncements their maximum number. Versions without
// greetings never respond.
const (
	announceIntervalTicks = 5
	maxAnnouncements      = 20
)

// announcements tracks the announcements of the current run ID.
type announcements struct {
	sent, ticks int             // greetings sent, and ticks until the next one
	acked       map[uint64]bool // the peers that have confirmed the run ID
}

// maxForgotten limits the unknown runs that a replica adopts while it is open. Exceeding it means that another process
// is running from a copy of the directory and alternating with this one.
const maxForgotten = 16

// staleCopy is the state of a replica that is running from a stale copy of its directory.
type staleCopy struct {
	active bool // the directory is a stale copy that has not caught up
	// recent lists the runs since the copy was detected.
	recent []uint64
	// leader is the leader that was accepted in term. A leader is rejected if its term is at most floor, or if its term
	// is at most term and its messages have no stamp.
	leader, term, floor uint64
	// maxReportedTerm is the highest term in which another voter reported its log. Any forgotten vote that counted was
	// cast in this term or an earlier one.
	maxReportedTerm uint64
}

// mayVoteIn reports whether the replica cannot have a forgotten vote in term. All other voters must have reported their
// logs.
func (o *staleCopy) mayVoteIn(term uint64) bool { return !o.active || term > o.maxReportedTerm }

// RunIDs returns the ID of the current run and the newest durably recorded run ID of each peer. peers is nil while a
// change is not yet durable.
func (r *Replica) RunIDs() (own uint64, peers map[uint64]uint64) {
	if r.unsaved || r.saving > 0 {
		return r.runs.current(), nil
	}
	return r.runs.current(), r.runs.peers
}

// recordRun records a new run. If the disk is full, the replica behaves like a version without run IDs: it records none
// until it is reopened, so that the earlier ones remain on disk.
func (r *Replica) recordRun() error {
	d := r.cfg.Disk
	o, err := loadRuns(d.fs, d.dir)
	if err != nil {
		return fmt.Errorf("replica: read startup history: %w", err)
	}
	o.begin(max(binary.LittleEndian.Uint64(r.readIndex.nonce[:]), 2))
	o.seq++
	err = saveRuns(d.fs, d.dir, o)
	if vfs.IsNoSpace(err) && o.staleRuns == 0 {
		r.cfg.Logger.Warn("no disk space to record the replica's startup; a stale copy of its directory may go undetected", "error", err)
		o.past, err = nil, nil
	}
	if err != nil {
		return fmt.Errorf("replica: save startup history: %w", err)
	}
	if r.runs = o; o.staleRuns > 0 {
		r.restriction.stale = staleCopy{active: true, recent: o.recent(), term: r.term}
	}
	return nil
}

// withRuns attaches the run history to w, creating a write if w is nil.
func (r *Replica) withRuns(w *Write) *Write {
	if w == nil {
		w = &Write{commit: r.commit}
	}
	r.runs.seq++
	o := r.runs
	w.runs = &o
	w.responses = append(w.responses, r.runResponses...)
	r.runResponses, r.unsaved = nil, false
	r.saving++
	return w
}

// recognizes reports whether m comes from the sender's last known run. A message from a new run is held until the
// sender confirms that it knows the previous one.
func (r *Replica) recognizes(m *pb.Message) bool {
	s, stamped := stampOf(m)
	if !stamped || s.runID == 0 {
		return true
	}
	if !r.isKnownRun(m.GetFrom(), s.runID) {
		r.unrecognized[m.GetFrom()] = m
		return false
	}
	return true
}

// isKnownRun reports whether runID is the newest known run of a peer. It accepts the first run that it sees. For any
// other unknown run, it asks the peer about the one on record.
func (r *Replica) isKnownRun(from, runID uint64) bool {
	known, met := r.runs.peers[from]
	switch {
	case known == runID:
		return true
	case !met:
		r.recordPeer(from, runID)
		return true
	}
	b := binary.LittleEndian.AppendUint64(bytes.Clone(runRequestPrefix), known)
	b = binary.LittleEndian.AppendUint64(b, r.commit)
	r.control.send(from, binary.LittleEndian.AppendUint32(b, r.log.fingerprint(r.commit)))
	return false
}

// announceRun announces the current run ID to the voters that have not confirmed it.
func (r *Replica) announceRun() {
	if r.announcements.ticks--; r.announcements.ticks > 0 || r.announcements.sent == maxAnnouncements || r.runs.current() == 0 {
		return
	}
	r.announcements.ticks = announceIntervalTicks
	r.announcements.sent++
	for _, id := range r.restriction.voters {
		if id != r.cfg.ID && !r.announcements.acked[id] {
			r.control.send(id, binary.LittleEndian.AppendUint64(bytes.Clone(announcementPrefix), r.runs.current()))
		}
	}
}

// handleAnnouncement handles greetings and their responses, and reports whether m was one.
func (r *Replica) handleAnnouncement(m *pb.Message) (taken bool) {
	from := m.GetFrom()
	if b, ok := bytes.CutPrefix(m.GetContext(), announcementPrefix); ok && len(b) >= 8 {
		if r.isKnownRun(from, binary.LittleEndian.Uint64(b)) && r.saving == 0 && !r.unsaved && r.runs.current() != 0 {
			r.control.send(from, append(bytes.Clone(announcementResponsePrefix), b[:8]...))
		}
		// The peer is up and may have missed the last announcement.
		r.announcements.sent = min(r.announcements.sent, maxAnnouncements-1)
		return true
	}
	b, ok := bytes.CutPrefix(m.GetContext(), announcementResponsePrefix)
	if ok && len(b) >= 8 && binary.LittleEndian.Uint64(b) == r.runs.current() {
		r.announcements.acked[from] = true
	}
	return ok
}

// recordPeer records a peer's run ID. A snapshot offered to the peer's previous run is treated as installed, since
// installing one reopens the replica. Raft then finds the peer's position by probing the entry after the snapshot.
func (r *Replica) recordPeer(id, runID uint64) {
	if _, waits := r.offered[id]; waits {
		r.ReportSnapshot(id, true)
	}
	r.runs = r.runs.clone()
	r.runs.recordPeer(id, runID)
	r.unsaved = r.runs.current() != 0
	delete(r.comparer.agreements, id)
}

// handleRunQuery handles requests and responses about runs, and reports whether m was one.
func (r *Replica) handleRunQuery(m *pb.Message) (taken bool) {
	if b, ok := bytes.CutPrefix(m.GetContext(), runRequestPrefix); ok && len(b) >= 20 {
		r.checkOwnRun(m.GetFrom(), binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint32(b[16:]))
		return true
	}
	b, ok := bytes.CutPrefix(m.GetContext(), runResponsePrefix)
	if !ok || len(b) < 16 {
		return ok
	}
	from, now := m.GetFrom(), binary.LittleEndian.Uint64(b[8:])
	if r.runs.peers[from] != binary.LittleEndian.Uint64(b) {
		return true
	}
	if r.runs.peers[from] != now {
		r.recordPeer(from, now)
	}
	held := r.unrecognized[from]
	delete(r.unrecognized, from)
	if s, _ := stampOf(held); s.runID == now {
		r.Step(held)
	}
	return true
}

// checkOwnRun looks up a run of this replica that a peer remembers. If the directory does not record it, the directory
// is a stale copy, unless the peer's log has diverged from the group's. committed is the peer's commit index, and
// fingerprint identifies that entry.
func (r *Replica) checkOwnRun(from, runID, committed uint64, fingerprint uint32) {
	switch {
	// the run history must be durable first; the peer will retry
	case r.runs.current() == 0 || r.saving > 0 || r.unsaved:
	case slices.Contains(r.runs.past, runID):
		r.control.send(from, r.runResponse(runID))
	case committed <= r.log.last && fingerprintsDiffer(fingerprint, r.log.fingerprint(committed)):
	case committed <= r.log.last || r.commit == 0:
		r.adoptForgottenRun(from, runID)
	default: // the peer is ahead; check that the logs match
		r.comparer.agreement(from).forgotten = runID
		r.comparer.queryCommitted(from)
	}
}

// runResponse returns the context of the response that confirms a run ID and names the current one.
func (r *Replica) runResponse(runID uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(bytes.Clone(runResponsePrefix), runID), r.runs.current())
}

// adoptForgottenRun records a run that a peer remembers and the directory does not, and marks the directory as a stale
// copy. The peer gets its response once that is durable.
func (r *Replica) adoptForgottenRun(from, runID uint64) {
	if r.forgotten++; r.forgotten > maxForgotten {
		r.store.failed = errs.New(errs.Internal, "replica directory is a stale copy, or another process is running with a copy of it: "+
			"%s has seen a startup of this replica that the directory does not record. Make sure that only one process uses it; if the error "+
			"persists, remove the node (gesta cluster remove) and restart it with an empty data directory", r.cfg.name(from))
		return
	}
	r.runs = r.runs.clone()
	r.runs.addForgotten(runID)
	r.runResponses = append(r.runResponses, r.control.message(from, r.runResponse(runID)))
	r.becomeStale()
}

// lacksCountedEntries reports whether an otherwise acceptable leader counts entries as stored here that the log does
// not have. A truncated batch cannot explain that.
func (r *Replica) lacksCountedEntries(m *pb.Message) bool {
	return m.GetType() == pb.MsgHeartbeat && m.GetCommit() > r.log.last && m.GetTerm() >= r.term
}

// staleCopyMessage is logged when a replica detects that its directory is a stale copy.
const staleCopyMessage = "replica directory is a stale copy that lacks previously stored entries; until it catches up with a leader, " +
	"the replica votes only when all other voters are reachable"

// becomeStale starts an unbounded voting restriction. It stops the replica if it is the sole voter or cannot save that
// state.
func (r *Replica) becomeStale() {
	if r.soleVoter { // it would continue alone
		r.store.failed = errs.New(errs.Internal, "replica directory is a stale copy from when this was the group's only replica; "+
			"remove the node (gesta cluster remove) and restart it with an empty data directory")
		return
	}
	if r.runs.current() == 0 {
		r.store.failed = errs.New(errs.NoSpace, "replica directory is a stale copy, and there is no disk space to record that; free space and restart the node")
		return
	}
	if r.runs.staleRuns == 0 {
		r.runs = r.runs.clone()
		r.runs.staleRuns = 1
	}
	if !r.restriction.stale.active {
		r.cfg.Logger.Error(staleCopyMessage)
	}
	o := &r.restriction.stale
	o.active, o.recent, o.leader, o.term = true, r.runs.recent(), 0, r.term
	r.unsaved = true
}

// maybeCatchUp ends the unbounded voting restriction at the first entry of the term of a leader that counts no
// forgotten acknowledgement.
func (r *Replica) maybeCatchUp(e *pb.Entry) {
	o := &r.restriction.stale
	if !o.active || e.GetTerm() != r.term || r.role != Leader && (o.leader == 0 || o.term != e.GetTerm()) {
		return
	}
	r.cfg.Logger.Info("replica caught up and rejoined the quorum")
	r.restriction.stale = staleCopy{}
	r.runs = r.runs.clone()
	r.runs.staleRuns, r.runs.lastVoteTerm, r.unsaved = 0, r.term, true
}

// mayCountLost reports whether m comes from a leader that may count forgotten acknowledgements.
func (o *staleCopy) mayCountLost(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgSnap:
	case pb.MsgHeartbeat, pb.MsgTimeoutNow:
		return o.leader != m.GetFrom() || o.term != m.GetTerm()
	default:
		return false
	}
	s, stamped := stampOf(m)
	if m.GetTerm() <= o.floor || stamped && s.countedRun != 0 && !slices.Contains(o.recent, s.countedRun) ||
		!stamped && m.GetTerm() <= o.term && o.leader != m.GetFrom() {
		return true
	}
	o.leader, o.term = m.GetFrom(), m.GetTerm()
	return false
}
