package backed

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

// worker performs the I/O for the Core of one topic during one leader term.
type worker struct {
	backend Backend
	log     Log
	core    *Core
	logger  *slog.Logger

	mailbox     mailbox
	writer      Writer          // nil if not acquired
	stalled     <-chan struct{} // the writer's Stalled channel, until it has been reported to the core
	failures    int             // consecutive failures to acquire the writer
	lastWarning string
	group       sync.WaitGroup
	attachments attachments

	interleaved interleavedOutcomes
	blocked     atomic.Pointer[error] // why appends are blocked, or nil
}

// mailbox carries appends, results and callbacks from other goroutines to the worker's loop.
type mailbox struct {
	mu        sync.Mutex
	calls     []*event.Call
	validated []*event.Call
	stored    []*event.Call
	ingested  []ingested
	callbacks []func()
	wake      chan struct{}
}

// ingested is a commit that the topic's source has written to the log.
type ingested struct {
	commit  *event.Commit
	outcome event.Outcome
	marks   []source.Mark
}

// request links a call to the log with the append and ticket that it was made for.
type request struct {
	append     *Append
	generation uint64
}

func newWorker(backend Backend, log Log, limit int64, logger *slog.Logger) *worker {
	return &worker{backend: backend, log: log, core: NewCore(limit), logger: logger, interleaved: newInterleavedOutcomes(log), mailbox: mailbox{wake: make(chan struct{}, 1)}}
}

func (m *mailbox) put(what func()) {
	m.mu.Lock()
	what()
	m.mu.Unlock()
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (w *worker) post(f func()) {
	w.mailbox.put(func() { w.mailbox.callbacks = append(w.mailbox.callbacks, f) })
}

func (w *worker) add(calls []*event.Call) {
	w.mailbox.put(func() { w.mailbox.calls = append(w.mailbox.calls, calls...) })
}

func (w *worker) stop(reason error) { w.post(func() { w.core.Stop(reason) }) }

func (w *worker) onCommitted(l ingested) {
	w.mailbox.put(func() { w.mailbox.ingested = append(w.mailbox.ingested, l) })
}

// run drives the core until ctx is done. A panic in any of the worker's goroutines cancels ctx.
func (w *worker) run(ctx context.Context) {
	defer func() {
		w.group.Wait() // never abandon a transaction midway
		w.closeWriter(ctx)
	}()
	defer errs.Contain(ctx)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		w.processMailbox(ctx)
		if at := w.step(ctx); at.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(at))
		}
		select {
		case <-w.mailbox.wake:
		case <-timer.C:
		case <-w.stalled:
			w.logger.Warn("Kafka may have lost the end marker of a transaction; reacquiring the transactional ID")
			w.stalled = nil
			w.core.WriterStalled()
		case <-ctx.Done():
		}
	}
}

// spawn runs f in a goroutine that run waits for. A panic in f stops the topic.
func (w *worker) spawn(ctx context.Context, f func()) {
	w.group.Go(func() {
		defer errs.Contain(ctx)
		f()
	})
}

// closeWriter closes the current writer, if any.
func (w *worker) closeWriter(ctx context.Context) {
	defer errs.Contain(ctx)
	if writer := w.writer; writer != nil {
		w.writer = nil
		writer.Close()
	}
}

// processMailbox passes the queued callbacks, results and appends to the core.
func (w *worker) processMailbox(ctx context.Context) {
	m := &w.mailbox
	m.mu.Lock()
	calls, validated, stored, ingestedCommits, what := m.calls, m.validated, m.stored, m.ingested, m.callbacks
	m.calls, m.validated, m.stored, m.ingested, m.callbacks = nil, nil, nil, nil, nil
	m.mu.Unlock()
	for _, f := range what {
		f()
	}
	for i := range ingestedCommits {
		ingestedCommits[i].report(w.core)
	}
	for _, c := range validated {
		j := c.User.(request)
		w.interleaved.lookup(ctx, c)
		w.core.Validated(j.generation, j.append, c.Outcome, c.Err)
	}
	for _, c := range stored {
		j := c.User.(request)
		w.core.AttachmentStored(j.generation, j.append, c.Err)
	}
	for _, c := range calls {
		w.core.Add(c)
	}
}

// report passes the commit's events and then its marks to the core. It skips the first stream, which holds the
// checkpoint.
func (l *ingested) report(c *Core) {
	for i := 1; i < len(l.commit.Streams); i++ {
		s := &l.commit.Streams[i]
		if !c.HasPending(s.Key) {
			continue
		}
		for j := range s.Events {
			c.ReadBack(s.Key, s.Events[j].Bytes, s.Events[j].ID, l.outcomeOf(i, j))
		}
	}
	if len(l.marks) > 0 {
		c.MarksIngested(l.marks)
	}
}

// outcomeOf returns the outcome of event j in stream i of the commit, or an empty outcome if it is unknown.
func (l *ingested) outcomeOf(i, j int) (o event.Outcome) {
	if i >= len(l.outcome.Streams) {
		return o
	}
	s := l.outcome.Streams[i]
	revision, offset := s.FirstRevision+uint64(j), s.FirstOffset+uint64(j)
	o.Streams = []event.StreamOutcome{{FirstRevision: revision, LastRevision: revision, FirstOffset: offset, LastOffset: offset}}
	o.Position = l.outcome.Position
	o.Position.Offset = offset
	return o
}

