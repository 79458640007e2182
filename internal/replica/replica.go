package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Config configures a replica.
type Config struct {
	// ID identifies this replica in the group. It must not be 0.
	ID uint64
	// Disk holds the log and the hard state; see OpenDisk.
	Disk *Disk
	// ElectionTicks and HeartbeatTicks are counted in calls of Tick.
	ElectionTicks, HeartbeatTicks int
	// EntryBytes limits the entries in one message to a peer. UncommittedBytes limits a leader's uncommitted proposals.
	EntryBytes, UncommittedBytes uint64
	// CacheBytes limits the newest entries that are cached for peers, for applying and for readers at the tail.
	CacheBytes int
	// CatchUpSegments is the number of segments before the active one that peers can receive as entries. A peer that is
	// further behind is offered a snapshot. The default is 4.
	CatchUpSegments int
	// Snapshot returns the snapshot to offer, without reading the disk. If it is nil or fails, the peer waits and the
	// call is retried.
	Snapshot func() (Snapshot, error)
	// Name returns a replica's display name. If it is nil, the ID is used.
	Name func(uint64) string
	// OnCorruption, if not nil, is called when a read for a peer finds corruption.
	OnCorruption func(error)
	Logger       *slog.Logger
}

// name returns a replica's display name.
func (c *Config) name(id uint64) string {
	if c.Name != nil {
		return c.Name(id)
	}
	return strconv.FormatUint(id, 10)
}

// Role is a replica's Raft role.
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

// Entry is a committed entry, the input of a state machine. Data must not be modified.
type Entry = seglog.Entry

// Machine is the replicated state machine.
type Machine interface {
	// Apply applies the next committed entry. It also receives empty entries and configuration changes, with their
	// type.
	Apply(e Entry)
	// RoleChanged is called when this replica's term, role or leader changes.
	RoleChanged(term uint64, role Role, leader uint64)
	// Confirmed completes Confirm(n). At some time after that call, the leader was still the leader and its commit
	// index was index.
	Confirmed(n, index uint64)
}

// Output is the work that the caller must perform after a step.
type Output struct {
	// Write, if not nil, is the next write. The caller stores writes in order and passes each to Wrote in order.
	Write *Write
	// Messages can be sent immediately.
	Messages []*pb.Message
	// Offers are snapshots that leaders offer because this replica is too far behind; see the package comment.
	Offers []Snapshot
	// Fatal is set when the replica has stopped because it cannot read entries that it needs or Raft's state is
	// inconsistent. No output produced since then may be stored or sent.
	Fatal error
}

// Replica is one member of a Raft group. It is not safe for concurrent use and starts no goroutines.
type Replica struct {
	cfg   Config
	node  *raft.RawNode
	store *storage
	m     Machine
	raftState

	// The components hold pointers to the fields of the Replica that they need; see newReplica.
	log         logView
	control     controlQueue
	reporter    logReporter
	comparer    logComparer
	restriction restriction
	readIndex   readIndexRequests

	// held are outgoing messages whose entries are not yet durable here; see mustHold.
	held      []*pb.Message
	soleVoter bool // this replica is the only voter

	// These fields detect stale copies; see stale.go. An unsaved run history is stored with the next write, which also
	// releases the answers that depend on it.
	runs          runHistory
	unsaved       bool
	saving        int // number of writes in flight that contain the run history
	runResponses  []*pb.Message
	unrecognized  map[uint64]*pb.Message // per peer, a message that waits until its run is verified
	announcements announcements
	forgotten     int // number of own runs that peers knew and the directory did not

	offers  []Snapshot     // received snapshot offers
	offered map[uint64]int // per replica, ticks since it was offered a snapshot

	moreProposals    bool   // see SetMoreProposals
	pendingConfIndex uint64 // the index of this leader's last proposed configuration change
	warnTicks        int    // ticks until the next warning about corruption in transit
	// The term and vote in the last write that had a hard state.
	savedTerm, savedVote uint64
}

