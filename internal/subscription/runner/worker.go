package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// Pipeline describes the events that a lane reads and the sink that receives them.
type Pipeline struct {
	Lane subscription.Lane
	// Spec selects events by scope, topic and filters. Spec.Commits is set for a webhook, and for a SQL sink,
	// which receives whole units and table definitions.
	Spec event.ReadSpec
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
	State StateReader
	// AttachedVersions is States.Versions if the states follow the version of the handlers, and otherwise nil.
	AttachedVersions func(kind string) []uint32
	// Cluster is the value for Event.Cluster.
	Cluster string

	json     func(*eventwire.View) []byte // Options.JSON, or the converter of the schema view
	reads    func(topic string) bool      // reports whether the lane reads a topic; needed with Spec.Commits
	topics   func() topicShards           // returns the topics that exist
	busy     func() bool                  // reports whether appends are queued on the shard
	migrator *migrator                    // nil if events are delivered as stored
	migrate  migrateFunc                  // replaces migrator; may be nil
	guard    *replayGuard                 // nil if replays need no check
	copier   *stateCopier                 // nil unless the sink must hold the current states
	totals   *totals                      // the subscription's counters
	memory   *memoryBudget                // the node's budget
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
	checkpointLog *checkpointLog
	logger        *slog.Logger

	supervised context.Context // set by run; identifies the lane to errs.Contain

	in       chan func()       // functions to run on the loop; see post
	tasks    chan deliveryTask // received by idle delivery goroutines
	results  resultQueue       // results of deliveries, for the loop
	done     chan struct{}     // closed when the loop has ended
	group    sync.WaitGroup
	commands []*command
	// reader reads the log for the current epoch until stopReading is called.
	epoch         uint64
	reader        *logReader
	stopReading   context.CancelFunc
	groupCtx      context.Context // context of the current epoch's consumer group deliveries
	cancelGroup   context.CancelFunc
	statusWaiters []chan<- lane.Status // pending status requests
	copied        lane.Counts          // the counters when the log's copy of a TxSink's checkpoint was last written
	// The core is suspended while verifying runs, because a transaction would compete for the row's lock.
	copying, verifying, checkingTrim job
	verifyWaiters                    []chan<- bool
	counted                          reportedCounts // counts already added to the subscription's totals
	account                          memoryAccount
	postponed                        []subscription.PostponedChange // as of the last checkPostponed
	loggedMergedKeys                 string                         // as of the last logMergedKeys

	erasures erasureCheck

	monitor monitor
	tables  atomic.Pointer[tableCatalog] // the catalog of the latest unitReader, for status reports
	// awaitsRebuild publishes Core.AwaitsRebuild to other goroutines.
	awaitsRebuild atomic.Bool

	// awaitedKind is the last entity kind for which no attached build wrote the required state version.
	awaitedKind atomic.Pointer[string]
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
	// While appends are queued, a delivery waits for busyWait up to maxBusyWaits times. The limit prevents starvation.
	busyWait, maxBusyWaits = 5 * time.Millisecond, 10
)

// newWorker returns a worker that has not been started.
func newWorker(pipeline Pipeline, set lane.Settings, log Log, logger *slog.Logger) *worker {
	return &worker{
		pipeline: pipeline, log: log, set: set, core: lane.NewCore(set), checkpointLog: checkpointsOf(log, pipeline.Lane), logger: logger,
		account: memoryAccount{budget: pipeline.memory, limit: set.WindowBytes},
		in:      make(chan func()), tasks: make(chan deliveryTask), results: resultQueue{ready: make(chan struct{}, 1)}, done: make(chan struct{}),
		stopReading: func() {}, cancelGroup: func() {},
	}
}

