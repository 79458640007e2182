package runner

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// Pipeline describes the events that a lane reads and the sink that receives them.
type Pipeline struct {
	Lane subscription.Lane
	// Spec selects events by scope, topic and filters. Filter, if not nil, filters them further. Spec.Commits is set
	// for a webhook, and for a SQL sink, which receives whole units and table definitions.
	Spec   event.ReadSpec
	Filter func(*eventwire.View) bool
	// Start is the position of a lane that has no checkpoint. Offset 0 means before the first retained event.
	Start position.Position
	// Either Sink or TxSink is set. The worker does not close it.
	Sink   subscription.Sink
	TxSink subscription.TxSink
	// CopyCheckpoint is set if the log keeps a copy of the TxSink's checkpoint.
	CopyCheckpoint bool
	// Refill restarts a TxSink that has lost its checkpoint from Start. Otherwise, the lane stops for an operator.
	Refill bool
	// ConfirmPartialRefill makes such a lane stop nevertheless if retention has deleted some of its events.
	ConfirmPartialRefill bool
	// State computes entity states. It is nil unless the subscription requests them.
	State StateOf
	// Cluster is the value for Event.Cluster.
	Cluster string

	json     func(*eventwire.View) []byte // Options.JSON, or the converter of the schema view
	reads    func(topic string) bool      // reports whether the lane reads a topic; needed with Spec.Commits
	topics   func() topicShards           // returns the topics that exist; may be nil
	migrator *migrator                    // nil if events are delivered as stored
	migrate  migrateFunc                  // replaces migrator; may be nil
	totals   *totals                      // the subscription's counters; may be nil
	memory   *memoryBudget                // the node's budget; if nil, the worker gets its own
	// copiesOnly reports whether all rows of the sink's table come from a topic. It is nil if the sink deletes no rows.
	copiesOnly func(topic string) bool
	// inScope and reached are set for custom statements. inScope reports whether another lane of the subscription reads
	// the same topics. For reached, see rememberReached.
	inScope func(subscription.Lane) bool
	reached *atomic.Uint64
}

// worker runs the Core of one lane and performs its I/O, for one term of the shard's leader.
type worker struct {
	pipeline      Pipeline
	log           Log
	set           lane.Settings
	core          *lane.Core
	checkpointLog checkpointLog
	throttle      Throttle
	logger        *slog.Logger

	supervised context.Context // set by run; identifies the lane to errs.Contain

	in       chan func()   // functions to run on the loop; see post
	results  resultQueue   // results of deliveries, for the loop
	done     chan struct{} // closed when the loop has ended
	group    sync.WaitGroup
	commands []*command
	// reader reads the log for the current epoch until stopReading is called.
	epoch         uint64
	reader        *logReader
	stopReading   context.CancelFunc
	groupCtx      context.Context // context of the current epoch's consumer group deliveries
	cancelGroup   context.CancelFunc
	statusWaiters []chan<- lane.Status // pending status requests
	copies        checkpointCopy
	check         checkpointCheck
	counted       reportedCounts // counts already added to the subscription's totals
	account       memoryAccount
	pool          deliveryPool
	trimCheckedAt time.Time // time of the last checkTrimmed
	checkingTrim  bool
	postponed     []subscription.PostponedChange // as of the last checkPostponed

	monitor monitor
	tables  atomic.Pointer[tableCatalog] // the catalog of the latest unitReader, for status reports
	// awaitsRebuild publishes Core.AwaitsRebuild to other goroutines.
	awaitsRebuild atomic.Bool
}

// Throttle prioritizes appends over deliveries.
type Throttle interface {
	// Acquire waits briefly while appends are queued on the shard. It returns an error if ctx is done.
	Acquire(ctx context.Context, shard uint32) error
	// Busy reports whether Acquire would wait.
	Busy(shard uint32) bool
}

// command is an operator request that is queued for a lane's core.
type command struct {
	run     func(*lane.Core) error
	result  chan error // receives the result
	started bool       // do has been called
	loads   int        // Core.Loads at that time
}

