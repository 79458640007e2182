package replica

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs"
)

// An older copy of a replica's folder looks sound, and has forgotten what was acknowledged and voted since it was made.
// It is recognised by the openings that it lacks (openings.go), or by a leader that counts on more than its log has.
// From then on it is in doubt, see doubt.go, without a bound: it votes only when all other voters have reported their
// logs, and for one that is as new as any. It hears a leader that counts no acknowledgement of the forgotten time, and
// takes part again when it has an entry of that leader's term: everything committed before is in front of it.

// A replica that is asked about an opening of its own answers that it knows it, and which one is open now. Both are
// notes as in agree.go: the question has the opening, and the newest entry that is committed at who asks, with its
// mark.
var asksOpening, answersOpening = []byte("opn?"), []byte("opn!")

// A replica that was opened greets the other voters with its opening until they answer that they remember it: one that
// only follows sends nothing else to those that do not lead. Who is greeted by one that has not answered greets it
// again.
var greets, greetsBack = []byte("hey?"), []byte("hey!")

// greetEvery is after how many ticks, and mostGreetings how often, it does so. Nodes of versions that do not know it
// never answer.
const (
	greetEvery    = 5
	mostGreetings = 20
)

// greetings are what one opening does about that.
type greetings struct {
	sent, ticks int
	answered    map[uint64]bool
}

// mostForgotten bounds the openings that a replica takes in while it is open. One more means that another process runs
// with a copy of its folder, and takes turns with it.
const mostForgotten = 16

// older is what a replica knows that is open with an older copy of its folder.
type older struct {
	on bool
	// recent are its openings since that was found.
	recent []uint64
	// leader was accepted in term. None is of a term up to floor, nor one up to term that does not say what it counts.
	leader, term, floor uint64
	// others is the highest term in which another voter was when it reported its log. If this replica has forgotten a
	// vote that counted, it was given in a term up to that.
	others uint64
}

// mayVoteIn reports whether no vote in a term can have been forgotten, once all other voters have reported their logs.
func (o *older) mayVoteIn(term uint64) bool { return !o.on || term > o.others }

// opened is the number of this opening; 0 when it could not be kept.
func (r *Replica) opened() uint64 {
	if n := len(r.openings.past); n > 0 {
		return r.openings.past[n-1]
	}
	return 0
}

// Openings are the number of this opening, and of the newest one of each other replica that this one remembers durably.
func (r *Replica) Openings() (own uint64, peers map[uint64]uint64) {
	if r.unsaved || r.saving > 0 {
		return r.opened(), nil
	}
	return r.opened(), r.openings.peers
}

// begin notes that the folder is opened. On a disk that has no room for that, the replica goes on as one of a version
// that keeps no openings: it notes none until it is opened again, so that those of before stay known.
func (r *Replica) begin() error {
	d := r.cfg.Disk
	o, err := loadOpenings(d.fs, d.dir)
	if err != nil {
		return fmt.Errorf("replica: read openings: %w", err)
	}
	o.begin(max(binary.LittleEndian.Uint64(r.confirms.nonce[:]), 2))
	o.seq++
	err = saveOpenings(d.fs, d.dir, o)
	if vfs.IsNoSpace(err) && o.since == 0 {
		r.cfg.Logger.Warn("no disk space to record the replica's startup; a stale copy of its directory may go undetected", "error", err)
		o.past, err = nil, nil
	}
	if err != nil {
		return fmt.Errorf("replica: save openings: %w", err)
	}
	if r.openings = o; o.since > 0 {
		r.doubt.older = older{on: true, recent: o.recent(), term: r.term}
	}
	return nil
}

// withOpenings has a write carry what is remembered of openings.
func (r *Replica) withOpenings(w *Write) *Write {
	if w == nil {
		w = &Write{commit: r.commit}
	}
	r.openings.seq++
	o := r.openings
	w.openings = &o
	w.responses = append(w.responses, r.answers...)
	r.answers, r.unsaved = nil, false
	r.saving++
	return w
}

