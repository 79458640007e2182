package replica

import (
	"errors"
	"fmt"
	"log/slog"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Config is what a replica is opened with.
type Config struct {
	// ID is this replica's number in the group, never 0.
	ID uint64
	// Disk holds the log and the hard state; see OpenDisk.
	Disk *Disk
	// ElectionTicks and HeartbeatTicks are counted in calls of Tick.
	ElectionTicks, HeartbeatTicks int
	// EntryBytes bounds what one message to a peer carries; UncommittedBytes what a leader may have proposed and not committed.
	EntryBytes, UncommittedBytes uint64
	// CacheBytes bounds the newest entries kept in memory for peers, for applying and for readers at the tail.
	CacheBytes int
	// Behind is how many segments before the active one peers get as entries; who is further behind is offered a snapshot. 0: 4.
	Behind int
	// Snapshot gives what such a peer is offered, without reading the disk; nil, or an error: the peer waits, and it is asked again.
	Snapshot func() (Snapshot, error)
	// Name is how people know a replica; nil: by its number.
	Name func(uint64) string
	// Damaged, which may be nil, hears of damage that reading for a peer has met.
	Damaged func(error)
	Logger  *slog.Logger
}

// Role is what a replica is in its group.
type Role uint8

// The roles.
const (
	Follower Role = iota
	Candidate
	Leader
)

func (r Role) String() string {
	return [...]string{"follower", "candidate", "leader"}[r]
}

// Entry is a committed entry: what a state machine folds. Data must not be changed.
type Entry = seglog.Entry

// Machine is the fold over the committed entries.
type Machine interface {
	// Apply folds the next committed entry; empty entries and configuration changes come too, with their type.
	Apply(e Entry)
	// RoleChanged tells that this replica's term, role or leader is another.
	RoleChanged(term uint64, role Role, leader uint64)
	// Confirmed answers Confirm(n): index was committed, and who said so was still the leader, at a moment after the call.
	Confirmed(n, index uint64)
}

// Output is what must happen outside after a step.
type Output struct {
	// Write is nil or the next thing to store. Writes are stored in order, and each is handed back by Wrote, in order.
	Write *Write
	// Messages may be sent at once.
	Messages []*pb.Message
	// Offers are snapshots that leaders offer, because this replica is too far behind for entries; see the package document.
	Offers []Snapshot
	// Damage ends the replica: what it needs of its own log cannot be read, or Raft finds its state impossible. Nothing that it has brought
	// since may be stored or sent.
	Damage error
}

// Replica is one member of a Raft group over a segment log. It is stepped by one goroutine and has none of its own.
type Replica struct {
	cfg   Config
	node  *raft.RawNode
	store *storage
	m     Machine
	doubt doubt
	// outbox holds what is sent beside Raft's own messages.
	outbox []*pb.Message
	// questions are those about the log that wait for an answer; see tellLogs.
	questions []question
	// held are entries for others that are not durable here yet; see sole.
	held     []*pb.Message
	sole     bool
	confirms confirms
	// See evidence.go, compare.go, agree.go and older.go. What is unsaved of openings goes with the next write, and with it answers that rest on it.
	recent     []*pb.Entry
	marked     marked
	matched    matched
	counted    map[uint64]uint64 // by replica, the opening whose acknowledgements this leader counts since its term began
	agreements map[uint64]*agreement
	openings   openings
	unsaved    bool
	saving     int
	answers    []*pb.Message
	strangers  map[uint64]*pb.Message
	greetings  greetings
	forgotten  int

	offers  []Snapshot     // that came in
	offered map[uint64]int // to whom, and how many ticks ago

	term    uint64
	role    Role
	leader  uint64
	last    uint64 // the newest index given to an entry, stable or not
	taken   uint64 // the term of the newest entry that Raft has given to the log
	commit  uint64
	before  uint64 // what was committed when the term rose, since the open
	applied uint64
	newest  uint64 // the term of the newest entry applied since the open
	follows bool   // see Follows
	changed uint64 // the newest change of the configuration that this leader proposed
	quiet   int    // ticks until damage on the way is warned of again
	// what the newest write with a hard state carried
	savedTerm, savedVote uint64
}

// Open makes a replica of what its disk holds. Entries up to Applied are for the machine to load by itself; Apply begins
// after them.
func Open(cfg Config, m Machine) (_ *Replica, err error) {
	s := newStorage(cfg)
	applied := cfg.Disk.Loadable()
	r := &Replica{cfg: cfg, store: s, m: m, confirms: newConfirms(), offered: map[uint64]int{}, counted: map[uint64]uint64{}, agreements: map[uint64]*agreement{},
		strangers: map[uint64]*pb.Message{}, greetings: greetings{answered: map[uint64]bool{}}, applied: applied, commit: cfg.Disk.commit, last: cfg.Disk.Log.Last(), taken: cfg.Disk.end().term}
	defer r.guard(&err)
	hs := cfg.Disk.State.Load()
	r.term, r.savedTerm, r.savedVote = hs.Term, hs.Term, hs.Vote
	r.doubt, r.sole = newDoubt(cfg.ID, hs), hs.Conf.sole(cfg.ID)
	if err := r.begin(); err != nil {
		return nil, err
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID:                        cfg.ID,
		ElectionTick:              cfg.ElectionTicks,
		HeartbeatTick:             cfg.HeartbeatTicks,
		Storage:                   s,
		Applied:                   applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             cfg.EntryBytes,
		MaxCommittedSizePerReady:  8 * cfg.EntryBytes,
		MaxUncommittedEntriesSize: cfg.UncommittedBytes,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          64 * cfg.EntryBytes,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    raftLogger{cfg.Logger},
	})
	if err != nil {
		return nil, fmt.Errorf("replica: open group: %w", err)
	}
	r.node = node
	if d := r.Doubt(); d.Older {
		cfg.Logger.Error(olderCopy, "waits_for", d.Unheard)
	} else if d.UpTo > 0 && hs.Conf.Several() {
		cfg.Logger.Warn("end of the log was lost, possibly including acknowledged entries; this replica cannot lead, and votes only after reaching the other voters or catching up", "up_to_index", d.UpTo, "waits_for", d.Unheard)
	}
	if len(hs.Conf.Voters) == 1 && hs.Conf.Voters[0] == cfg.ID {
		// Alone there is nobody to wait for.
		if err := node.Campaign(); err != nil {
			return nil, fmt.Errorf("replica: campaign: %w", err)
		}
	}
	return r, nil
}

