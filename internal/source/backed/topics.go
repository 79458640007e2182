package backed

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Options is what Topics are made of.
type Options struct {
	// Declared lists the resources of a kind; the channel is closed when any is another one.
	Declared func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Backed are the names of all topics that have their truth elsewhere; nil: there are none. It is asked with every append.
	Backed func() map[string]uint32
	// Open makes what they are declared to have; nil: this program has nothing of the kind.
	Open   Factory
	Limits *limits.Limits
	Logger *slog.Logger
}

// Topics takes the appends to topics whose truth is elsewhere, for the shards that this node leads.
type Topics struct {
	o     Options
	mu    sync.Mutex
	doors map[string]*door
}

// door is where the appends to one topic come in. It outlives the workers behind it.
type door struct {
	mu      sync.Mutex
	worker  *worker // nil: there is none at the moment
	waiting []*event.Call
	late    *time.Timer
	stopped error // why nothing comes in

	supervisor atomic.Pointer[errs.Supervisor] // nil if the topic is not led here
}

// mayWait is how long an append waits for a worker: a leader has one a moment after it began to serve.
const mayWait = time.Second

// mostWaiting bounds how many do.
const mostWaiting = 4096

// New makes them; Lead has them work.
func New(o Options) *Topics { return &Topics{o: o, doors: map[string]*door{}} }

// Take takes the calls for topics that have their truth elsewhere, and returns the others. What comes from beside the shard's leader is let
// through: it brings in what stands there.
func (t *Topics) Take(calls []*event.Call) (rest []*event.Call) {
	backed := t.o.Backed()
	if len(backed) == 0 {
		return calls // as nearly always
	}
	for i, c := range calls {
		topic, is := of(c, backed)
		if !is {
			if rest != nil {
				rest = append(rest, c)
			}
			continue
		}
		if rest == nil {
			rest = append(make([]*event.Call, 0, len(calls)), calls[:i]...)
		}
		t.door(topic).add(c)
	}
	if rest == nil {
		return calls
	}
	return rest
}

// Has reports whether a topic has its truth elsewhere.
func (t *Topics) Has(topic string) bool {
	_, is := t.o.Backed()[topic]
	return is
}

// of finds the topic of a call that has its truth elsewhere.
func of(c *event.Call, backed map[string]uint32) (string, bool) {
	if c.Tenure != nil {
		return "", false
	}
	for i := range c.Commit.Streams {
		if _, is := backed[string(c.Commit.Streams[i].Topic)]; is {
			return string(c.Commit.Streams[i].Topic), true
		}
	}
	return "", false
}

func (t *Topics) door(topic string) *door {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.doors[topic]
	if d == nil {
		d = &door{}
		t.doors[topic] = d
	}
	return d
}

func (d *door) add(c *event.Call) {
	if cause := d.panicked(); cause != nil {
		c.Err = errStopped(cause)
		c.Done(c)
	} else if !d.takes(c) {
		c.Err = errNotHere
		c.Done(c)
	}
}

func (d *door) takes(c *event.Call) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.worker != nil {
		d.worker.add([]*event.Call{c})
		return true
	}
	if len(d.waiting) >= mostWaiting {
		return false
	}
	if d.waiting = append(d.waiting, c); d.late == nil {
		d.late = time.AfterFunc(mayWait, d.giveBack)
	}
	return true
}

// giveBack answers those who have found no worker.
func (d *door) giveBack() {
	defer errs.Contain(context.Background())
	d.mu.Lock()
	waiting := d.waiting
	d.waiting, d.late = nil, nil
	d.mu.Unlock()
	for _, c := range waiting {
		c.Err = errNotHere
		c.Done(c)
	}
}

// open has a worker take what comes.
func (d *door) open(w *worker) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.worker = w
	if d.stopped != nil {
		w.stop(d.stopped)
	}
	w.add(d.waiting)
	d.waiting = nil
}

// close lets what comes wait for another worker.
func (d *door) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.worker = nil
}

