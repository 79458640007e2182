package backed

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Options holds the dependencies of Topics.
type Options struct {
	// Resources lists the resources of a kind. The channel is closed when any resource changes.
	Resources func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Backed returns the shard of each Kafka-backed topic, or nil if there are none. It is called for every append.
	Backed func() map[string]uint32
	// Open creates the backend of a topic. It is nil if this build does not support Kafka-backed topics.
	Open   Factory
	Limits *limits.Limits
	Logger *slog.Logger
}

// Topics handles appends to the Kafka-backed topics on the shards that this node leads.
type Topics struct {
	opts    Options
	mu      sync.Mutex
	inboxes map[string]*inbox
}

// inbox receives the appends to one topic. It outlives the topic's workers.
type inbox struct {
	mu      sync.Mutex
	worker  *worker // nil if no worker is running
	waiting []*event.Call
	timer   *time.Timer
	stopped error // why ingestion has stopped, or nil

	supervisor atomic.Pointer[errs.Supervisor] // nil if the topic is not led here
}

// workerTimeout is how long an append waits for a worker. A new leader starts its workers shortly after it begins to
// serve.
const workerTimeout = time.Second

// maxWaiting limits the number of appends that wait for a worker.
const maxWaiting = 4096

// New returns a Topics. No worker runs until Lead is called.
func New(o Options) *Topics { return &Topics{opts: o, inboxes: map[string]*inbox{}} }

// Intercept intercepts the calls to Kafka-backed topics and returns the remaining calls. Calls from workers on the
// shard's leader are not intercepted, because they ingest the records that are already in Kafka.
func (t *Topics) Intercept(calls []*event.Call) (rest []*event.Call) {
	backed := t.opts.Backed()
	if len(backed) == 0 {
		return calls // the common case
	}
	for i, c := range calls {
		topic, is := backedTopicOf(c, backed)
		if !is {
			if rest != nil {
				rest = append(rest, c)
			}
			continue
		}
		if rest == nil {
			rest = append(make([]*event.Call, 0, len(calls)), calls[:i]...)
		}
		if c.Commit.Transaction != nil || len(c.Commit.Guards) > 0 || len(c.Commit.Conditions) > 0 {
			c.Err = errs.New(errs.Unsupported, "topic %s is Kafka-backed, so it cannot be part of a transaction or of a commit with guards or conditions; nothing was written; use separate commands or appends", topic).With("topic", topic)
			c.Done(c)
			continue
		}
		t.inbox(topic).add(c)
	}
	if rest == nil {
		return calls
	}
	return rest
}

// Has reports whether a topic is Kafka-backed.
func (t *Topics) Has(topic string) bool {
	_, is := t.opts.Backed()[topic]
	return is
}

// backedTopicOf returns the Kafka-backed topic that a call appends to, guards or has a condition on, if any.
func backedTopicOf(c *event.Call, backed map[string]uint32) (string, bool) {
	if c.FencingToken != nil {
		return "", false
	}
	for i := range c.Commit.NumChecked() {
		if _, is := backed[string(c.Commit.Checked(i).Topic)]; is {
			return string(c.Commit.Checked(i).Topic), true
		}
	}
	for _, condition := range c.Commit.Conditions {
		if _, is := backed[string(condition.Topic)]; is {
			return string(condition.Topic), true
		}
	}
	return "", false
}

func (t *Topics) inbox(topic string) *inbox {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.inboxes[topic]
	if d == nil {
		d = &inbox{}
		t.inboxes[topic] = d
	}
	return d
}

func (d *inbox) add(c *event.Call) {
	if cause := d.panicked(); cause != nil {
		c.Err = errStopped(cause)
		c.Done(c)
	} else if !d.enqueue(c) {
		c.Err = errNotLeader
		c.Done(c)
	}
}

func (d *inbox) enqueue(c *event.Call) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.worker != nil {
		d.worker.add([]*event.Call{c})
		return true
	}
	if len(d.waiting) >= maxWaiting {
		return false
	}
	if d.waiting = append(d.waiting, c); d.timer == nil {
		d.timer = time.AfterFunc(workerTimeout, d.rejectWaiting)
	}
	return true
}

// rejectWaiting fails the calls for which no worker started in time.
func (d *inbox) rejectWaiting() {
	defer errs.Contain(context.Background())
	d.mu.Lock()
	waiting := d.waiting
	d.waiting, d.timer = nil, nil
	d.mu.Unlock()
	for _, c := range waiting {
		c.Err = errNotLeader
		c.Done(c)
	}
}

// open routes waiting and future appends to w.
func (d *inbox) open(w *worker) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.worker = w
	if d.stopped != nil {
		w.stop(d.stopped)
	}
	w.add(d.waiting)
	d.waiting = nil
}

// close makes future appends wait for the next worker.
func (d *inbox) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.worker = nil
}