// Tick tells that one tick of time has passed.
func (r *Replica) Tick() {
	defer r.guard(nil)
	if r.ended() {
		return
	}
	r.offerAgain()
	r.node.Tick()
	r.leaveJoint()
	r.askLogs()
	r.greet()
	r.doubt.asked = max(0, r.doubt.asked-1)
	r.quiet = max(0, r.quiet-1)
}

// Step takes a message of a peer. One that this replica must not hear is dropped (see the doubt rule), and so is one with damaged entries.
func (r *Replica) Step(m *pb.Message) {
	defer r.guard(nil)
	if r.ended() || r.exchanges(m) {
		return
	}
	if err := r.verify(m); err != nil {
		r.damagedOnTheWay(m, err)
		return
	}
	if !r.compare(m) || !r.recognises(m) {
		return
	}
	heard := r.doubt.mayHear(m, r.end())
	if heard && r.lacksWhatCounts(m) {
		r.becomeOlder()
		r.doubt.older.floor, heard = m.GetTerm(), false
	}
	if !heard {
		if other := r.doubt.handOver(m); other != nil {
			r.outbox = append(r.outbox, other)
		}
		return
	}
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgVote:
		if !r.mayElect(m) {
			return
		}
	case pb.MsgHeartbeat:
		if !r.mayLead(m) {
			return
		}
	case pb.MsgSnap:
		if r.agrees(m) {
			r.offer(m)
		}
		return
	case pb.MsgReadIndex:
		if r.newest != r.term {
			// Raft makes a question wait until the leader knows what was committed before its term; but not when it is the only voter.
			return
		}
	case pb.MsgAppResp:
		if !r.counts(m) {
			return
		}
	}
	// What remains are stale or foreign messages, which Raft rejects by design.
	_ = r.node.Step(m)
}