// recognises reports whether a message is from the opening of its sender that this replica knows. A new one must know
// the last: until it says so, its message is held.
func (r *Replica) recognises(m *pb.Message) bool {
	s, stamped := stampOf(m)
	if !stamped || s.opening == 0 {
		return true
	}
	if !r.knows(m.GetFrom(), s.opening) {
		r.strangers[m.GetFrom()] = m
		return false
	}
	return true
}

// knows reports whether this replica remembers an opening as the newest of another, and takes in the first that it
// hears of. Otherwise it asks for the one that it remembers.
func (r *Replica) knows(from, opening uint64) bool {
	known, met := r.openings.peers[from]
	switch {
	case known == opening:
		return true
	case !met:
		r.meet(from, opening)
		return true
	}
	b := binary.LittleEndian.AppendUint64(bytes.Clone(asksOpening), known)
	b = binary.LittleEndian.AppendUint64(b, r.commit)
	r.note(from, binary.LittleEndian.AppendUint32(b, r.mark(r.commit)))
	return false
}

// greet greets those who have not answered.
func (r *Replica) greet() {
	if r.greetings.ticks--; r.greetings.ticks > 0 || r.greetings.sent == mostGreetings || r.opened() == 0 {
		return
	}
	r.greetings.ticks = greetEvery
	r.greetings.sent++
	for _, id := range r.doubt.voters {
		if id != r.cfg.ID && !r.greetings.answered[id] {
			r.note(id, binary.LittleEndian.AppendUint64(bytes.Clone(greets), r.opened()))
		}
	}
}

// exchangesGreetings takes greetings and answers.
func (r *Replica) exchangesGreetings(m *pb.Message) (taken bool) {
	from := m.GetFrom()
	if b, ok := bytes.CutPrefix(m.GetContext(), greets); ok && len(b) >= 8 {
		if r.knows(from, binary.LittleEndian.Uint64(b)) && r.saving == 0 && !r.unsaved && r.opened() != 0 {
			r.note(from, append(bytes.Clone(greetsBack), b[:8]...))
		}
		r.greetings.sent = min(r.greetings.sent, mostGreetings-1) // it is there, and may have missed the last
		return true
	}
	b, ok := bytes.CutPrefix(m.GetContext(), greetsBack)
	if ok && len(b) >= 8 && binary.LittleEndian.Uint64(b) == r.opened() {
		r.greetings.answered[from] = true
	}
	return ok
}

// meet remembers a peer's opening. What an earlier one was offered is over: most likely it was installed, and this is the
// one that goes on with it. Raft finds out where it is by the entry behind the offer.
func (r *Replica) meet(id, number uint64) {
	if _, waits := r.offered[id]; waits {
		r.ReportSnapshot(id, true)
	}
	r.openings = r.openings.clone()
	r.openings.meet(id, number)
	r.unsaved = r.opened() != 0
	delete(r.agreements, id)
}

// exchangesOpenings takes questions and answers about openings.
func (r *Replica) exchangesOpenings(m *pb.Message) (taken bool) {
	if b, ok := bytes.CutPrefix(m.GetContext(), asksOpening); ok && len(b) >= 20 {
		r.remember(m.GetFrom(), binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint32(b[16:]))
		return true
	}
	b, ok := bytes.CutPrefix(m.GetContext(), answersOpening)
	if !ok || len(b) < 16 {
		return ok
	}
	from, now := m.GetFrom(), binary.LittleEndian.Uint64(b[8:])
	if r.openings.peers[from] != binary.LittleEndian.Uint64(b) {
		return true
	}
	if r.openings.peers[from] != now {
		r.meet(from, now)
	}
	held := r.strangers[from]
	delete(r.strangers, from)
	if s, _ := stampOf(held); s.opening == now {
		r.Step(held)
	}
	return true
}