// step performs the core's next actions and returns the time of the next step, or zero if no timer is needed.
func (w *worker) step(ctx context.Context) time.Time {
	do := w.core.Next(time.Now())
	if do.Acquire > 0 {
		old := w.writer
		w.writer, w.stalled = nil, nil
		w.spawn(ctx, func() { w.acquire(ctx, do.Acquire, old) })
	}
	if len(do.Validate) > 0 {
		w.validate(do.Validate, do.Generation)
	}
	if len(do.StoreAttachments) > 0 {
		w.storeAttachments(do.StoreAttachments, do.Generation)
	}
	if len(do.Write) > 0 {
		writer := w.writer
		w.spawn(ctx, func() { w.write(ctx, writer, do.Write) })
	}
	for _, c := range do.Done {
		w.interleaved.complete(c)
	}
	if reason := w.core.writeErr; reason == nil {
		w.blocked.Store(nil)
	} else {
		w.blocked.Store(&reason)
	}
	return do.Wake
}

// acquire closes the old writer and acquires a new one.
func (w *worker) acquire(ctx context.Context, generation uint64, old Writer) {
	if old != nil {
		old.Close()
	}
	writer, marks, err := w.backend.Acquire(ctx)
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		w.warn(err)
		w.writer = writer
		if err == nil {
			w.stalled = writer.Stalled()
		}
		w.core.Acquired(time.Now(), generation, marks, err)
	})
}

// warnAfter is the number of consecutive failures before a warning is logged. The first attempts are expected to fail
// while a newly applied topic is being created.
const warnAfter = 5

// warn logs why appends are blocked, once per distinct error.
func (w *worker) warn(err error) {
	if err == nil {
		w.failures, w.lastWarning = 0, ""
		return
	}
	if w.failures++; w.failures >= warnAfter && w.lastWarning != err.Error() {
		w.lastWarning = err.Error()
		w.logger.Warn("appends are blocked: failed to acquire the Kafka transactional ID", "error", err)
	}
}

// validate submits appends to the log as dry runs.
func (w *worker) validate(all []*Append, generation uint64) {
	calls := make([]*event.Call, len(all))
	store := make([]event.Call, len(all))
	for i, a := range all {
		store[i] = event.Call{Commit: a.Commit, DryRun: true, Done: w.onValidated, User: request{a, generation}}
		calls[i] = &store[i]
	}
	w.log.Submit(calls)
}

func (w *worker) onValidated(c *event.Call) {
	w.mailbox.put(func() { w.mailbox.validated = append(w.mailbox.validated, c) })
}

// storeAttachments stores the replies and snapshots of appends in the log.
func (w *worker) storeAttachments(all []*Append, generation uint64) {
	calls := make([]*event.Call, len(all))
	for i, a := range all {
		data := a.Commit.DecisionData()
		w.stash(a.Commit, data)
		calls[i] = &event.Call{Commit: event.NewDecisionNote(rand.Text(), a.Commit, data), Done: w.onAttachmentStored, User: request{a, generation}}
	}
	w.log.Submit(calls)
}

func (w *worker) onAttachmentStored(c *event.Call) {
	w.mailbox.put(func() { w.mailbox.stored = append(w.mailbox.stored, c) })
}

func (w *worker) write(ctx context.Context, writer Writer, all []*Append) {
	commits := make([]*event.Commit, len(all))
	for i, a := range all {
		commits[i] = a.Commit
	}
	err := writer.Write(commits)
	if errs.Escalate(ctx, err) {
		return // the outcome is unknown, which end reports to the callers
	}
	over := writer.Expired()
	if over {
		w.logger.Info("reacquiring the Kafka transactional ID", "error", err)
	}
	w.post(func() { w.core.WriteDone(time.Now(), err, over) })
}

// end fails the pending calls after the worker has stopped. If a panic stopped it, cause is that panic.
func (w *worker) end(ctx context.Context, cause error) {
	w.processMailbox(context.WithoutCancel(ctx))
	w.closeWriter(ctx) // a writer may have been acquired during shutdown
	for _, c := range w.core.End() {
		switch code := errs.CodeOf(c.Err); {
		case cause == nil:
		case code == errs.NoLeader:
			c.Err = errStopped(cause)
		case code == errs.UnknownOutcome:
			c.Err = errs.New(code, "the topic was stopped by an internal error (%s); the append may have been written: "+
				"resume the topic with `gesta sources resume`, then retry with the same id", cause)
		}
		c.Done(c)
	}
}

// errStopped rejects an append to a topic that a panic has stopped. It does not wrap the panic, so the appending
// resource is not stopped too.
func errStopped(cause error) error {
	return errs.New(errs.Unavailable, "the topic was stopped by an internal error (%s); nothing was written: "+
		"resume it with `gesta sources resume`", cause)
}

var errNotLeader = errs.New(errs.NoLeader, "this node is not the leader of the topic's shard; nothing was written: retry")