// Stopped implements source.Observer. A panic in the topic's source also stops the writer, because the appends in
// flight would never be read back.
func (d *inbox) Stopped(reason error) {
	if s := d.supervisor.Load(); s != nil {
		s.Stop(reason)
	}
	if errs.AsPanic(reason) != nil {
		reason = errStopped(reason)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped = reason; d.worker != nil {
		d.worker.stop(reason)
	}
}

// Resume implements source.Observer.
func (d *inbox) Resume() {
	if s := d.supervisor.Load(); s != nil {
		s.Resume()
	}
}

// panicked returns the panic that stopped the topic's writer, or nil.
func (d *inbox) panicked() error {
	if s := d.supervisor.Load(); s != nil {
		return s.Err()
	}
	return nil
}

// WriteErr implements source.Observer.
func (d *inbox) WriteErr() error {
	if cause := d.panicked(); cause != nil {
		return cause
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.worker == nil {
		return nil
	}
	if reason := d.worker.blocked.Load(); reason != nil {
		return *reason
	}
	return nil
}

// Attach implements source.Observer.
func (d *inbox) Attach(c *event.Commit) {
	d.mu.Lock()
	w := d.worker
	d.mu.Unlock()
	if w != nil {
		w.attachments.attach(c)
	}
}

// Committed implements source.Observer. It passes the commit to the topic's worker.
func (d *inbox) Committed(c *event.Commit, o event.Outcome, marks []source.Mark) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.worker != nil {
		d.worker.attachments.forget(c)
		d.worker.onCommitted(ingested{c, o, marks})
	}
}

// Observer returns the observer that the topic's source must notify of its commits.
func (t *Topics) Observer(topic string) source.Observer { return t.inbox(topic) }

// topicRunner is a topic whose worker has been started on this node.
type topicRunner struct {
	version uint64
	paused  bool
	cancel  context.CancelFunc
	done    chan struct{}
}

// Lead runs the workers of a shard's Kafka-backed topics on its leader until ctx is done.
func (t *Topics) Lead(ctx context.Context, shard uint32, log Log) {
	runners := map[string]*topicRunner{}
	defer func() {
		for _, r := range runners {
			r.stop()
		}
	}()
	background.NewJob(ctx, "starting and stopping Kafka-backed topics").Watch(ctx, func() (<-chan struct{}, error) {
		resources, _, changed := t.opts.Resources(resource.KindTopic)
		t.reconcile(ctx, runners, t.topicsOn(resources, shard), log)
		return changed, nil
	})
}

// topicsOn returns the Kafka-backed topics of a shard.
func (t *Topics) topicsOn(resources []resource.Resource, shard uint32) map[string]*resource.Resource {
	all, backed := map[string]*resource.Resource{}, t.opts.Backed()
	for i := range resources {
		if at, is := backed[resources[i].Name]; is && at == shard {
			all[resources[i].Name] = &resources[i]
		}
	}
	return all
}

func (t *Topics) reconcile(ctx context.Context, runners map[string]*topicRunner, want map[string]*resource.Resource, log Log) {
	for name, r := range runners {
		if d := want[name]; d == nil || d.Version().Change != r.version || d.Paused != r.paused {
			r.stop()
			delete(runners, name)
		}
	}
	for name, d := range want {
		if runners[name] == nil {
			runners[name] = t.start(ctx, d, log)
		}
	}
}

func (r *topicRunner) stop() {
	r.cancel()
	<-r.done
}

func (t *Topics) start(ctx context.Context, d *resource.Resource, log Log) *topicRunner {
	r := &topicRunner{version: d.Version().Change, paused: d.Paused, done: make(chan struct{})}
	ctx, r.cancel = context.WithCancel(ctx)
	logger := t.opts.Logger.With("topic", d.Name)
	at, supervisor := t.inbox(d.Name), errs.NewSupervisor(logger)
	at.supervisor.Store(supervisor)
	go func() {
		defer close(r.done)
		defer at.supervisor.CompareAndSwap(supervisor, nil)
		supervisor.Run(ctx, func(ctx context.Context) { t.run(ctx, d, log, logger) })
	}()
	return r
}

// run runs a topic's worker until ctx is done or a panic stops it.
func (t *Topics) run(ctx context.Context, d *resource.Resource, log Log, logger *slog.Logger) {
	backend, err := t.open(ctx, d, log)
	if err != nil {
		logger.Error("failed to open Kafka-backed topic for writing", "error", err)
		backend = unavailableBackend{err}
	}
	w := newWorker(backend, log, t.opts.Limits.UncommittedBytes, logger)
	if d.Paused {
		w.core.Stop(errPaused(d.Name))
	}
	at := t.inbox(d.Name)
	at.open(w)
	w.run(ctx)
	at.close()
	w.end(ctx, at.panicked())
}

// open creates a topic's backend. That of a paused topic reports the pause to every appender.
func (t *Topics) open(ctx context.Context, d *resource.Resource, log Log) (Backend, error) {
	spec, err := d.Topic()
	switch {
	case err != nil:
		return nil, err
	case d.Paused:
		return unavailableBackend{errPaused(d.Name)}, nil
	case t.opts.Open == nil:
		return nil, errs.New(errs.Unsupported, "this build does not support Kafka-backed topics")
	}
	return t.opts.Open(Target{ID: d.ID, Topic: d.Name, Newest: newestEvents(ctx, log, d.Name)}, spec.Kafka)
}

// unavailableBackend is a Backend that always fails.
type unavailableBackend struct{ err error }

// Acquire returns the reason why the backend is unavailable.
func (c unavailableBackend) Acquire(context.Context) (Writer, []source.Mark, error) {
	return nil, nil, c.err
}

func errPaused(topic string) error {
	return errs.New(errs.Unavailable, "topic %s is paused; resume it with `gesta sources resume %[1]s`", topic)
}