// raftState is the replica's Raft state as of the last Ready. Only Replica modifies it; its components read it.
type raftState struct {
	term               uint64
	role               Role
	leader             uint64
	commit             uint64
	commitAtTermChange uint64 // the commit index at the last term change since the open
	applied            uint64
	appliedTerm        uint64 // the term of the last entry applied since the open
}

// newReplica returns a replica without a Raft node, with its components connected.
func newReplica(cfg Config, m Machine) *Replica {
	r := &Replica{
		cfg: cfg, store: newStorage(cfg), m: m, readIndex: newReadIndexRequests(), offered: map[uint64]int{},
		raftState:    raftState{applied: cfg.Disk.LoadableIndex(), commit: cfg.Disk.commit},
		unrecognized: map[uint64]*pb.Message{}, announcements: announcements{acked: map[uint64]bool{}},
	}
	r.log = logView{store: r.store, last: cfg.Disk.Log.Last(), lastTerm: cfg.Disk.end().term}
	r.control = controlQueue{id: cfg.ID, state: &r.raftState}
	r.reporter = logReporter{
		id: cfg.ID, nonce: r.readIndex.nonce[:], state: &r.raftState, store: r.store, log: &r.log,
		control: &r.control, restriction: &r.restriction,
	}
	r.comparer = logComparer{
		cfg: &r.cfg, state: &r.raftState, store: r.store, log: &r.log, control: &r.control,
		runs: &r.runs, readIndex: &r.readIndex,
		counted: map[uint64]uint64{}, agreements: map[uint64]*agreement{},
	}
	return r
}

// Open creates a replica from the contents of its disk. The state machine must load the entries up to
// Disk.LoadableIndex itself; Apply starts after them.
func Open(cfg Config, m Machine) (_ *Replica, err error) {
	r := newReplica(cfg, m)
	defer r.guard(&err)
	hs := cfg.Disk.State.Load()
	r.term, r.savedTerm, r.savedVote = hs.Term, hs.Term, hs.Vote
	r.restriction, r.soleVoter = newRestriction(cfg.ID, hs), hs.Conf.isSoleVoter(cfg.ID)
	if err := r.recordRun(); err != nil {
		return nil, err
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID:                        cfg.ID,
		ElectionTick:              cfg.ElectionTicks,
		HeartbeatTick:             cfg.HeartbeatTicks,
		Storage:                   r.store,
		Applied:                   r.applied,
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
	if d := r.VotingRestriction(); d.StaleCopy {
		cfg.Logger.Error(staleCopyMessage, "waits_for", d.Unreported)
	} else if d.UpTo > 0 && hs.Conf.HasMultipleVoters() {
		cfg.Logger.Warn("end of the log was lost, possibly including acknowledged entries; this replica cannot lead, and votes only after reaching the other voters or catching up", "up_to_index", d.UpTo, "waits_for", d.Unreported)
	}
	if len(hs.Conf.Voters) == 1 && hs.Conf.Voters[0] == cfg.ID {
		// A sole voter does not need to wait for an election timeout.
		if err := node.Campaign(); err != nil {
			return nil, fmt.Errorf("replica: campaign: %w", err)
		}
	}
	return r, nil
}

// Tick advances the replica's logical clock by one tick.
func (r *Replica) Tick() {
	defer r.guard(nil)
	if r.stopped() {
		return
	}
	r.expireOffers()
	r.node.Tick()
	r.leaveJoint()
	r.reporter.queryLogs()
	r.announceRun()
	r.restriction.transferTicks = max(0, r.restriction.transferTicks-1)
	r.warnTicks = max(0, r.warnTicks-1)
}

// Step processes a message from a peer. It drops messages that the voting restriction forbids and messages with corrupt
// entries.
func (r *Replica) Step(m *pb.Message) {
	defer r.guard(nil)
	if r.stopped() || r.handleControl(m) {
		return
	}
	if err := r.verify(m); err != nil {
		r.warnCorruptMessage(m, err)
		return
	}
	if !r.comparer.compare(m) || !r.recognizes(m) {
		return
	}
	accepted := r.restriction.mayAccept(m, r.log.end())
	if accepted && r.lacksCountedEntries(m) {
		r.becomeStale()
		r.restriction.stale.floor, accepted = m.GetTerm(), false
	}
	if !accepted {
		if other := r.restriction.requestTransfer(m); other != nil {
			r.control.outbox = append(r.control.outbox, other)
		}
		return
	}
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgVote:
		if !r.comparer.mayElect(m) {
			return
		}
	case pb.MsgHeartbeat:
		if !r.comparer.mayAcceptLeader(m) {
			return
		}
	case pb.MsgSnap:
		if r.comparer.agrees(m) {
			r.offer(m)
		}
		return
	case pb.MsgReadIndex:
		r.handleReadRequest(m)
		return
	case pb.MsgAppResp:
		if !r.comparer.acceptAck(m) {
			return
		}
	}
	// The remaining errors are for stale or foreign messages, which Raft rejects by design.
	_ = r.node.Step(m)
}

