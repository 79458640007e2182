package entity

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Log is the interface through which the dispatcher reads and writes events.
type Log interface {
	// Submit queues commits in order, and calls done once for each; done must not block. Submit blocks only for
	// lookups, and retains the calls but not the slice. It may be called concurrently for disjoint sets of entities.
	Submit(calls []*event.Call, done func(*event.Call))
	// Load reads an entity's snapshot and events. It may access the disk or another node.
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
	// Shard returns the shard of an entity's stream.
	Shard(topic, key []byte) uint32
	// Lookup fills in each request with the newest revision of its stream and the outcomes of its command IDs. All
	// streams must be on the given shard. It is linearizable.
	Lookup(ctx context.Context, shard uint32, looks []*event.Lookup) error
	// Command returns the latest outcome and request digest for a command ID. It uses only local data, so it can miss a
	// committed command. It does not retain its arguments.
	Command(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error)
	// Prepare creates a kind's topic if it does not exist.
	Prepare(ctx context.Context, kind string) error
	// Versions calls found with the type, version and encoding of each event of a topic after a position, or from the
	// start if after is empty. It returns the position that it reached, even on error. It returns ErrMoreEvents
	// instead of taking a long time.
	Versions(ctx context.Context, topic, after string, found func(typ []byte, version uint32, event []byte)) (upTo string, err error)
}

// Handler is the dispatcher's connection to an attached process.
type Handler interface {
	// Send queues a frame and must not block. Once the frame has been sent, the implementation calls Attached.Sent.
	Send(Frame)
	// End closes the connection with the given reason.
	End(err error)
}

// Dispatcher runs a Core on one goroutine, called the loop, and performs its I/O. Its exported methods are safe for
// concurrent use.
type Dispatcher struct {
	cfg   Config
	log   Log
	clock clock.Clock

	core       *Core // used only by the loop, except for its crashTracker
	submitters submitters

	mu      sync.Mutex
	inbox   inbox // guarded by mu
	spare   inbox // an emptied inbox whose slices the loop reuses
	stopped error // guarded by mu; the error for calls after shutdown

	wake   chan struct{} // signals the loop that the inbox has input
	stop   chan struct{}
	reads  chan func() // log reads for the reader goroutines
	group  sync.WaitGroup
	once   sync.Once
	ctx    context.Context
	cancel context.CancelFunc

	auditor  auditor
	versions *versionIndex
	configs  sync.Map // kind name → current *KindConfig
	writers  sync.Map // stateVersion → the newest *KindConfig that writes it
}

// inbox collects the calls and completed I/O that other goroutines pass to the dispatcher's loop.
type inbox struct {
	calls     []*Call
	committed []*event.Call
	loaded    []*LoadRequest
	confirmed []*Confirmation
	funcs     []func(*Core)
}

// empty reports whether the inbox holds no input.
func (in *inbox) empty() bool {
	return len(in.calls)+len(in.committed)+len(in.loaded)+len(in.confirmed)+len(in.funcs) == 0
}

// numReaders is the number of pooled goroutines that read from the log.
const numReaders = 8

// Open starts a dispatcher that stores events in log. Close stops it.
func Open(cfg Config, log Log, cl clock.Clock) *Dispatcher {
	d := &Dispatcher{cfg: cfg, log: log, clock: cl, core: New(cfg), wake: make(chan struct{}, 1), stop: make(chan struct{}), reads: make(chan func(), 1024)}
	d.core.configured = func(k *KindConfig) {
		d.configs.Store(k.Name, k)
		d.writers.Store(stateVersion{k.Name, k.Version}, k)
	}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.submitters = newSubmitters(defaultSubmitters(), log, d.committed)
	for _, s := range d.submitters {
		d.group.Go(func() { s.run(d.stop) })
	}
	d.versions = newVersionIndex(&d.cfg, log)
	if cfg.Cache != nil {
		d.group.Go(func() { d.versions.run(d.ctx, d.core.directory) })
	}
	d.group.Go(d.loop)
	if cfg.SampleEvents != nil && !cfg.Refold {
		d.group.Go(d.auditLoop)
	}
	if checker := cfg.FoldChecker; checker != nil {
		checker.d = d
		d.group.Go(func() { checker.run(d.ctx) })
	}
	for range numReaders {
		d.group.Go(d.readLoop)
	}
	return d
}

// Execute queues calls and returns without waiting; each call's Done receives the result. Commands for one entity are
// decided in this order. Known duplicates are answered immediately.
func (d *Dispatcher) Execute(calls []*Call) {
	queued := make([]*Call, 0, len(calls))
	var buf [512]byte
	names := buf[:0]
	for _, call := range calls {
		if call.ID == "" || call.Command == "" || call.Part != nil || !d.completeDuplicate(call, &names) {
			queued = append(queued, call)
		}
	}
	d.post(func(in *inbox) { in.calls = append(in.calls, queued...) })
}