// Stopped implements source.Witness.
// A panic in the topic's source stops the writer too: the appends in flight would never be read back.
func (d *door) Stopped(why error) {
	if s := d.supervisor.Load(); s != nil {
		s.Stop(why)
	}
	if errs.AsPanic(why) != nil {
		why = errStopped(why)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped = why; d.worker != nil {
		d.worker.stop(why)
	}
}

// Resume implements source.Witness.
func (d *door) Resume() {
	if s := d.supervisor.Load(); s != nil {
		s.Resume()
	}
}

// panicked returns the panic that stopped the topic's writer, or nil.
func (d *door) panicked() error {
	if s := d.supervisor.Load(); s != nil {
		return s.Err()
	}
	return nil
}

// Trouble implements source.Witness.
func (d *door) Trouble() error {
	if cause := d.panicked(); cause != nil {
		return cause
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.worker == nil {
		return nil
	}
	if why := d.worker.stands.Load(); why != nil {
		return *why
	}
	return nil
}

// Join implements source.Witness.
func (d *door) Join(c *event.Commit) {
	d.mu.Lock()
	w := d.worker
	d.mu.Unlock()
	if w != nil {
		w.left.join(c)
	}
}

// Wrote brings the worker what the log has of its topic.
func (d *door) Wrote(c *event.Commit, o event.Outcome, marks []source.Mark) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.worker != nil {
		d.worker.left.forget(c)
		d.worker.wrote(landed{c, o, marks})
	}
}

// Witness is to hear what the log has of a topic.
func (t *Topics) Witness(topic string) source.Witness { return t.door(topic) }

// running is a topic that is written here.
type running struct {
	change uint64
	paused bool
	cancel context.CancelFunc
	done   chan struct{}
}

// Lead writes the topics of a shard, beside its leader, until ctx ends.
func (t *Topics) Lead(ctx context.Context, shard uint32, log Log) {
	here := map[string]*running{}
	defer func() {
		for _, r := range here {
			r.end()
		}
	}()
	for ctx.Err() == nil {
		declared, _, changed := t.o.Declared(resource.KindTopic)
		t.reconcile(ctx, here, t.of(declared, shard), log)
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// of are the topics of a shard that have their truth elsewhere.
func (t *Topics) of(declared []resource.Resource, shard uint32) map[string]*resource.Resource {
	all, backed := map[string]*resource.Resource{}, t.o.Backed()
	for i := range declared {
		if at, is := backed[declared[i].Name]; is && at == shard {
			all[declared[i].Name] = &declared[i]
		}
	}
	return all
}

func (t *Topics) reconcile(ctx context.Context, here map[string]*running, want map[string]*resource.Resource, log Log) {
	for name, r := range here {
		if d := want[name]; d == nil || d.Version().Change != r.change || d.Paused != r.paused {
			r.end()
			delete(here, name)
		}
	}
	for name, d := range want {
		if here[name] == nil {
			here[name] = t.start(ctx, d, log)
		}
	}
}

func (r *running) end() {
	r.cancel()
	<-r.done
}

func (t *Topics) start(ctx context.Context, d *resource.Resource, log Log) *running {
	r := &running{change: d.Version().Change, paused: d.Paused, done: make(chan struct{})}
	ctx, r.cancel = context.WithCancel(ctx)
	say := t.o.Logger.With("topic", d.Name)
	at, supervisor := t.door(d.Name), errs.NewSupervisor(say)
	at.supervisor.Store(supervisor)
	go func() {
		defer close(r.done)
		defer at.supervisor.CompareAndSwap(supervisor, nil)
		supervisor.Run(ctx, func(ctx context.Context) { t.run(ctx, d, log, say) })
	}()
	return r
}

// run runs a topic's worker until ctx is done or a panic stops it.
func (t *Topics) run(ctx context.Context, d *resource.Resource, log Log, say *slog.Logger) {
	truth, err := t.open(d)
	if err != nil {
		say.Error("failed to open Kafka-backed topic for writing", "error", err)
	}
	w := newWorker(truth, log, t.o.Limits.UncommittedBytes, say)
	if d.Paused {
		w.core.Stop(errPaused(d.Name))
	}
	at := t.door(d.Name)
	at.open(w)
	w.run(ctx)
	at.close()
	w.end(ctx, at.panicked())
}

// open makes what a topic is declared to have. What is not there says so to everybody who appends.
func (t *Topics) open(d *resource.Resource) (Truth, error) {
	spec, err := d.Topic()
	switch {
	case err != nil:
		return closed{err}, err
	case d.Paused:
		return closed{errPaused(d.Name)}, nil
	case t.o.Open == nil:
		err = errs.New(errs.Unsupported, "this build does not support Kafka-backed topics")
		return closed{err}, err
	}
	truth, err := t.o.Open(Place{ID: d.ID, Topic: d.Name}, spec.Kafka)
	if err != nil {
		return closed{err}, err
	}
	return truth, nil
}

// closed is a Truth that cannot be reached.
type closed struct{ why error }

// Take says why.
func (c closed) Take(context.Context) (Writer, []source.Mark, error) { return nil, nil, c.why }

func errPaused(topic string) error {
	return errs.New(errs.Unavailable, "topic %s is paused; resume it with `gesta sources resume %[1]s`", topic)
}