const (
	// shutdownTimeout limits how long a stopping worker waits for in-flight work in order to avoid redelivery.
	shutdownTimeout = 500 * time.Millisecond
	// StatusTimeout limits how long a status request waits for the log reader.
	StatusTimeout = time.Second
	// replayBytes and replayEvents limit one read of a held stream. With many lanes, the effective limit is lower.
	replayBytes, replayEvents = 1 << 20, 1000
	// One such read uses at most 1/minReplayShares of the lane's share of memory.
	minReplayShares = 8
)

// newWorker returns a worker that has not been started.
func newWorker(pipeline Pipeline, set lane.Settings, log Log, throttle Throttle, logger *slog.Logger) *worker {
	set.Lane = pipeline.Lane.Number
	if pipeline.memory == nil {
		pipeline.memory = newMemoryBudget(0)
	}
	return &worker{
		pipeline: pipeline, log: log, set: set, core: lane.NewCore(set), checkpointLog: checkpointLog{log: log, key: checkpointKey(pipeline.Lane)}, throttle: throttle, logger: logger,
		in: make(chan func()), results: resultQueue{ready: make(chan struct{}, 1)}, done: make(chan struct{}), stopReading: func() {}, cancelGroup: func() {},
	}
}

// run runs the worker's loop until ctx is done. In a planned leadership transfer, that happens while the node still
// leads, so run can wait briefly for in-flight deliveries and write the checkpoint. A panic in any of the worker's
// goroutines cancels ctx.
func (w *worker) run(ctx context.Context) {
	w.supervised = ctx
	hardCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.account.begin(w.pipeline.memory, w.set.WindowBytes)
	defer func() {
		cancel()
		w.cancelGroupDeliveries()
		w.count()
		w.rememberReached()
		close(w.done)
		w.pool.stop()
		w.rejectCommands()
		w.group.Wait()
		w.account.end()
	}()
	defer errs.Contain(ctx)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		if at := w.step(hardCtx); at.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(at))
		}
		w.wait(ctx, timer.C)
	}
	w.finish(hardCtx)
}

// wait blocks until the core may have work, and applies the input that ended the wait. It answers the monitor meanwhile.
func (w *worker) wait(ctx context.Context, timer <-chan time.Time) {
	for {
		apply := func() {}
		select {
		case <-w.monitor.requests:
			w.takeSample()
			continue
		case apply = <-w.in:
		case <-w.results.ready:
			apply = w.settle
		case <-timer:
		case <-ctx.Done():
		}
		w.monitor.active.Store(true)
		apply()
		return
	}
}

// step starts the actions that the core requests, and returns the time at which to call it again.
func (w *worker) step(ctx context.Context) time.Time {
	if w.check.running {
		return time.Time{}
	}
	w.processCommands()
	w.awaitsRebuild.Store(w.core.AwaitsRebuild())
	w.count()
	w.checkPostponed()
	w.rememberReached()
	for {
		w.account.count(w.core.Buffered())
		w.core.SetOutOfMemory(w.account.free() <= 0)
		k := w.core.Next(time.Now())
		w.read(ctx)
		if k.Load {
			w.spawn(func() { w.load(ctx) })
		}
		for _, d := range w.offerToGroup(ctx, k.Deliver) {
			deliveryCtx, end := context.WithCancel(w.deliveryContext(ctx))
			d.Cancel = end
			w.pool.submit(w, deliveryTask{deliveryCtx, d})
		}
		for _, d := range k.End {
			d.Cancel()
		}
		for _, req := range k.Streams {
			reader := w.reader
			w.spawn(func() { w.replay(ctx, req, reader.units, reader.accepted) })
		}
		if k.Write != nil {
			w.spawn(func() { w.write(ctx, k.Write) })
		}
		if !k.Load && len(k.Deliver)+len(k.Streams) == 0 && k.Write == nil {
			w.processCommands()
			return subscription.Earliest(subscription.Earliest(k.Wake, w.copyCheckpointToLog(ctx)), subscription.Earliest(w.checkTrimmed(ctx), w.verifyCheckpoint(ctx)))
		}
	}
}

