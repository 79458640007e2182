package shard

import (
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Config configures a shard's Core.
type Config struct {
	// Number identifies the shard within its cluster, starting at 1. Cluster is the cluster ID.
	Number  uint32
	Cluster string
	// Replica is this replica's ID in the shard's Raft group.
	Replica uint64
	Limits  limits.Limits
	// NewHistory returns a random history ID for a new shard. Positions carry it, so that a position from another log
	// is rejected.
	NewHistory func() uint64
	// Lineage records where forced recoveries and restores have forked the log. It may be nil if none has.
	Lineage *Lineage
	// Salt returns the random salt of each segment file. If nil, the system's random source is used.
	Salt func() uint64
	// CatchUpSegments is the number of segments before the active one that are still replicated as entries instead of
	// files. It defaults to 4.
	CatchUpSegments int
	// Salvage lets a replica in a group of several voters open even if its last segment has corruption that a power
	// failure cannot explain. The segment is truncated there, and the replica restricts its voting until it has caught
	// up past the entries that it may have lost.
	Salvage bool
	// TopicUsed reports whether the cluster's metadata marks a topic as having events. MarkTopicsUsed sets that mark,
	// before a topic's first event is written to this shard; it may be slow, and if it fails, nothing is written. If
	// they are nil, topics are not checked.
	TopicUsed      func(topic []byte) bool
	MarkTopicsUsed func(topics []string) error
	// CheckSchemas validates a commit against the registered schemas. It uses a schema version at least as new as its
	// second argument, and waits for that version if necessary. If nil, commits are not checked.
	CheckSchemas func(c *event.Commit, minSchemas uint64) (event.SchemaCheck, error)
	// TypeAliases, if set, adds the aliases of event types in a topic, or in all topics if topic is empty.
	TypeAliases func(topic []byte, types [][]byte) [][]byte
	// Shared reports whether other shards on this node are busy too. It may be nil.
	Shared func() bool
	// NodeName returns the name of a replica's node for log messages. If nil, the replica ID is used.
	NodeName func(replica uint64) string
	Logger   *slog.Logger
	Listener *Listener
}

// Core is the deterministic state machine of a shard, without timers, disk I/O or networking. It validates and numbers
// commits, proposes and applies entries, and completes calls. A single goroutine drives it.
type Core struct {
	cfg  Config
	rep  *replica.Replica
	disk *replica.Disk
	log  *seglog.Log
	now  time.Time // the argument of the latest Advance

	appliedState
	confirms confirmations

	// State that this leader has validated but not yet applied.
	serving     bool
	termApplied bool // set once an entry of this leader's own term is applied
	proposed    pendingState
	inFlight    []*proposal
	writing     int // writes with entries that are not durable yet
	linger      lingerState
	congestion  congestion
	recentFrom  atomic.Uint64 // proposed.recentFrom as of the last Advance, for the resolver

	queue     []*task    // appends waiting for validation, in arrival order
	held      *task      // the head of the queue, while it waits for the resolver
	removals  []*removal // requests to delete events that are not proposed yet
	rejection error      // why appends are rejected (for example, a full disk), or nil

	out Step // the actions collected for the next return from Advance
}

// Step lists the actions that the caller must perform after Advance.
type Step struct {
	// Writes must be made durable in order, and each then reported to Wrote.
	Writes []*replica.Write
	// Messages must be sent to the other replicas.
	Messages []*pb.Message
	// Resolve lists the tasks whose lookups must be repeated. Pass each to the resolver, and then to Resolved.
	Resolve []*task
	// Done lists the calls and barriers that have completed.
	Done []completion
	// Offer, if not nil, is a leader's snapshot offer. This replica is too far behind for log replication.
	Offer *Manifest
	// AdvanceAfter, if not 0, is the delay after which Advance must be called even without new input.
	AdvanceAfter time.Duration
	// Fatal reports a violated invariant. The shard must stop.
	Fatal error
}

// completion is an append, a read barrier or a removal whose result is ready. finish delivers it to the caller.
type completion interface{ finish() }

// proposal is an entry that was proposed and is neither committed nor lost yet.
type proposal struct {
	index, term uint64
	proposedAt  time.Time
	tasks       []*task       // the appends in the entry
	undo        []pendingUndo // restores the pending stream heads if Raft rejects the entry
	ids         []uint64      // hashes of the entry's event and command IDs
	removal     *removal      // set if the entry is a removal record
}

// newCore returns a core for a loaded directory. It has no Raft replica yet; see openCore.
func newCore(cfg Config, l *loadedShard) *Core {
	c := &Core{cfg: cfg, disk: l.disk, log: l.disk.Log, appliedState: appliedState{
		shard: cfg.Number, ix: l.index, tail: newTailCache(tailBytes), removed: l.removed,
		settings: l.settings, lastOffset: l.lastOffset, lastTime: l.lastTime, segment: l.segment,
	}}
	c.confirms.out = &c.out
	c.proposed.reset(c.lastOffset, c.lastTime)
	c.recentFrom.Store(c.proposed.recentFrom())
	return c
}

// Submit queues tasks whose lookups have been prefetched.
func (c *Core) Submit(ts []*task) { c.queue = append(c.queue, ts...) }

// Receive processes a Raft message from a peer.
func (c *Core) Receive(m *pb.Message) { c.rep.Step(m) }

// Tick advances time by one tick.
func (c *Core) Tick() {
	c.rep.Tick()
	c.confirms.retryConfirm()
	c.expire()
	c.proposed.dropIdleRecent(c.now)
	c.beginSegment()
	if c.termApplied { // Raft may have dropped the settings entry during a leadership transfer.
		c.startServing()
	}
}

// idle reports whether no work or timeout is pending. A replica that may have lost acknowledged entries (see
// replica.VotingRestriction) is never idle, because it counts ticks between its queries to the other replicas.
func (c *Core) idle() bool {
	return len(c.removals)+len(c.queue)+len(c.inFlight)+c.confirms.waiting()+c.writing == 0 && c.rep.VotingRestriction().UpTo == 0
}

// isLeader reports whether this replica is the Raft leader. It may not be serving appends yet.
func (c *Core) isLeader() bool { return c.rep.Status().Role == replica.Leader }

// Wrote reports that a write is durable.
func (c *Core) Wrote(w *replica.Write) {
	if !w.Empty() {
		c.writing--
	}
	c.out.Messages = append(c.out.Messages, c.rep.Wrote(w)...)
}

// Resolved reports that the lookups of a task from Step.Resolve have been repeated, so that validation can continue.
func (c *Core) Resolved(t *task) {
	if c.held == t {
		c.held = nil
	}
}

// Advance performs all work that is due at the given time and returns the actions for the caller.
func (c *Core) Advance(now time.Time) Step {
	c.warnOnClockJump(now)
	c.now = now
	c.rep.SetMoreProposals(len(c.queue) > 0 && c.held == nil)
	c.ready()
	c.unpark()
	c.validateQueue()
	c.proposeNextRemoval()
	c.ready()
	if c.serving && c.confirms.confirmNeeded() {
		c.confirms.startRound()
		c.ready()
	}
	c.confirms.releaseReplies()
	c.confirms.releaseFollowerBarriers()
	c.recentFrom.Store(c.proposed.recentFrom())
	out := c.out
	c.out = Step{}
	return out
}

// clockJumpThreshold is how far the clock may move between two steps before a warning is logged. The core is stepped
// about ten times a second. Recorded times never decrease, whatever the clock does.
const clockJumpThreshold = time.Minute

// warnOnClockJump logs a warning if the wall clock has moved by more than clockJumpThreshold since the last step.
func (c *Core) warnOnClockJump(now time.Time) {
	// Round(0) strips the monotonic reading, which never jumps.
	if d := now.Round(0).Sub(c.now.Round(0)); !c.now.IsZero() && (d > clockJumpThreshold || d < -clockJumpThreshold) {
		c.cfg.Logger.Warn("clock jumped or the process was suspended; recorded times remain monotonic", "by", d)
	}
}

// ready drains Raft's output. Committed entries are applied through Apply, and the writes, messages and snapshot offers
// are added to the current Step.
func (c *Core) ready() {
	for {
		o, more := c.rep.Ready()
		if o.Fatal != nil {
			c.out.Fatal = o.Fatal
		}
		if !more {
			return
		}
		for _, s := range o.Offers {
			c.handleOffer(s)
		}
		c.out.Messages = append(c.out.Messages, o.Messages...)
		if o.Write != nil {
			c.out.Writes = append(c.out.Writes, o.Write)
			if !o.Write.Empty() {
				c.writing++
			}
		}
	}
}

// RoleChanged is called by the Raft replica when its term, role or leader changes. It discards all validation results,
// because they may depend on entries that will never commit.
func (c *Core) RoleChanged(term uint64, role replica.Role, leader uint64) {
	// A held task stays held until the resolver returns it.
	c.serving, c.termApplied = false, false
	c.proposed.reset(c.lastOffset, c.lastTime)
	c.confirms.leaderChanged(term)
	c.cfg.Logger.Info("role changed", "term", term, "role", role.String(), "leader", c.cfg.nodeOf(leader))
}

// nodeOf returns the name of a replica's node for log messages, or "none" for replica 0.
func (c *Config) nodeOf(replica uint64) string {
	if replica == 0 {
		return "none"
	}
	if c.NodeName != nil {
		return c.NodeName(replica)
	}
	return strconv.FormatUint(replica, 10)
}

// mayLead reports whether this replica is the leader or no leader is known. Queued requests then wait instead of
// failing.
func (c *Core) mayLead() bool {
	s := c.rep.Status()
	return s.Role == replica.Leader || s.Leader == 0
}

// notLeader returns the error for a request that must go to another replica, which is the leader.
func (c *Core) notLeader() error {
	return errs.New(errs.NoLeader, "replica %d is not the leader of shard %d; the leader is replica %d", c.cfg.Replica, c.cfg.Number, c.rep.Status().Leader)
}

// expire fails the calls whose deadline has passed. Each error states whether the call may have been written.
func (c *Core) expire() {
	late := func(d time.Time) bool { return !d.IsZero() && c.now.After(d) }
	c.queue = slices.DeleteFunc(c.queue, func(t *task) bool {
		if t == c.held || c.checkDeadline(t) == nil {
			return false
		}
		c.fail(t, c.checkDeadline(t))
		return true
	})
	for _, f := range c.inFlight {
		f.tasks = slices.DeleteFunc(f.tasks, func(t *task) bool {
			if !late(t.call.Deadline) {
				return false
			}
			c.fail(t, errs.New(errs.UnknownOutcome, "deadline exceeded while replicating the append; it may have been committed, so retry with the same IDs"))
			return true
		})
	}
	c.confirms.expire(late)
}

// fail completes a task with an error in the current Step.
func (c *Core) fail(t *task, err error) {
	t.call.Err = err
	c.out.Done = append(c.out.Done, t)
}

// position returns the client-visible position of an offset in this shard's current history.
func (c *Core) position(offset uint64) position.Position {
	return position.Position{Shard: c.cfg.Number, History: c.cfg.Lineage.history(c.settings.History), Offset: offset}
}