// run runs the worker's loop until ctx is done. In a planned leadership transfer, that happens while the node still
// leads, so run can wait briefly for in-flight deliveries and write the checkpoint. A panic in any of the worker's
// goroutines cancels ctx.
func (w *worker) run(ctx context.Context) {
	w.supervised = ctx
	hardCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		cancel()
		w.cancelGroupDeliveries()
		w.count()
		w.rememberReached()
		close(w.done)
		w.group.Wait()
		w.account.count(0)
		w.account.setOverdraft(noOverdraft)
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
		case <-w.pipeline.filterFailed():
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
	if w.verifying.running {
		return time.Time{}
	}
	w.processCommands()
	w.awaitsRebuild.Store(w.core.AwaitsRebuild())
	w.count()
	w.checkPostponed()
	w.logMergedKeys()
	w.rememberReached()
	for {
		w.account.count(w.core.Buffered())
		w.core.SetOutOfMemory(w.account.free() <= 0)
		k := w.core.Next(time.Now())
		w.read(ctx)
		if k.Load {
			w.spawn(func() {
				if apply, err := w.load(ctx); !errs.Escalate(ctx, err) {
					w.post(apply)
				}
			})
		}
		for _, d := range w.offerToGroup(ctx, k.Deliver) {
			deliveryCtx, end := context.WithCancel(w.deliveryContext(ctx))
			d.Cancel = end
			w.submit(deliveryTask{deliveryCtx, d})
		}
		for _, d := range k.End {
			d.Cancel()
		}
		for _, req := range k.Streams {
			reader := w.reader
			w.spawn(func() { w.replay(ctx, req, reader.units, reader.accepted) })
		}
		if k.Write != nil {
			w.spawn(func() {
				err := w.checkpointLog.write(ctx, k.Write.Checkpoint)
				w.post(func() { w.core.Written(time.Now(), k.Write, err) })
			})
		}
		if !k.Load && len(k.Deliver)+len(k.Streams) == 0 && k.Write == nil {
			w.processCommands()
			k.Wake = subscription.Earliest(k.Wake, w.unparkErased(ctx))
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

// job is the state of a recurring operation that runs outside the worker's loop.
type job struct {
	running bool
	last    time.Time // when the last run ended
}

// next returns when the job is due, given the interval between runs. now is set if it must start now.
func (j *job) next(interval time.Duration) (at time.Time, now bool) {
	if at = j.last.Add(interval); j.running || !at.After(time.Now()) {
		return time.Time{}, !j.running
	}
	return at, false
}

// runJob calls work outside the loop, and then passes its result to finish on the loop.
func (w *worker) runJob(j *job, work func() error, finish func(error)) {
	j.running = true
	w.spawn(func() {
		if err := work(); !errs.Escalate(w.supervised, err) {
			w.post(func() {
				j.running, j.last = false, time.Now()
				finish(err)
			})
		}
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

// ask runs f on the worker's loop, and returns the value that is then sent to reply. ok is false if the worker stops or
// ctx is done first.
func ask[T any](ctx context.Context, w *worker, f func(reply chan<- T)) (value T, ok bool) {
	reply := make(chan T, 1)
	w.post(func() { f(reply) })
	select {
	case value = <-reply:
		return value, true
	case <-w.done:
	case <-ctx.Done():
	}
	return value, false
}

// load reads the checkpoint, and returns the function that passes the result to the core. It can run outside the
// worker's loop.
func (w *worker) load(ctx context.Context) (apply func(), err error) {
	at, row, rowErr := w.loadCheckpoint(ctx)
	var fork lane.Fork
	if err = rowErr; err == nil || row.Lost && errs.AsPanic(err) == nil {
		fork, err = w.locate(ctx, &at)
	}
	return func() {
		if err != nil {
			w.core.LoadFailed(time.Now(), err)
			return
		}
		w.core.Loaded(time.Now(), at, row)
		if w.core.Forked(time.Now(), fork); row.Lost {
			w.core.StopLost(subscription.AsFailure(rowErr))
		}
		w.core.UpdateOrigin(w.assumeApplied)
	}, err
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
	clearsFields := at.ClearsFields
	if *at, err = initialCheckpoint(ctx, w.log, &w.pipeline); err != nil {
		return fork, err
	}
	at.ClearsFields = clearsFields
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
	w.pipeline.copier.resume(&at, len(row.Cursor) == 0)
	var f *subscription.Failure
	row.Lost = errors.As(err, &f) && f.Fault == subscription.FaultStop
	return at, row, err
}

// deliver passes events to the sink and returns the result. Most deliveries to a consumer group bypass it, so a new
// step must also be considered in offerToGroup.
func (w *worker) deliver(ctx context.Context, d *lane.Delivery) error {
	defer d.Cancel()
	// Appends take priority, except over a mirror, which usually has to keep up with them.
	for i := 0; i < maxBusyWaits && !w.set.Mode.Is(lane.Mirror) && w.pipeline.busy(); i++ {
		if retry.Sleep(ctx, busyWait) != nil {
			return fmt.Errorf("canceled before delivery: %w", ctx.Err())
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
	if err := w.addStates(ctx, events, d.MinSnapshotVersions); err != nil {
		return err
	}
	w.pipeline.copier.annotate(events)
	d.StateVersions = stateVersionsOf(events)
	d.HandlerVersions = w.handlerVersionsOf(events)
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
		signal(w.reader.room)
	}
}

// status returns the lane's current status, given that the shard ends at head. If the lane appears to lag, it first
// asks the log reader to report its position.
func (w *worker) status(ctx context.Context, head uint64) lane.Status {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	s, ok := ask(ctx, w, func(reply chan<- lane.Status) {
		w.statusWaiters = append(w.statusWaiters, reply)
		if at, _, ok := w.core.ReadPosition(); ok && at.Offset < head && w.core.HasRoom() && w.account.free() > 0 && w.reader != nil {
			w.reader.requestProgress()
		} else {
			w.respondStatus()
		}
	})
	if !ok { // do not wait for the reader any longer
		s, _ = ask(context.Background(), w, func(reply chan<- lane.Status) {
			w.statusWaiters = append(w.statusWaiters, reply)
			w.respondStatus()
		})
	}
	s.State = cmp.Or(s.State, subscription.Starting)
	return s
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
	ctx, cancel := context.WithTimeout(ctx, shutdownTimeout)
	defer cancel()
	var err error
	if k := w.core.FinalWrite(time.Now()); k != nil {
		err = w.checkpointLog.write(ctx, k.Checkpoint)
	} else if w.copyDue() || w.copying.running { // the status of a paused lane is based on the copy
		err = w.writeCopy(ctx, w.core.Checkpoint())
	}
	if err != nil {
		w.logger.Info("failed to write the checkpoint to the log at shutdown; a sink that does not store it will receive some events again", "error", err)
	}
}

// drainInFlight waits up to shutdownTimeout for in-flight deliveries and writes.
func (w *worker) drainInFlight() {
	timer := time.NewTimer(shutdownTimeout)
	defer timer.Stop()
	for w.core.Busy() || w.copying.running {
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
	stop := context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		w.post(func() { w.withdraw(o, ctx.Err()) })
	})
	defer stop()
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