// handleControl handles side-channel messages, and reports whether m was one.
func (r *Replica) handleControl(m *pb.Message) (taken bool) {
	return m.GetType() == pb.MsgPreVote && (r.reporter.handleLogQuery(m) || r.handleEntryQuery(m) || r.handleRunQuery(m) || r.handleAnnouncement(m))
}

// verify checks the checksums of a leader's entries, so that this replica acknowledges exactly the proposed data.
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

// corruptionWarnTicks is the minimum interval between warnings about corruption in transit: 30 seconds.
const corruptionWarnTicks = 600

// warnCorruptMessage logs that entries were dropped. Raft treats them as lost and resends them.
func (r *Replica) warnCorruptMessage(m *pb.Message, err error) {
	if r.warnTicks == 0 {
		r.warnTicks = corruptionWarnTicks
		r.cfg.Logger.Warn("received corrupt entries from a peer; requesting them again. Check the network and both nodes' memory", "from", m.GetFrom(), "error", err)
	}
}

// errNotLeader means that a proposal was rejected and had no effect.
var errNotLeader = errs.New(errs.NoLeader, "this replica is not the leader; nothing was written, retry")

// Propose appends an entry at index Next() in the current term. An error means that nothing was proposed.
func (r *Replica) Propose(data []byte) (index, term uint64, err error) {
	defer r.guard(&err)
	if r.stopped() {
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
			return 0, 0, errs.New(errs.Busy, "too many writes are waiting to be replicated; retry later")
		}
		return 0, 0, fmt.Errorf("replica: propose: %w", err)
	}
	r.log.last++
	return r.log.last, r.term, nil
}

// Next returns the index of the next proposal.
func (r *Replica) Next() uint64 { return r.log.last + 1 }

// Ready applies committed entries to the state machine and returns the data to store and send. Call it until it returns
// false.
func (r *Replica) Ready() (out Output, more bool) {
	defer r.guard(&out.Fatal)
	if r.stopped() {
		return Output{Fatal: r.store.failed}, false
	}
	if !r.node.HasReady() && len(r.control.outbox) == 0 && len(r.offers) == 0 && !r.unsaved {
		return Output{}, false
	}
	rd := r.node.Ready()
	out = Output{Messages: r.control.outbox, Offers: r.offers}
	r.control.outbox, r.offers = nil, nil
	was := r.commit
	r.observe(rd)
	var apply *pb.Message
	var asked []*pb.Message
	for _, m := range rd.Messages {
		r.comparer.prepareOutgoing(m)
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
			case r.commit > was && r.isRedundantCommit(m):
			case m.GetType() == pb.MsgVote:
				asked = append(asked, m)
			case r.mustHold(m):
				r.held = append(r.held, m)
			case r.restriction.maySend(m, r.log.end()):
				out.Messages = append(out.Messages, m)
			}
		}
	}
	if out.Write != nil { // a step that requests votes starts a term, so it has a write
		out.Write.responses = append(out.Write.responses, asked...)
	}
	if r.unsaved {
		out.Write = r.withRuns(out.Write)
	}
	if apply != nil {
		r.apply(apply)
	}
	for _, rs := range rd.ReadStates {
		if n, ok := r.readIndex.number(rs.RequestCtx); ok {
			r.m.Confirmed(n, rs.Index)
		}
	}
	return out, true
}