// spawn runs f in a goroutine that run waits for. A panic in f stops the lane.
func (w *worker) spawn(f func()) {
	w.group.Go(func() {
		defer errs.Contain(w.supervised)
		f()
	})
}

// post runs f on the worker's loop. It returns false, without running f, if the worker has stopped.
func (w *worker) post(f func()) bool {
	select {
	case w.in <- f:
		return true
	case <-w.done:
		return false
	}
}

// load reads the checkpoint and passes the result to the core. It runs outside the worker's loop.
func (w *worker) load(ctx context.Context) {
	at, row, err := w.loadCheckpoint(ctx)
	if errs.Escalate(ctx, err) {
		return
	}
	fork, logErr := w.locate(ctx, &at)
	if logErr != nil || err != nil && !row.Lost {
		err = errors.Join(err, logErr)
		w.post(func() { w.core.LoadFailed(time.Now(), err) })
		return
	}
	w.post(func() {
		w.core.Loaded(time.Now(), at, row)
		if w.core.Forked(time.Now(), fork); row.Lost {
			w.core.StopLost(subscription.AsFailure(err))
		}
		w.core.UpdateOrigin(w.assumeApplied)
	})
}

// locate relates a checkpoint that was just read to the log's current history. A checkpoint without a history gets the
// current one.
func (w *worker) locate(ctx context.Context, at *subscription.Checkpoint) (lane.Fork, error) {
	_, end, err := w.log.Head(ctx, []byte(event.Cursors), []byte(w.checkpointLog.key))
	if err != nil {
		return lane.Fork{}, err
	}
	if at.Position.Offset == 0 && (at.Position.History == 0 || at.Reached == 0) {
		at.Position = position.Position{Shard: w.pipeline.Lane.Shard, History: end.History}
	}
	if at.Position.History == end.History {
		at.Reached = min(at.Reached, end.Offset) // it may come from a checkpoint of an earlier history
	}
	fork, err := findFork(ctx, w.log, at, end)
	if err != nil || fork.Known || at.Position.History == end.History || at.Reached > 0 || w.pipeline.TxSink == nil {
		return fork, err
	}
	// The sink has followed a history that the log does not contain, but has received no event.
	if *at, err = initialCheckpoint(ctx, w.log, &w.pipeline); err != nil {
		return fork, err
	}
	return findFork(ctx, w.log, at, end)
}

// loadCheckpoint reads the checkpoint from the sink or the log. A lane without one starts at its configured position.
func (w *worker) loadCheckpoint(ctx context.Context) (at subscription.Checkpoint, row subscription.Row, err error) {
	if w.pipeline.TxSink == nil {
		at, found, err := w.checkpointLog.load(ctx)
		if err == nil && !found {
			at, err = initialCheckpoint(ctx, w.log, &w.pipeline)
		}
		return at, row, err
	}
	row, err = w.pipeline.TxSink.Load(ctx, w.pipeline.Lane)
	if len(row.Cursor) > 0 {
		if broken := at.Apply(row.Cursor); broken != nil {
			return at, row, broken
		}
	} else if err == nil {
		at, err = w.startWithoutRow(ctx)
	}
	var f *subscription.Failure
	row.Lost = errors.As(err, &f) && f.Fault == subscription.FaultStop
	return at, row, err
}

