package entity

import (
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

// Config configures a Core.
type Config struct {
	Limits   limits.Limits
	Logger   *slog.Logger
	Listener *Listener
	// IDs is the prefix of generated command IDs. It must be unique to this core.
	IDs string
	// Elsewhere reports whether another node has a handler for a kind, so that commands need not wait for one here. It
	// is nil on a single node.
	Elsewhere func(kind string) bool
	// EveryState reports whether commits may store a snapshot for each of their events. nil means false.
	EveryState func() bool
	// Migrations returns the current schema migrations. It may be nil.
	Migrations func() Migrations
	// Kept returns the compaction policy of a kind's topic. If it is nil, topics retain all events.
	Kept func(kind string) Kept
	// Redispatch takes over a call whose entity now runs on another node. If it is nil or returns false, the caller
	// gets the error.
	Redispatch func(*Call) bool
}

// Moved is the value of the error detail "reason" when a call must be sent to another node.
const Moved = "moved"

// Losses is the error detail that holds the number of handler processes that a command has crashed.
const Losses = "losses"

// Limits and timings of the core.
const (
	// waitForHandler is how long a command waits for a handler of its kind. It is long enough for a restart.
	waitForHandler = 5 * time.Second
	// batchCommands and batchBytes limit the commands of one task. Larger batches would only add latency.
	batchCommands = 64
	batchBytes    = 256 * limits.KiB
	// partBytes is the amount of an entity's history that is read and sent at once.
	partBytes = limits.MiB
	// maxConflictRetries is how often a command is decided again because of concurrent writes to its stream.
	maxConflictRetries = 16
	// maxMissing is how many consecutive times a handler may report that it lacks an entity's session.
	maxMissing = 3
	// maxLateEvictions limits the sessions that are tracked for eviction after a timeout. Beyond it, the handler keeps
	// them.
	maxLateEvictions = 4096
	// maxLogLines is the number of fault messages that are logged per kind in each logWindow.
	maxLogLines = 10
	logWindow   = 10 * time.Second
	// A circuit breaker opens after breakerThreshold consecutive failures, for between minBreakerBackoff and
	// maxBreakerBackoff.
	breakerThreshold  = 16
	minBreakerBackoff = time.Second
	maxBreakerBackoff = 30 * time.Second
	// entityBytes is the estimated size of an entity, excluding its key and state.
	entityBytes = 640
	// TickInterval is how often Tick must be called.
	TickInterval  = 100 * time.Millisecond
	maxRetryDelay = time.Minute // longest delay that a handler can request
)

// Step lists the I/O that the core needs its caller to perform.
type Step struct {
	// Send lists the attachments with a pending frame, which Attachment.take returns.
	Send []*Attachment
	// Commits must be submitted to the log in this order, and their outcomes passed to Committed.
	Commits []*event.Call
	// Loads must be read from the log and passed to Loaded.
	Loads []*Loading
	// Confirms must be checked against the log and passed to Confirmed.
	Confirms []*Confirm
	// Done lists the completed calls.
	Done []*Call
	// End lists the attachments that the core has detached.
	End []Ending
}

// Ending is a detached attachment and the reason for detaching it.
type Ending struct {
	Attachment *Attachment
	Err        error
}

// Loading is a request to read part of an entity's history.
type Loading struct {
	Spec event.LoadSpec
	// Barrier requests a linearizable read, because an earlier read was stale.
	Barrier bool
	// Got and Err are set by the reader.
	Got event.Loaded
	Err error

	e         *entity // nil for a fold
	f         *fold
	binding   *binding
	task      uint64 // ID of the multipart task, or 0 until the first part is sent
	session   uint64
	warm      uint64 // the session that lacks only these events, or 0
	startedAt time.Time
	events    int

	migrations Migrations // those applied to Got; nil if the handler gets events as stored
}

// Confirm is a linearizable check that an entity is still at the revision on which some non-writing responses were
// decided.
type Confirm struct {
	event.Lookup
	Err error // set by the reader

	e        *entity
	revision uint64
	commands []*command
}

// Core is the deterministic state machine that schedules commands, tasks and commits. It has no clock, I/O or
// goroutines, and is not safe for concurrent use.
type Core struct {
	cfg   Config
	now   time.Time
	kinds map[string]*kind
	atts  []*Attachment // in order of attachment
	out   Step
	dirty []*Attachment // attachments with a pending frame

	pending     pendingList // all unfinished commands, oldest first
	byID        map[idKey]*command
	delayed     []*command
	nextID      uint64 // shared by commands, tasks, sessions and attachments
	bytes       int64  // estimated size of the entities in memory
	entities    int
	folds       map[*fold]bool
	foldCache   foldCache
	crashes     crashTracker
	stamper     event.Stamper
	drainReason string // if set, all handlers are drained once the core is idle

	configured func(*KindConfig) // called when a kind's configuration is set
}

// idKey identifies a command by its entity and caller-supplied ID.
type idKey struct {
	e  *entity
	id string
}

// kind is the runtime state of an entity kind.
type kind struct {
	name     string
	topic    []byte
	service  string
	since    time.Time   // when the service began serving it on this node
	conf     *KindConfig // from the newest binding; nil before the first
	bindings []*binding  // one for each attachment that is not draining
	attached int         // number of attachments, including draining ones
	epoch    uint64      // incremented when bindings change
	entities map[string]*entity
	idle     idleList
	waiting  []*entity // entities waiting for a suitable handler
	folds    []*fold   // likewise for folds
	queued   int       // number of unfinished commands
	inFlight int       // number of active tasks and loads

	trial     *command  // the suspect on trial, which blocks the other suspects
	trialEnds time.Time // when the trial stops blocking them
	suspects  []*entity // entities whose next command is a suspect waiting for its trial
	crashed   int       // processes that crashed with work in flight while others remained, since the last attach
	crashedAt time.Time // time of the last such crash

	faultLog logLimiter
}

// binding connects an attachment to one of the kinds that it serves.
type binding struct {
	att   *Attachment
	kind  *kind
	conf  *KindConfig
	ready []*entity // entities waiting for credit or a concurrency slot
	folds []*fold   // likewise for folds
	breaker
	streak uint64 // identifies the current failure streak
	open   bool   // the breaker state that was last reported
	// stateMismatchReported is true once the handler has been notified that its states differ from the declared type or
	// version.
	stateMismatchReported bool
	// stateless is true if the handler keeps no sessions. The core then caches states for it.
	stateless bool
	capabilities
}

// New returns a Core without handlers.
func New(cfg Config) *Core {
	if cfg.Listener == nil {
		cfg.Listener = &Listener{}
	}
	return &Core{cfg: cfg, kinds: map[string]*kind{}, byID: map[idKey]*command{}, folds: map[*fold]bool{}, configured: func(*KindConfig) {}}
}

// At sets the current time for the following calls.
func (c *Core) At(now time.Time) { c.now = now }

// Take returns and clears the pending I/O.
func (c *Core) Take() Step {
	c.drainIfIdle()
	for _, a := range c.dirty {
		if a.dirty = false; !a.detached {
			c.out.Send = append(c.out.Send, a)
		}
	}
	c.dirty = c.dirty[:0]
	out := c.out
	c.out = Step{}
	return out
}

// markDirty records that an attachment has a pending frame.
func (c *Core) markDirty(a *Attachment) {
	if !a.dirty {
		a.dirty = true
		c.dirty = append(c.dirty, a)
	}
}

func (c *Core) id() uint64 {
	c.nextID++
	return c.nextID
}

// Execute queues a command or a state query.
func (c *Core) Execute(call *Call) {
	k := c.kind(call.Kind)
	if err := c.admit(k, call); err != nil {
		c.answer(call, err)
		c.forgetKind(k)
		return
	}
	e := k.entities[call.Key]
	if e == nil {
		e = c.newEntity(k, call.Key)
	}
	if e.count >= k.entityQueue() {
		c.answer(call, errs.New(errs.Busy, "%d commands are queued for entity %s/%s; the command was not executed; retry later", e.count, k.name, e.key).With("limit", "entity_queue"))
		return
	}
	cmd := &command{call: call, e: e}
	if call.Losses > 0 {
		c.crashes.raise(e.subject(), cmd.contents(), call.Losses, c.now)
	}
	if call.ID != "" && call.Command != "" {
		cmd.digest = event.RequestDigest(call.Command, &call.Payload)
		id := idKey{e, call.ID}
		if first := c.byID[id]; first != nil {
			c.join(first, cmd)
			return
		}
		c.byID[id] = cmd
	}
	c.markActive(e)
	k.queued++
	e.count++
	c.pending.add(cmd)
	e.queue.push(cmd)
	c.advance(e)
}

// join makes a command share the outcome of an unfinished one with the same ID.
func (c *Core) join(first, cmd *command) {
	if first.digest != cmd.digest {
		c.answer(cmd.call, errSameID(cmd.call.ID))
		return
	}
	first.duplicates = append(first.duplicates, cmd.call)
}

func errSameID(id string) error {
	return errs.New(errs.Invalid, "command ID %q was already used with different content; use a new ID for a new command, and send retries unchanged", id).With("field", "id")
}

// admit rejects a call if the kind's queue is full or no handler supports the command.
func (c *Core) admit(k *kind, call *Call) error {
	switch {
	case k.queued >= k.queue():
		return errs.New(errs.Busy, "%d commands are queued for entity kind %s; the command was not executed; retry later", k.queued, k.name).With("limit", "queue")
	case call.Command == "" || len(k.bindings) == 0 || k.supports(call.Command):
		return nil
	}
	return errNoCommand(k, call.Command)
}

func (c *Core) kind(name string) *kind {
	k := c.kinds[name]
	if k == nil {
		k = &kind{name: name, topic: []byte(name), entities: map[string]*entity{}}
		c.kinds[name] = k
	}
	return k
}

// forgetKind removes a kind that has no handlers, commands or entities.
func (c *Core) forgetKind(k *kind) {
	if k.attached == 0 && k.queued == 0 && len(k.entities) == 0 {
		c.logSuppressed(k)
		delete(c.kinds, k.name)
	}
}

func (k *kind) queue() int {
	if k.conf == nil {
		return defaultQueue
	}
	return k.conf.Queue
}

func (k *kind) entityQueue() int {
	if k.conf == nil {
		return defaultEntityQueue
	}
	return k.conf.EntityQueue
}

func (k *kind) concurrency() int {
	if k.conf == nil {
		return defaultConcurrency
	}
	return k.conf.Concurrency
}

// answer completes a call with err.
func (c *Core) answer(call *Call, err error) {
	call.Err = err
	if notify := c.cfg.Listener.Executed; notify != nil {
		notify(call.Kind, c.now.Sub(call.Received), call.Outcome.Repeated, err)
	}
	c.out.Done = append(c.out.Done, call)
}
