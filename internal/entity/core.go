package entity

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Core is the deterministic state machine that schedules commands, tasks and commits. It has no clock, I/O or
// goroutines: its methods receive input, and Take returns the resulting I/O. Neither it nor its components are safe for
// concurrent use.
type Core struct {
	*env

	// Each component depends only on those listed before it.
	out          *output
	faults       *faultReporter
	entities     *entityTable
	commands     *commandTable
	crashes      *crashMonitor
	folds        *foldRunner
	exec         *executor
	coordinator  *coordinator
	*handlerPool // provides Attach, Detach, Result and the other methods that concern one handler
}

// New returns a Core without handlers.
func New(cfg Config) *Core {
	if cfg.Listener == nil {
		cfg.Listener = &Listener{}
	}
	env := &env{cfg: cfg, directory: newDirectory(cfg.IDPrefix)}
	out := &output{env: env}
	faults := &faultReporter{env: env, out: out}
	breakers := &circuitBreakers{env: env, faults: faults}
	entities := &entityTable{env: env, out: out, faults: faults, kinds: map[string]*kind{}}
	commands := &commandTable{env: env, out: out, byID: map[idKey]*command{}}
	commits := &commitBuilder{env: env, out: out, faults: faults}
	crashes := &crashMonitor{env: env, faults: faults}
	folds := &foldRunner{
		env: env, out: out, faults: faults, breakers: breakers, entities: entities, crashes: crashes,
		active: map[*fold]uint64{}, leaders: map[foldKey]*fold{}, delivered: deliveredStates{},
	}
	exec := &executor{
		env: env, out: out, faults: faults, breakers: breakers, entities: entities, commands: commands,
		commits: commits, crashes: crashes, folds: folds,
	}
	pool := &handlerPool{
		env: env, out: out, faults: faults, breakers: breakers, entities: entities, commands: commands,
		crashes: crashes, folds: folds, exec: exec, configured: func(*KindConfig) {},
	}
	return &Core{
		env: env, out: out, faults: faults, entities: entities, commands: commands, crashes: crashes,
		folds: folds, exec: exec, handlerPool: pool,
		coordinator: &coordinator{env: env, out: out, entities: entities, exec: exec, active: map[*transaction]struct{}{}},
	}
}

// At sets the time that the core uses as the current time until the next call of At.
func (c *Core) At(now time.Time) { c.now = now }

// Take returns the I/O that the core has requested since the previous call, for the caller to perform.
func (c *Core) Take() Step {
	for i := 0; i < len(c.out.progress); i++ { // the coordinator may add more
		c.coordinator.proceed(c.out.progress[i])
	}
	clear(c.out.progress)
	c.out.progress = c.out.progress[:0]
	c.folds.continueBufferReads()
	c.drainIfIdle()
	if c.crashes.reportOutdated.Load() {
		c.publishReport()
	}
	return c.out.take()
}

// Execute queues a command or a query for the current state. The call is returned in Step.Done once it is answered.
func (c *Core) Execute(call *Call) { c.exec.execute(call) }

// Transact starts a transaction with the given digest. It is returned in Step.Finished once it is answered.
func (c *Core) Transact(t *Transaction, digest [32]byte) {
	c.coordinator.begin(newTransaction(t, digest))
}

// Decided processes a call from Step.Peers after the caller has set its result.
func (c *Core) Decided(call *Call) { c.coordinator.proceed(progress{call: call}) }

// Release ends a reservation of a coordinator on another node.
func (c *Core) Release(r *Release) { c.exec.release(r) }

// Fold queues a query for the state at revision at. The call is returned in Step.Done once it is answered.
func (c *Core) Fold(call *Call, at uint64) { c.folds.query(call, at) }

// Loaded processes a load from Step.Loads after the caller has set its result.
func (c *Core) Loaded(l *LoadRequest) {
	if l.fold == nil {
		c.exec.loaded(l)
	} else if released := c.folds.loaded(l); !released {
		return
	}
	c.scheduleAfterLoad(l)
}

// Committed processes a commit from Step.Commits after the log has set its outcome or error.
func (c *Core) Committed(call *event.Call) {
	if tx, ok := call.User.(*transaction); ok {
		c.coordinator.committed(tx, call)
	} else {
		c.exec.committed(call)
	}
}

// Confirmed processes a confirmation from Step.Confirms after the caller has set its result.
func (c *Core) Confirmed(q *Confirmation) { c.exec.confirmed(q) }

// Sent notifies the core that all frames taken for a have been sent to its handler, so that the next part of each
// multipart load can be read.
func (c *Core) Sent(a *Attachment) { c.out.resumeParts(a) }

// Tick performs time-based work: it retries delayed commands, enforces deadlines and timeouts, and evicts idle
// entities.
func (c *Core) Tick() {
	c.exec.requeueDelayed()
	c.redirectWaiting()
	c.exec.expireUnfit()
	c.exec.expire()
	c.exec.expireLeases()
	c.coordinator.resumeDelayed()
	c.folds.expire()
	c.checkTimeouts()
	c.crashes.reconcileCrashes()
	c.reconcileSecondaries()
	c.entities.evictIdle()
	for _, k := range c.entities.sortedKinds() {
		k.folds = slices.DeleteFunc(k.folds, func(f *fold) bool { return f.finished })
		c.exec.resumeDeferred(k)
		c.exec.nextTrial(k)
		if k.faultLog.n > 0 && c.now.Sub(k.faultLog.since) >= logWindow {
			c.faults.logSuppressed(k)
		}
	}
}

// redirectWaiting fails the calls that are waiting for a handler with ReasonMoved, if their kind has no handler on this
// node but has one on another.
func (c *Core) redirectWaiting() {
	if c.cfg.ServedRemotely == nil {
		return
	}
	for _, k := range c.entities.sortedKinds() {
		if len(k.bindings) > 0 || len(k.waiting) == 0 && len(k.folds) == 0 || !c.cfg.ServedRemotely(k.name) {
			continue
		}
		err := errs.New(errs.Unavailable, "the handlers for entity kind %s have moved to other nodes; the command was not executed; retry", k.name).With("reason", ReasonMoved)
		waiting := k.waiting
		k.waiting = nil
		for _, e := range waiting {
			e.awaitsHandler = false
			for cmd := e.queue.first; cmd != nil; cmd = cmd.next {
				s := c.crashes.statsOf(cmd)
				cmd.call.Crashes = s.forwarded()
			}
			c.exec.failQueued(e, err)
		}
		for _, f := range k.folds {
			if f.unfit == nil {
				c.folds.end(f, nil, err)
			}
		}
	}
}

// Halt fails all unfinished calls. Commands that may have been committed get an unknown outcome, and the others get
// cause.
func (c *Core) Halt(cause error) {
	c.coordinator.halt()
	c.commands.halt(cause)
	c.folds.halt(cause)
}