// deliver passes events to the sink and returns the result. Most deliveries to a consumer group bypass it, so a new
// step must also be considered in offerToGroup.
func (w *worker) deliver(ctx context.Context, d *lane.Delivery) error {
	defer d.Cancel()
	if !w.set.Mode.Is(lane.Mirror) { // the queued appends are usually the changes that a mirror has to keep up with
		if err := w.throttle.Acquire(ctx, w.pipeline.Lane.Shard); err != nil {
			return err
		}
	}
	checked := lastRemoval(w.log)
	events, err := dropDeleted(ctx, w.log, d.Events, w.isRebuildable())
	if err != nil {
		return err
	}
	if w.set.Mode.ParksRefusals() {
		events = lane.WithoutRefused(events)
	}
	if events, err = w.pipeline.finishMigration(ctx, events); err != nil {
		return err
	}
	if err := w.addStates(ctx, events); err != nil {
		return err
	}
	for i := range events {
		events[i].Subscription, events[i].Cluster = w.pipeline.Lane.Subscription, w.pipeline.Cluster
		events[i].View.JSON = w.pipeline.json
	}
	if err := w.checkTruncation(ctx, events); err != nil {
		return err
	}
	if lastRemoval(w.log) != checked { // the steps above can block, for example on an entity's handler
		if events, err = dropDeleted(ctx, w.log, events, w.isRebuildable()); err != nil {
			return err
		}
	}
	switch {
	case w.pipeline.TxSink != nil:
		return w.pipeline.TxSink.Commit(ctx, w.pipeline.Lane, d.Known, d.Next, events)
	case len(events) > 0:
		return w.pipeline.Sink.Deliver(ctx, events)
	}
	return nil
}

// isRebuildable reports whether a rebuild may be a remedy for the lane's sink.
func (w *worker) isRebuildable() bool { return w.pipeline.TxSink != nil && !w.set.Mode.Is(lane.Mirror) }

// write writes a checkpoint to the log and passes the result to the core. It runs outside the worker's loop.
func (w *worker) write(ctx context.Context, k *lane.Write) {
	err := w.checkpointLog.write(ctx, k.Checkpoint)
	w.post(func() { w.core.Written(time.Now(), k, err) })
}

// read starts a new log reader when the epoch changes, and signals it when the window has room.
func (w *worker) read(ctx context.Context) {
	w.account.count(w.core.Buffered())
	at, epoch, ok := w.core.ReadPosition()
	if ok && epoch != w.epoch {
		w.stopReading()
		w.cancelGroupDeliveries()
		w.groupCtx, w.cancelGroup = context.WithCancel(ctx)
		ctx, cancel := context.WithCancel(ctx)
		f := &logReader{w: w, epoch: epoch, at: at, accepted: w.core.Checkpoint().Accepted, room: make(chan struct{}, 1)}
		w.epoch, w.stopReading, w.reader = epoch, cancel, f
		if w.set.Mode.HasUnits() {
			f.units = newUnitReader(w)
		}
		w.spawn(func() { f.run(ctx) })
		if w.set.Mode.Is(lane.Mirror) {
			w.spawn(func() { f.watchDefinitions(ctx) })
		}
	}
	if ok && w.core.HasRoom() {
		w.reader.signalRoom()
	}
}

// onRead passes the log reader's events to the core. live is set if they reach the end of the log, in which case the
// lane's position is current and pending status requests are answered. awaited describes what the reader withholds.
func (w *worker) onRead(epoch uint64, events []subscription.Event, upTo position.Position, live bool, awaited *lane.AwaitedTransaction) {
	w.core.Await(epoch, awaited)
	if w.core.Read(time.Now(), epoch, events, upTo); live {
		w.respondStatus()
	}
}

// status returns the lane's current status, given that the shard ends at head. If the lane appears to lag, it first
// asks the log reader to report its position.
func (w *worker) status(ctx context.Context, head uint64) lane.Status {
	got := make(chan lane.Status, 1)
	w.post(func() {
		w.statusWaiters = append(w.statusWaiters, got)
		if at, _, ok := w.core.ReadPosition(); ok && at.Offset < head && w.core.HasRoom() && w.account.free() > 0 && w.reader != nil {
			w.reader.requestProgress()
		} else {
			w.respondStatus()
		}
	})
	select {
	case s := <-got:
		return s
	case <-w.done:
		return lane.Status{State: subscription.Starting}
	case <-time.After(StatusTimeout):
	case <-ctx.Done():
	}
	w.post(w.respondStatus)
	select {
	case s := <-got:
		return s
	case <-w.done:
		return lane.Status{State: subscription.Starting}
	}
}