// completeDuplicate answers a command whose ID the local log already has, and reports whether it did. It can miss a
// duplicate, which the log then detects on commit. names is a scratch buffer that avoids allocating for the lookup.
func (d *Dispatcher) completeDuplicate(call *Call, names *[]byte) bool {
	b := append(append(append((*names)[:0], call.Kind...), call.Key...), call.ID...)
	*names = b
	key, id := len(call.Kind), len(call.Kind)+len(call.Key)
	o, digest, ok, err := d.log.Command(b[:key:key], b[key:id:id], b[id:])
	switch {
	case err != nil:
		call.Err = err
	case !ok:
		return false
	case digest != event.RequestDigest(call.Command, &call.Payload):
		call.Err = errIDReused(call.ID)
	default:
		call.Outcome = duplicateOutcome(&o)
	}
	if listener := d.cfg.Listener; listener != nil && listener.Executed != nil {
		listener.Executed(call.Kind, d.clock.Now().Sub(call.Received), call.Outcome.Repeated, call.Err)
	}
	call.Done(call)
	return true
}

// Transact starts a transaction with the given digest and returns without waiting. Its Done receives the result.
func (d *Dispatcher) Transact(t *Transaction, digest [32]byte) {
	if !d.runOnLoop(func(c *Core) { c.Transact(t, digest) }) {
		t.Err = d.stopErr()
		t.Done(t)
	}
}

// Release ends a reservation of a coordinator on another node.
func (d *Dispatcher) Release(r *Release) { d.runOnLoop(func(c *Core) { c.Release(r) }) }

// decided passes another node's result for a command of a transaction to the loop.
func (d *Dispatcher) decided(call *Call) { d.runOnLoop(func(c *Core) { c.Decided(call) }) }

// Fold queues a query for an entity's state at revision at. The call's Done receives the result.
func (d *Dispatcher) Fold(call *Call, at uint64) {
	if !d.runOnLoop(func(c *Core) { c.Fold(call, at) }) {
		call.Err = d.stopErr()
		call.Done(call)
	}
}

// post calls put to add input to the inbox, and wakes the loop. After shutdown, it fails the added calls instead.
func (d *Dispatcher) post(put func(*inbox)) {
	d.mu.Lock()
	put(&d.inbox)
	var in inbox
	err := d.stopped
	if err != nil {
		in, d.inbox = d.inbox, inbox{}
	}
	d.mu.Unlock()
	if err != nil {
		for _, call := range in.calls {
			call.Err = err
			call.Done(call)
		}
		return
	}
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// runOnLoop queues f to run on the loop's goroutine, and does not wait for it. It returns false if the dispatcher has
// stopped.
func (d *Dispatcher) runOnLoop(f func(*Core)) bool {
	d.mu.Lock()
	if d.stopped != nil {
		d.mu.Unlock()
		return false
	}
	d.inbox.funcs = append(d.inbox.funcs, f)
	d.mu.Unlock()
	select {
	case d.wake <- struct{}{}:
	default:
	}
	return true
}

// stopErr returns the error for calls after shutdown, or nil while the dispatcher is running.
func (d *Dispatcher) stopErr() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stopped
}

// loop is the goroutine that owns the core. Until Close, it passes the time and the inbox to the core, and performs the
// resulting I/O.
func (d *Dispatcher) loop() {
	tick := time.NewTicker(TickInterval)
	defer tick.Stop()
	for {
		ticked := false
		select {
		case <-d.stop:
			d.halt()
			return
		case <-d.wake:
		case <-tick.C:
			ticked = true
		}
		d.core.At(d.clock.Now())
		if ticked {
			d.core.Tick()
		}
		for in := d.take(); !in.empty(); in = d.take() {
			d.feed(&in)
			d.perform(d.core.Take())
		}
		d.perform(d.core.Take())
	}
}

// take returns the input that has accumulated in the inbox, and replaces it with an empty one.
func (d *Dispatcher) take() inbox {
	d.mu.Lock()
	defer d.mu.Unlock()
	in := d.inbox
	d.inbox = d.spare
	d.spare = inbox{}
	return in
}

// feed passes the contents of an inbox to the core, and keeps its slices for reuse.
func (d *Dispatcher) feed(in *inbox) {
	for _, call := range in.committed {
		d.core.Committed(call)
	}
	for _, f := range in.funcs {
		f(d.core)
	}
	for _, l := range in.loaded {
		d.core.Loaded(l)
	}
	for _, q := range in.confirmed {
		d.core.Confirmed(q)
	}
	for _, call := range in.calls {
		d.core.Execute(call)
	}
	clear(in.committed)
	clear(in.funcs)
	clear(in.loaded)
	clear(in.confirmed)
	clear(in.calls)
	d.spare = inbox{in.calls[:0], in.committed[:0], in.loaded[:0], in.confirmed[:0], in.funcs[:0]}
}