// exchanges takes what replicas say to each other beside Raft.
func (r *Replica) exchanges(m *pb.Message) (taken bool) {
	return m.GetType() == pb.MsgPreVote && (r.exchangesLogs(m) || r.exchangesEntries(m) || r.exchangesOpenings(m) || r.exchangesGreetings(m))
}

// verify holds the entries that a leader sends against their checksums: what is acknowledged here must be what was proposed.
func (r *Replica) verify(m *pb.Message) error {
	if m.GetType() != pb.MsgApp {
		return nil
	}
	for _, e := range m.Entries {
		if e.GetType() != pb.EntryNormal {
			continue
		}
		if err := seglog.VerifyRecords(e.GetData(), r.cfg.Disk.Log.Shard(), e.GetIndex()); err != nil {
			return err
		}
	}
	return nil
}

// quietTicks is how long damage on the way is not warned of again: half a minute.
const quietTicks = 600

// damagedOnTheWay tells people of entries that were dropped. To Raft they are lost: it sends them again.
func (r *Replica) damagedOnTheWay(m *pb.Message, err error) {
	if r.quiet == 0 {
		r.quiet = quietTicks
		r.cfg.Logger.Warn("received corrupt entries from a peer; requesting them again. Check the network and both nodes' memory", "from", m.GetFrom(), "error", err)
	}
}

// errNotLeader tells that a proposal was refused and left nothing behind.
var errNotLeader = errs.New(errs.NoLeader, "this replica is not the leader; nothing was written, retry")

// Propose appends an entry at index Next() in the current term. An error means that nothing was proposed.
func (r *Replica) Propose(data []byte) (index, term uint64, err error) {
	defer r.guard(&err)
	if r.ended() {
		return 0, 0, r.store.failed
	}
	if r.role != Leader {
		return 0, 0, errNotLeader
	}
	if err := r.node.Propose(data); err != nil {
		if errors.Is(err, raft.ErrProposalDropped) {
			if r.node.BasicStatus().LeadTransferee != raft.None {
				return 0, 0, errs.New(errs.NoLeader, "leadership transfer is in progress; nothing was written, retry")
			}
			return 0, 0, errs.New(errs.Busy, "too many uncommitted proposals; retry later")
		}
		return 0, 0, fmt.Errorf("replica: propose: %w", err)
	}
	r.last++
	return r.last, r.term, nil
}

// end is how new this replica's log is.
func (r *Replica) end() logEnd { return logEnd{r.taken, r.last} }

// Next is the index that the next proposal gets.
func (r *Replica) Next() uint64 { return r.last + 1 }

// Ready performs everything that is due: it applies what is committed through the machine, and returns what must be written
// and sent. Call it until it reports false.
func (r *Replica) Ready() (out Output, more bool) {
	defer r.guard(&out.Damage)
	if r.ended() {
		return Output{Damage: r.store.failed}, false
	}
	if !r.node.HasReady() && len(r.outbox) == 0 && len(r.offers) == 0 && !r.unsaved {
		return Output{}, false
	}
	rd := r.node.Ready()
	out = Output{Messages: r.outbox, Offers: r.offers}
	r.outbox, r.offers = nil, nil
	was := r.commit
	r.observe(rd)
	var apply *pb.Message
	var asked []*pb.Message
	for _, m := range rd.Messages {
		r.sign(m)
		switch m.GetTo() {
		case raft.LocalAppendThread:
			out.Write = r.newWrite(m)
		case raft.LocalApplyThread:
			apply = m
		default:
			if m.GetType() == pb.MsgSnap {
				r.offered[m.GetTo()] = 0
			}
			switch {
			case r.commit > was && r.notice(m):
			case m.GetType() == pb.MsgVote:
				asked = append(asked, m)
			case r.early(m):
				r.held = append(r.held, m)
			case r.doubt.maySend(m, r.end()):
				out.Messages = append(out.Messages, m)
			}
		}
	}
	if out.Write != nil { // the step that asks for votes begins a term, so it has one
		out.Write.responses = append(out.Write.responses, asked...)
	}
	if r.unsaved {
		out.Write = r.withOpenings(out.Write)
	}
	if apply != nil {
		r.apply(apply)
	}
	for _, rs := range rd.ReadStates {
		if n, ok := r.confirms.number(rs.RequestCtx); ok {
			r.m.Confirmed(n, rs.Index)
		}
	}
	return out, true
}