// SetMoreProposals declares whether more proposals are imminent; see isRedundantCommit.
func (r *Replica) SetMoreProposals(more bool) { r.moreProposals = more }

// isRedundantCommit reports whether m only announces a new commit index while more entries are in flight or imminent.
// Such a message can be dropped, because the next entries, the commit of the in-flight ones or the next heartbeat carry
// the index too. These messages are half of a busy group's traffic, and each gets a response. Probes for lost entries
// are unaffected, since they are sent in steps that commit nothing.
//
// The commit of a membership change, even one from an earlier leader, is always sent immediately, because a removed
// replica gets no further messages, not even heartbeats.
func (r *Replica) isRedundantCommit(m *pb.Message) bool {
	return r.role == Leader && m.GetType() == pb.MsgApp && len(m.Entries) == 0 && m.GetIndex() == r.log.last &&
		(r.moreProposals || r.commit < r.log.last) && r.appliedTerm == r.term && !r.confChangePending()
}

// observe updates the replica's copy of Raft's state from rd, and notifies the state machine of a new term, role or
// leader.
func (r *Replica) observe(rd raft.Ready) {
	if len(rd.Entries) > 0 {
		r.log.addUnstable(rd.Entries)
	}
	termChanged := false
	if rd.HardState != nil {
		if termChanged = r.term != rd.HardState.GetTerm(); termChanged {
			r.commitAtTermChange = r.commit
		}
		r.term, r.commit = rd.HardState.GetTerm(), max(r.commit, rd.HardState.GetCommit())
	}
	if rd.SoftState != nil {
		r.role, r.leader = roleOf(rd.SoftState.RaftState), rd.SoftState.Lead
	}
	if termChanged {
		r.pendingConfIndex = 0 // a proposal from another term may be lost; Raft tracks changes that are in the log
		clear(r.comparer.counted)
		clear(r.comparer.agreements)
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

// apply applies the committed entries in Raft's apply message, and reports their completion to Raft.
func (r *Replica) apply(m *pb.Message) {
	for _, e := range m.Entries {
		entry := entryOf(e)
		if entry.Type != seglog.TypeRecords {
			if r.applyConf(e); r.stopped() {
				return
			}
		}
		r.applied, r.appliedTerm = entry.Index, entry.Term
		r.maybeCatchUp(e)
		r.m.Apply(entry)
	}
	for _, resp := range m.Responses {
		_ = r.node.Step(resp)
	}
	r.store.release(r.applied)
}

// Wrote notifies the replica that w is durable and returns the messages that can now be sent.
func (r *Replica) Wrote(w *Write) (out []*pb.Message) {
	defer r.guard(nil)
	if r.stopped() {
		return nil
	}
	r.store.append(w.entries)
	r.log.dropStable(w.entries)
	if w.runs != nil {
		r.saving--
	}
	for _, m := range w.responses {
		if m.GetTo() == r.cfg.ID {
			_ = r.node.Step(m)
		} else if r.restriction.maySend(m, r.log.end()) {
			out = append(out, m)
		}
	}
	return append(append(out, r.releaseHeld()...), r.reporter.answerLogQueries()...)
}

// Status is a replica's Raft state.
type Status struct {
	Term, Last, Commit, Applied, Leader uint64
	Role                                Role
}

// Status returns the replica's current state.
func (r *Replica) Status() Status {
	return Status{Term: r.term, Last: r.log.last, Commit: r.commit, Applied: r.applied, Leader: r.leader, Role: r.role}
}
