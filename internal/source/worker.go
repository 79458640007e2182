package source

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// worker performs the I/O for the Core of one source during one leader term.
type worker struct {
	connector Connector
	log       Log
	core      *Core
	builder   *commitBuilder
	// ensureTopic creates a topic on the source's shard, or returns an error if the source cannot write to it.
	ensureTopic     func(ctx context.Context, topic string) error
	ensured         map[string]bool // topics for which ensureTopic has succeeded
	observer        Observer        // nil unless the topic is Kafka-backed
	hasDecisionData *bool           // whether earlier terms stored decision notes; nil until looked up
	viewedTopics    func() []string // returns the topics of the captured views
	logger          *slog.Logger

	supervised context.Context // set by run; identifies the source to errs.Contain and errs.Escalate

	mailbox mailbox
	group   sync.WaitGroup
	feed    *connection // nil if no feed is open

	awaited []condition // conditions that callers of await are waiting for
	ended   chan struct{}

	mu         sync.Mutex
	coreStatus coreStatus
	open       Feed // the open feed, for status reports
	stats      stats
}

// stats counts a worker's writes.
type stats struct {
	commits, events, refused uint64
	newest                   time.Time     // time of the last write
	lag                      time.Duration // delay between the latest event's upstream time and its commit
}

// mailbox carries batches, append results and callbacks from other goroutines to the worker's loop.
type mailbox struct {
	mu      sync.Mutex
	batches []Batch       // batches from the feed
	results []*event.Call // completed appends
	calls   []func()
	wake    chan struct{}
	reading sync.Cond // signaled when the feed may read again
	// budget is the number of bytes that the feed may read before the loop's next step.
	budget int
}

const (
	// readAheadBytes is the amount that a feed may read while the loop is busy. batchBytes is the fixed overhead of a
	// batch.
	readAheadBytes, batchBytes = 4 << 20, 256
	// shutdownTimeout limits how long a stopping worker waits for its writes in flight.
	shutdownTimeout = 500 * time.Millisecond
)

func newWorker(connector Connector, log Log, core *Core, build *commitBuilder, logger *slog.Logger) *worker {
	w := &worker{connector: connector, log: log, core: core, builder: build, ensured: map[string]bool{}, logger: logger, ended: make(chan struct{})}
	w.stats.newest = time.Now()
	w.mailbox.wake = make(chan struct{}, 1)
	w.mailbox.reading.L = &w.mailbox.mu
	return w
}

// put runs update under the mailbox's lock and wakes the worker's loop.
func (m *mailbox) put(update func()) {
	m.mu.Lock()
	update()
	m.mu.Unlock()
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// post queues f to run on the worker's loop.
func (w *worker) post(f func()) {
	w.mailbox.put(func() { w.mailbox.calls = append(w.mailbox.calls, f) })
}

// run drives the core until ctx is done, and then waits briefly for writes in flight. In a planned leadership transfer,
// ctx is canceled before leadership is lost. A panic in any of the worker's goroutines also cancels ctx.
func (w *worker) run(ctx context.Context) {
	w.supervised = ctx
	lifetimeCtx, end := context.WithCancel(context.WithoutCancel(ctx))
	defer close(w.ended)
	defer func() {
		w.disconnect()
		end()
		w.group.Wait()
		w.processMailbox() // a feed may have finished opening in the meantime
		w.disconnect()
	}()
	defer errs.Contain(ctx)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		w.processMailbox()
		if at := w.step(lifetimeCtx); at.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(at))
		}
		select {
		case <-w.mailbox.wake:
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	w.finish(lifetimeCtx)
}

// spawn runs f in a goroutine that run waits for. A panic in f stops the source.
func (w *worker) spawn(f func()) {
	w.group.Go(func() {
		defer errs.Contain(w.supervised)
		f()
	})
}

// processMailbox passes the queued results, batches and callbacks to the core.
func (w *worker) processMailbox() {
	m := &w.mailbox
	m.mu.Lock()
	got, wrote, calls := m.batches, m.results, m.calls
	m.batches, m.results, m.calls = nil, nil, nil
	m.mu.Unlock()
	now := time.Now()
	for _, c := range wrote {
		done := c.User.(*Write)
		if c.Err == nil {
			done.Outcome = c.Outcome
			w.recordStats(done)
		} else {
			clear(w.ensured) // a topic may have been deleted
		}
		errs.Escalate(w.supervised, c.Err) // schema validation runs in the shard
		w.core.WriteDone(now, done, c.Err)
	}
	for i := range got {
		w.logKeptRows(got[i].Events)
		w.core.Received(now, got[i])
	}
	for _, f := range calls {
		f()
	}
	if w.observer != nil {
		for _, one := range w.core.TakeCommitted() {
			w.observer.Committed(one.Built.(*event.Commit), one.Outcome, one.Marks)
		}
	}
}

// logKeptRows warns of each TRUNCATE whose rows stay in the topic.
func (w *worker) logKeptRows(events []Event) {
	for i := range events {
		if table := events[i].Metadata[resource.MetadataRowsKept]; table != "" {
			w.logger.Warn("a TRUNCATE is not captured; the table's rows stay in the log and in its copies", "table", table)
		}
	}
}