// Follows tells whether more is about to be proposed; see notice.
func (r *Replica) Follows(more bool) { r.follows = more }

// notice tells whether a message of a step in which more became committed says nothing but that, while entries are under way or about to
// be: then it need not be sent, for the entries that are proposed next say so as well, and if there are none, the commit of those under way
// is told, or the next heartbeat tells it. It is half of the messages of a busy group, and each is answered. What tells a leader of lost
// entries is sent in steps that commit nothing.
//
// A change of members is always told at once, also one of an earlier leader: who is removed by it hears nothing more, no heartbeat either.
func (r *Replica) notice(m *pb.Message) bool {
	return r.role == Leader && m.GetType() == pb.MsgApp && len(m.Entries) == 0 && m.GetIndex() == r.last &&
		(r.follows || r.commit < r.last) && r.newest == r.term && !r.changing()
}

func (r *Replica) observe(rd raft.Ready) {
	if len(rd.Entries) > 0 {
		r.took(rd.Entries)
	}
	termChanged := false
	if rd.HardState != nil {
		if termChanged = r.term != rd.HardState.GetTerm(); termChanged {
			r.before = r.commit
		}
		r.term, r.commit = rd.HardState.GetTerm(), max(r.commit, rd.HardState.GetCommit())
	}
	if rd.SoftState != nil {
		r.role, r.leader = roleOf(rd.SoftState.RaftState), rd.SoftState.Lead
	}
	if termChanged {
		r.changed = 0 // what was proposed in another term may be lost; Raft itself looks after what is in the log
		clear(r.counted)
		clear(r.agreements)
	}
	if termChanged || rd.SoftState != nil {
		r.m.RoleChanged(r.term, r.role, r.leader)
	}
}

func roleOf(s raft.StateType) Role {
	switch s {
	case raft.StateLeader:
		return Leader
	case raft.StateFollower:
		return Follower
	}
	return Candidate
}

func (r *Replica) apply(m *pb.Message) {
	for _, e := range m.Entries {
		entry := entryOf(e)
		if entry.Type != seglog.TypeRecords {
			if r.applyConf(e); r.ended() {
				return
			}
		}
		r.applied, r.newest = entry.Index, entry.Term
		r.catchesUp(e)
		r.m.Apply(entry)
	}
	for _, resp := range m.Responses {
		_ = r.node.Step(resp)
	}
	r.store.release(r.applied)
}

// Wrote tells that a write is durable.
func (r *Replica) Wrote(w *Write) (out []*pb.Message) {
	defer r.guard(nil)
	if r.ended() {
		return nil
	}
	r.store.append(w.entries)
	r.stored(w.entries)
	if w.openings != nil {
		r.saving--
	}
	for _, m := range w.responses {
		if m.GetTo() == r.cfg.ID {
			_ = r.node.Step(m)
		} else if r.doubt.maySend(m, r.end()) {
			out = append(out, m)
		}
	}
	return append(append(out, r.due()...), r.tellLogs()...)
}

// Status is what a replica knows of itself.
type Status struct {
	Term, Last, Commit, Applied, Leader uint64
	Role                                Role
}

// Status tells where the replica is.
func (r *Replica) Status() Status {
	return Status{Term: r.term, Last: r.last, Commit: r.commit, Applied: r.applied, Leader: r.leader, Role: r.role}
}