// respondStatus responds to all pending status requests.
func (w *worker) respondStatus() {
	w.count()
	for _, got := range w.statusWaiters {
		s := w.core.Status(time.Now())
		switch {
		case s.State != subscription.Running:
		case w.account.overdraft.Load() == overdraftAwaited:
			s.Reason = overdraftReason
		case s.Reason == "":
			s.Reason = postponedReason(w.postponed)
		}
		got <- s
	}
	w.statusWaiters = nil
}

// finish waits briefly for in-flight work and writes the checkpoint while that is still possible.
func (w *worker) finish(ctx context.Context) {
	w.stopReading()
	if s, shared := w.pipeline.Sink.(*consumer.Sink); shared {
		s.End()
	}
	w.drainInFlight()
	w.finalCopy(ctx)
	if k := w.core.FinalWrite(time.Now()); k != nil {
		ctx, cancel := context.WithTimeout(ctx, shutdownTimeout)
		defer cancel()
		if err := w.checkpointLog.write(ctx, k.Checkpoint); err != nil {
			w.logger.Info("failed to write the checkpoint at shutdown; some events will be redelivered", "error", err)
		}
	}
}

// drainInFlight waits up to shutdownTimeout for in-flight deliveries and writes.
func (w *worker) drainInFlight() {
	timer := time.NewTimer(shutdownTimeout)
	defer timer.Stop()
	for w.core.Busy() || w.copies.writing {
		select {
		case f := <-w.in:
			f()
		case <-w.results.ready:
			w.settle()
		case <-timer.C:
			return
		}
	}
}

// execute runs an operator command on the core and waits until its effect is stored in the checkpoint.
func (w *worker) execute(ctx context.Context, do func(*lane.Core) error) error {
	o := &command{run: do, result: make(chan error, 1)}
	w.post(func() { w.commands = append(w.commands, o) })
	select {
	case err := <-o.result:
		return err
	case <-w.done:
		return supervisor.ErrWorkerStopped
	case <-ctx.Done():
		w.post(func() { w.withdraw(o, ctx.Err()) })
	}
	select {
	case err := <-o.result:
		return err
	case <-w.done:
		return supervisor.ErrWorkerStopped
	}
}

// withdraw cancels a command whose caller has stopped waiting. A command that has not started is dropped, so that it
// cannot take effect unexpectedly later.
func (w *worker) withdraw(o *command, reason error) {
	i := slices.Index(w.commands, o)
	if i < 0 {
		return // already answered
	}
	w.commands = slices.Delete(w.commands, i, i+1)
	if o.started {
		o.result <- errs.New(errs.UnknownOutcome, "the request was canceled (%w) but may have taken effect; check `gesta subscriptions describe`", reason)
		return
	}
	o.result <- errs.New(errs.Unavailable, "nothing was changed: timed out loading the subscription's checkpoint (%w); check "+
		"`gesta subscriptions describe` and retry", reason)
}

// errCheckpointMoved is the result of a command whose effect was lost because the checkpoint was reloaded.
var errCheckpointMoved = errs.New(errs.Unavailable, "another worker moved the checkpoint concurrently; check the status and retry")

// processCommands starts the queued commands, and responds to those whose effects have been stored.
func (w *worker) processCommands() {
	left := w.commands[:0]
	for _, o := range w.commands {
		if !o.started && w.core.Ready() {
			o.started, o.loads = true, w.core.Loads()
			if err := o.run(w.core); err != nil {
				o.result <- err
				continue
			}
		}
		switch {
		case o.started && o.loads != w.core.Loads():
			o.result <- errCheckpointMoved
		case o.started && w.core.Settled():
			o.result <- nil
		default:
			left = append(left, o)
		}
	}
	w.commands = left
}

// rejectCommands fails the queued commands when the worker stops.
func (w *worker) rejectCommands() {
	for _, o := range w.commands {
		o.result <- supervisor.ErrWorkerStopped
	}
	w.commands = nil
}