// remember looks for an opening that another replica remembers of this one. If the folder does not know it, it is an
// older copy; but not when the other's log is not this group's any more.
func (r *Replica) remember(from, number, committed uint64, mark uint32) {
	switch {
	case r.opened() == 0 || r.saving > 0 || r.unsaved: // what is known here must be durable first; it is asked again
	case slices.Contains(r.openings.past, number):
		r.note(from, r.answerAbout(number))
	case committed <= r.last && unlike(mark, r.mark(committed)):
	case committed <= r.last || r.commit == 0:
		r.forgot(from, number)
	default: // it has more than this one: has it the same?
		r.agreement(from).forgotten = number
		r.askCommitted(from)
	}
}

func (r *Replica) answerAbout(number uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(bytes.Clone(answersOpening), number), r.opened())
}

// forgot takes in an opening that this folder does not know. Who asked is answered when that is durable.
func (r *Replica) forgot(from, number uint64) {
	if r.forgotten++; r.forgotten > mostForgotten {
		r.store.failed = errs.New(errs.Internal, "replica directory is a stale copy, or another process is running with a copy of it: "+
			"%s has seen a startup that it does not record. Make sure that only one process uses it; if the error "+
			"persists, remove the node (gesta cluster remove) and restart it with an empty data directory", r.name(from))
		return
	}
	r.openings = r.openings.clone()
	r.openings.forgot(number)
	r.answers = append(r.answers, r.noteTo(from, r.answerAbout(number)))
	r.becomeOlder()
}

// lacksWhatCounts reports whether a leader counts entries as stored here that the log does not have, though it may be
// heard: what a cut has lost does not explain it.
func (r *Replica) lacksWhatCounts(m *pb.Message) bool {
	return m.GetType() == pb.MsgHeartbeat && m.GetCommit() > r.last && m.GetTerm() >= r.term
}

const olderCopy = "replica directory is a stale copy that lacks previously stored entries; until it catches up with a leader, " +
	"the replica votes only when all other voters are reachable"

// becomeOlder begins the doubt without a bound.
func (r *Replica) becomeOlder() {
	if r.sole { // it would go on alone
		r.store.failed = errs.New(errs.Internal, "replica directory is a stale copy from when this was the group's only replica; "+
			"remove the node (gesta cluster remove) and restart it with an empty data directory")
		return
	}
	if r.opened() == 0 {
		r.store.failed = errs.New(errs.NoSpace, "replica directory is a stale copy, and there is no disk space to record that; free space and restart the node")
		return
	}
	if r.openings.since == 0 {
		r.openings = r.openings.clone()
		r.openings.since = 1
	}
	if !r.doubt.older.on {
		r.cfg.Logger.Error(olderCopy)
	}
	o := &r.doubt.older
	o.on, o.recent, o.leader, o.term = true, r.openings.recent(), 0, r.term
	r.unsaved = true
}

// catchesUp ends it, with the first entry of the term of a leader that counts on nothing that was forgotten.
func (r *Replica) catchesUp(e *pb.Entry) {
	o := &r.doubt.older
	if !o.on || e.GetTerm() != r.term || r.role != Leader && (o.leader == 0 || o.term != e.GetTerm()) {
		return
	}
	r.cfg.Logger.Info("replica caught up and rejoined the quorum")
	r.doubt.older = older{}
	r.openings = r.openings.clone()
	r.openings.since, r.openings.voted, r.unsaved = 0, r.term, true
}

// remembers reports whether a message comes from a leader that may count on what was forgotten.
func (o *older) remembers(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgSnap:
	case pb.MsgHeartbeat, pb.MsgTimeoutNow:
		return o.leader != m.GetFrom() || o.term != m.GetTerm()
	default:
		return false
	}
	s, stamped := stampOf(m)
	if m.GetTerm() <= o.floor || stamped && s.counts != 0 && !slices.Contains(o.recent, s.counts) ||
		!stamped && m.GetTerm() <= o.term && o.leader != m.GetFrom() {
		return true
	}
	o.leader, o.term = m.GetFrom(), m.GetTerm()
	return false
}