// step performs the core's next actions and returns the time of the next step, or zero if no timer is needed.
func (w *worker) step(ctx context.Context) time.Time {
	do := w.core.Next(time.Now())
	if do.Load {
		w.spawn(func() { w.load(ctx) })
	}
	if do.Open != nil {
		w.spawn(func() { w.connect(ctx, do.Open) })
	}
	if do.Sync {
		w.feed.syncs <- struct{}{}
	}
	if do.Close {
		feed := w.feed
		w.feed = nil
		w.spawn(func() {
			feed.close(w)
			w.post(w.core.Closed)
		})
	}
	w.allowReads(do.AcceptBatches) // lets the feed build the next batch while these are written
	w.write(ctx, do.Write)
	if do.Confirm > 0 {
		w.feed.Confirm(do.Confirm)
	}
	w.mu.Lock()
	was := w.coreStatus.stopped()
	w.coreStatus = w.core.status()
	now := w.coreStatus.stopped()
	w.mu.Unlock()
	if w.observer != nil && (was == nil) != (now == nil) {
		w.observer.Stopped(now)
	}
	w.notifyWaiters()
	return do.Wake
}

// allowReads refills the feed's read-ahead budget if take is true, and otherwise pauses the feed.
func (w *worker) allowReads(take bool) {
	m := &w.mailbox
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.budget = 0; take {
		m.budget = readAheadBytes
		m.reading.Signal()
	}
}

// load reads the checkpoint from the log and reports it to the core.
func (w *worker) load(ctx context.Context) {
	s, err := loadCheckpoint(ctx, w.log, w.builder.key)
	if id := w.core.settings.SourceID; err == nil && id != "" {
		s.storedCoverage, err = loadCoverage(ctx, w.log, id)
	}
	w.post(func() { w.core.Loaded(time.Now(), s, err) })
}

// write submits commits in order. If one cannot be built, it and all later ones are reported as failed.
func (w *worker) write(ctx context.Context, all []*Write) {
	calls := make([]*event.Call, 0, len(all))
	for i, one := range all {
		if err := w.prepare(ctx, one); err != nil {
			errs.Escalate(ctx, err)
			w.core.WriteDone(time.Now(), one, err)
			for _, behind := range all[i+1:] {
				w.core.WriteDone(time.Now(), behind, errPrecedingFailed)
			}
			w.post(func() {}) // triggers another step
			break
		}
		calls = append(calls, &event.Call{Commit: w.builder.chain(one), Done: w.done, User: one})
	}
	if len(calls) > 0 {
		w.log.Submit(calls)
	}
}

// errPrecedingFailed fails the writes that follow one that could not be built. It imitates the conflict that the log
// would report.
var errPrecedingFailed = errs.New(errs.Conflict, "a preceding commit failed").With("topic", event.Cursors)

// done is the Done callback of the worker's appends. It passes the result to the loop.
func (w *worker) done(c *event.Call) {
	w.mailbox.put(func() { w.mailbox.results = append(w.mailbox.results, c) })
}

// prepare builds the commit for a write and ensures that its topics exist on this shard.
func (w *worker) prepare(ctx context.Context, one *Write) error {
	if one.Built != nil {
		return w.ensureTopics(ctx, one.Built.(*event.Commit), one.Tables)
	}
	c, err := w.builder.build(one)
	if err != nil {
		return err
	}
	if err := w.ensureTopics(ctx, c, one.Tables); err != nil {
		return err
	}
	if w.observer != nil {
		if err := w.attachDecisionData(ctx, c); err != nil {
			return err
		}
	}
	one.Built = c
	return nil
}

// ensureTopics creates the topics of a commit's events, and those of the tables that it defines, which may be empty.
func (w *worker) ensureTopics(ctx context.Context, c *event.Commit, tables []*tabledef.Table) error {
	for _, t := range tables {
		if t.Dropped {
			continue
		}
		if err := w.ensure(ctx, []byte(t.Topic)); err != nil {
			return err
		}
	}
	for i := range c.Streams {
		if err := w.ensure(ctx, c.Streams[i].Topic); err != nil {
			return err
		}
	}
	return nil
}

// ensure calls ensureTopic for a user topic, unless it has succeeded before.
func (w *worker) ensure(ctx context.Context, topic []byte) error {
	if w.ensured[string(topic)] || event.IsSystem(topic) {
		return nil
	}
	err := w.ensureTopic(ctx, string(topic))
	w.ensured[string(topic)] = err == nil
	return err
}

// recordStats counts a committed write.
func (w *worker) recordStats(done *Write) {
	if done.internal {
		return
	}
	refused := uint64(0)
	for _, s := range done.Built.(*event.Commit).Streams[1:] {
		for i := range s.Events {
			if string(s.Events[i].Type) == tabledef.ChangeRefused {
				refused++
			}
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stats.commits++
	w.stats.events += uint64(len(done.Events))
	w.stats.refused += refused
	w.stats.newest, w.stats.lag = time.Now(), 0
	if n := len(done.Events); n > 0 && !done.Events[n-1].Time.IsZero() {
		w.stats.lag = max(time.Since(done.Events[n-1].Time), 0)
	}
}

// finish writes the final checkpoint and waits up to shutdownTimeout for writes in flight.
func (w *worker) finish(ctx context.Context) {
	w.allowReads(false)
	w.processMailbox()
	w.write(ctx, w.core.FinalWrites())
	timer := time.NewTimer(shutdownTimeout)
	defer timer.Stop()
	for w.core.Busy() {
		select {
		case <-w.mailbox.wake:
			w.processMailbox()
			w.write(ctx, w.core.FinalWrites()) // closes the spans that those writes have ended
		case <-timer.C:
			return
		}
	}
	if n := w.core.CommittedBatch(); w.feed != nil && n > 0 {
		w.feed.Confirm(n)
	}
}