// perform starts the I/O that the core requested in a Step. Commits go first, because the log is on the critical path.
func (d *Dispatcher) perform(s Step) {
	if len(s.Commits) > 0 {
		d.submitters.add(s.Commits)
	}
	for _, a := range s.Send {
		if f := a.take(); !a.detached {
			a.handler.Send(f)
		}
	}
	for _, call := range s.Done {
		if call.Err == nil || !d.redispatch(call) {
			call.Done(call)
		}
	}
	for _, q := range s.Peers {
		d.cfg.SendToPeer(q, d.decided)
	}
	for _, t := range s.Finished {
		t.Done(t)
	}
	for _, e := range s.End {
		e.Attachment.handler.End(e.Err)
	}
	for _, l := range s.Loads {
		d.runRead(func() { d.load(l) })
	}
	for _, qs := range d.byShard(s.Confirms) {
		d.runRead(func() { d.confirm(qs) })
	}
}

// redispatch forwards a call that failed because its kind is now served on another node, and reports whether it did.
func (d *Dispatcher) redispatch(call *Call) bool {
	return d.cfg.Redispatch != nil && !call.Forwarded && errs.As(call.Err).Details["reason"] == ReasonMoved && d.cfg.Redispatch(call)
}

// runRead runs f, which reads from the log, on a pooled goroutine, or on a new one if the pool's queue is full.
func (d *Dispatcher) runRead(f func()) {
	select {
	case d.reads <- f:
	default:
		d.group.Go(f)
	}
}

// readLoop is a pooled goroutine that runs the log reads queued by runRead until Close.
func (d *Dispatcher) readLoop() {
	for {
		select {
		case <-d.stop:
			return
		case f := <-d.reads:
			f()
		}
	}
}

// committed passes the outcome of a commit to the loop. The log calls it for every submitted commit.
func (d *Dispatcher) committed(call *event.Call) {
	d.post(func(in *inbox) { in.committed = append(in.committed, call) })
}

// load reads the requested snapshot and events from the log, migrates the events for their handler, and passes the
// request back to the loop.
func (d *Dispatcher) load(l *LoadRequest) {
	spec := l.Spec
	spec.Barrier = l.Barrier
	l.Result, l.Err = d.read(spec, l.binding)
	if l.Err == nil {
		l.Err = d.migrate(l)
	}
	d.post(func(in *inbox) { in.loaded = append(in.loaded, l) })
}

// byShard groups confirmations by the shard of their entity, so that each group needs only one linearizable read.
func (d *Dispatcher) byShard(qs []*Confirmation) (groups [][]*Confirmation) {
	index := map[uint32]int{}
	for _, q := range qs {
		shard := d.log.Shard(q.Topic, q.Key)
		i, ok := index[shard]
		if !ok {
			i = len(groups)
			index[shard], groups = i, append(groups, nil)
		}
		groups[i] = append(groups[i], q)
	}
	return groups
}

// confirm performs confirmations, all for one shard, with a single linearizable read, and passes them back to the loop.
func (d *Dispatcher) confirm(qs []*Confirmation) {
	lookups := make([]*event.Lookup, len(qs))
	for i, q := range qs {
		lookups[i] = &q.Lookup
	}
	err := d.log.Lookup(d.ctx, d.log.Shard(qs[0].Topic, qs[0].Key), lookups)
	for _, q := range qs {
		q.Err = err
	}
	d.post(func(in *inbox) { in.confirmed = append(in.confirmed, qs...) })
}

// halt runs on the loop at shutdown. It fails all unfinished calls and closes the handlers' connections. Commits in
// flight get an unknown outcome.
func (d *Dispatcher) halt() {
	cause := errs.New(errs.Unavailable, "the node is shutting down; the command was not executed; retry, or use another node").With("reason", "draining")
	d.mu.Lock()
	d.stopped = cause
	in := d.inbox
	d.inbox = inbox{}
	d.mu.Unlock()
	for _, call := range in.calls {
		call.Err = cause
		call.Done(call)
	}
	d.core.At(d.clock.Now())
	for _, f := range in.funcs {
		f(d.core)
	}
	for _, call := range in.committed {
		d.core.Committed(call)
	}
	d.core.Halt(cause)
	s := d.core.Take()
	for _, call := range s.Done {
		call.Done(call)
	}
	for _, t := range s.Finished {
		t.Done(t)
	}
	for _, a := range d.core.attachments {
		a.handler.End(cause)
	}
}

// Drain asks all handlers to detach as soon as no call is pending. reason is sent to them.
func (d *Dispatcher) Drain(reason string) {
	d.runOnLoop(func(c *Core) { c.DrainWhenIdle(reason) })
}

// Close stops the dispatcher and fails all unfinished calls.
func (d *Dispatcher) Close() {
	d.once.Do(func() {
		close(d.stop)
		d.cancel()
		d.group.Wait()
	})
}

// Stats returns the current statistics, or the zero value after Close.
func (d *Dispatcher) Stats() Stats { return askLoop(d, (*Core).Stats) }

// askLoop runs f on the loop's goroutine and returns its result, or the zero value after Close.
func askLoop[T any](d *Dispatcher, f func(*Core) T) (none T) {
	got := make(chan T, 1)
	if !d.runOnLoop(func(c *Core) { got <- f(c) }) {
		return none
	}
	select {
	case result := <-got:
		return result
	case <-d.ctx.Done():
		return none
	}
}
