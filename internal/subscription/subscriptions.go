package subscription

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Receiver is one of the two.
type Receiver struct {
	Sink   Sink
	Ledger Ledger
}

func (r Receiver) close() {
	if r.Sink != nil {
		r.Sink.Close()
	}
	if r.Ledger != nil {
		r.Ledger.Close()
	}
}

// Factory opens the receiver that a subscription is declared to have. It does not wait for another system; an error
// is one of the declaration, or a secret that is not there.
type Factory func(s *resource.Subscription) (Receiver, error)

// Options is what Subscriptions are made of.
type Options struct {
	// Declared lists the resources of a kind; the channel is closed when any is another one.
	Declared func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Topics gives the shards of every topic; the channel is closed when there is another topic, or one less. Nil: all are on every shard.
	Topics func() (all map[string][]uint32, changed <-chan struct{})
	// Factories are the receivers that this program has, by their names in a declaration's `to`.
	Factories map[string]Factory
	// Compile makes a condition of an expression. It is used by one goroutine at a time.
	Compile func(expression string) (Condition, error)
	// Mine reports whether the files of a node are those of this one; an empty name is that of the only node.
	Mine func(node string) bool
	// JSON gives the data of an event as JSON for expressions, where they are of another form; nil: nobody knows any.
	JSON func(*eventwire.View) []byte
	// Reading is how events are read by what is declared now; nil: as they are stored.
	Reading func() event.Reading
	// State gives the states after events.
	State StateOf
	// Commands opens the receiver that sends events as commands to entities; id names the subscription for ever.
	Commands func(id string, s *resource.Subscription) (Sink, error)
	// Shard gives the offset of a shard's newest event, and whether appends wait there: then deliveries wait a little.
	Shard func(number uint32) (newest uint64, busy bool)
	// Store keeps what is declared, for tables that are rebuilt.
	Store Store
	// Nodes is the way to those of the cluster; nil: there is one.
	Nodes Nodes
	// Cluster gives the id with which the cluster was founded; nil: there is none.
	Cluster func() string
	// Beside waits until what else works by declarations runs as they are now; nil: nothing does.
	Beside func(ctx context.Context)
	// Memory bounds what all of them hold of events that wait; 0: 64 MiB.
	Memory int64
	Logger *slog.Logger
}

// Subscriptions runs the subscriptions of the shards that this node leads.
type Subscriptions struct {
	o      Options
	memory *memory

	mu    sync.Mutex
	lanes map[laneOf]*running
	hubs  map[string]*hub // of subscriptions that consumers share, by their IDs
	// totals are those of all that had a worker here, by their IDs.
	totals map[string]*totals
	// declared are the IDs of those that there are, by the newest change that was heard of.
	declared   map[string]bool
	declaredBy uint64
	uptake     resource.Uptake // of the calls of keep that are under way

	noted noted
}

// laneOf names a lane by its subscription's name for others.
type laneOf struct {
	id    string
	shard uint32
	lane  int
}

// running is a lane that is led here.
type running struct {
	of     subscription
	lane   Lane
	log    Log
	far    bool // the shard may be led elsewhere
	cancel context.CancelFunc
	done   chan struct{}

	supervisor *errs.Supervisor

	mu     sync.Mutex
	worker *worker // nil while there is none
	why    string  // there is none

	head atomic.Uint64 // where the shard ended when that was known last
	rest rest
}

// NewSubscriptions makes them; Lead has them work.
func NewSubscriptions(o Options) *Subscriptions {
	return &Subscriptions{
		o: o, memory: newMemory(o.Memory), lanes: map[laneOf]*running{}, hubs: map[string]*hub{}, totals: map[string]*totals{},
	}
}

// Lead runs all that reads a shard, beside its leader, until ctx ends.
func (m *Subscriptions) Lead(ctx context.Context, shard uint32, log Log) {
	m.keep(ctx, func() map[uint32]Log { return map[uint32]Log{shard: log} }, func(s *subscription) bool { return s.spec.To.SQLite == nil })
}

// Follow runs what fills files of this node, for all shards, wherever these are led, until ctx ends.
func (m *Subscriptions) Follow(ctx context.Context, shards func() map[uint32]Log) {
	m.keep(ctx, shards, func(s *subscription) bool { return s.spec.To.SQLite != nil && m.o.Mine(s.spec.To.SQLite.NodeID) })
}

// lookAgain is how long a shard that is new may wait for a subscription that follows all.
const lookAgain = time.Second

// keep runs some subscriptions of some shards, as they are declared.
func (m *Subscriptions) keep(ctx context.Context, shards func() map[uint32]Log, which func(*subscription) bool) {
	here := map[laneOf]*running{}
	took, end := m.uptake.Begin()
	defer func() {
		end()
		for _, r := range here {
			r.cancel()
		}
		for at, r := range here {
			m.forget(at, r)
		}
	}()
	var all []subscription
	for known := (<-chan struct{})(make(chan struct{})); ctx.Err() == nil; {
		declared, change, changed, reading := m.declaredNow()
		if changed != known {
			all = slices.DeleteFunc(m.subscriptions(declared), func(s subscription) bool { return !which(&s) })
			for i := range all {
				if s := &all[i]; reading != nil {
					s.reading, s.mark = reading, reading.Mark(s.spec.Reads)
				}
			}
			known = changed
			m.forgetGone(declared, change)
		}
		topics, laid := m.topics()
		of := shards()
		m.reconcile(ctx, here, lanesOf(all, topics, of), of)
		took(change)
		other(ctx, changed, laid, func() bool { return len(shards()) != len(of) })
	}
}

// declaredNow lists what is declared, and how events are read by the same state of the declarations.
func (m *Subscriptions) declaredNow() (all []resource.Resource, change uint64, changed <-chan struct{}, by event.Reading) {
	for {
		all, change, changed = m.o.Declared(resource.KindSubscription)
		if m.o.Reading == nil {
			return all, change, changed, nil
		}
		if by = m.o.Reading(); by.Change() == change {
			return all, change, changed, by
		}
	}
}

// begun waits a moment until what was declared just now runs here: who declares a subscription may ask for it at once.
func (m *Subscriptions) begun(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	m.taken(ctx)
}

// taken waits until what was declared just now runs here, and nothing that was declared before.
func (m *Subscriptions) taken(ctx context.Context) {
	_, change, _ := m.o.Declared(resource.KindSubscription)
	m.uptake.Wait(ctx, change)
}

// other returns when something else is declared, or there are other topics, or more shards.
func other(ctx context.Context, declared, laid <-chan struct{}, more func() bool) {
	look := time.NewTicker(lookAgain)
	defer look.Stop()
	for !more() {
		select {
		case <-look.C:
		case <-declared:
			return
		case <-laid:
			return
		case <-ctx.Done():
			return
		}
	}
}

// reconcile ends the lanes that are not wanted so any more, and then begins those that are. One that is declared anew
// goes on from its cursor.
func (m *Subscriptions) reconcile(ctx context.Context, here map[laneOf]*running, want map[laneOf]subscription, shards map[uint32]Log) {
	ended := map[laneOf]*running{}
	var noting sync.WaitGroup
	for at, r := range here {
		s, ok := want[at]
		if ok && (s.change != r.of.change || s.mark != r.of.mark || s.paused && !r.of.paused && !r.of.exact()) {
			noting.Go(func() {
				_ = r.supervisor.Guard(func() error { r.notePlace(ctx); return nil })
			})
		}
		if !ok || !s.same(&r.of) {
			ended[at] = r
		}
	}
	noting.Wait()
	for _, r := range ended {
		r.cancel()
	}
	for at, r := range ended {
		m.forget(at, r)
		delete(here, at)
	}
	m.expect(here, want)
	for at, s := range want {
		if r := here[at]; r != nil {
			r.rename(s)
			continue
		}
		r := m.start(ctx, at, s, shards[at.shard])
		if before := ended[at]; before != nil && s.paused {
			r.rest.set(before.last())
		}
		here[at] = r
	}
}

// expect has the lanes that will begin count before the first does: it would have the room of all.
func (m *Subscriptions) expect(here map[laneOf]*running, want map[laneOf]subscription) {
	for at, s := range want {
		if here[at] == nil && !s.paused {
			m.memory.lanes.Add(1)
		}
	}
}

// notePlace has the cursor written, if that can be soon: what the old declaration has left out is not for the new one, and one that is paused has
// no worker that knows what it has passed by.
func (r *running) notePlace(ctx context.Context) {
	w, _ := r.state()
	if w == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*statusWait)
	defer cancel()
	w.status(ctx, math.MaxUint64) // has the reader say how far it is
	_ = w.order(ctx, func(c *Core) error {
		c.writes.must = c.writes.must || !c.undecided()
		return nil
	}) // where that fails, some more events go out
}

// declared is what the lane belongs to, under its newest name.
func (r *running) declared() subscription {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.of
}

func (r *running) rename(s subscription) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of.name = s.name
}

// forget waits for a lane's end.
func (m *Subscriptions) forget(at laneOf, r *running) {
	<-r.done
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lanes[at] == r {
		delete(m.lanes, at)
	}
}

func (m *Subscriptions) start(ctx context.Context, at laneOf, s subscription, log Log) *running {
	r := &running{of: s, lane: Lane{Subscription: s.id, Shard: at.shard, Number: at.lane}, log: log, far: s.spec.To.SQLite != nil, done: make(chan struct{})}
	say := m.o.Logger.With("subscription", s.name, "shard", at.shard, "lane", at.lane)
	r.supervisor = errs.NewSupervisor(say)
	ctx, r.cancel = context.WithCancel(ctx)
	if s.paused {
		r.why = Paused
	}
	m.mu.Lock()
	m.lanes[at] = r
	m.mu.Unlock()
	if s.paused {
		close(r.done)
		return r
	}
	go func() {
		defer close(r.done)
		defer m.memory.lanes.Add(-1)
		r.supervisor.Run(ctx, func(ctx context.Context) { m.run(ctx, r, say) })
	}()
	return r
}

// run runs a lane until ctx is done or a panic stops it. If the lane fails to start, run retries with backoff.
func (m *Subscriptions) run(ctx context.Context, r *running, say *slog.Logger) {
	defer func() {
		if r.supervisor.Err() != nil { // the status now comes from the stored cursor
			r.set(nil, "")
			r.rest.set(Cursor{}, false)
		}
	}()
	defer errs.Contain(ctx)
	for wait := firstWait; ; wait = min(2*wait, maxWait) {
		err := m.once(ctx, r, say)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		say.Error("subscription failed; retrying", "error", err, "in", wait.String())
		r.set(nil, err.Error())
		if !sleep(ctx, wait) {
			return
		}
	}
}

func (m *Subscriptions) once(ctx context.Context, r *running, say *slog.Logger) error {
	of := r.declared()
	src, set, err := m.source(&of, r.lane)
	if err != nil {
		return err
	}
	defer Receiver{src.Sink, src.Ledger}.close()
	w := newWorker(src, set, r.log, m, say)
	r.set(w, "")
	if _, is := rebuilds(of.name); is {
		defer m.startReplacing(ctx, r, w)()
	}
	w.run(ctx)
	return nil
}

func (r *running) set(w *worker, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.worker, r.why = w, why
}

// source makes of a declaration what a lane reads, and opens its receiver.
func (m *Subscriptions) source(s *subscription, lane Lane) (src Source, set Settings, err error) {
	if src, err = m.reads(s, lane); err != nil {
		return src, set, err
	}
	if s.spec.To.Entity != nil {
		src.Sink, err = m.o.Commands(s.id, s.spec)
		return src, s.settings(), err
	}
	if s.spec.To.Kind() == "" {
		src.Sink = &share{hub: m.hubOf(s.id), ending: make(chan struct{})}
		return src, s.settings(), nil
	}
	receiver, err := m.open(s)
	if err != nil {
		return src, set, err
	}
	src.Sink, src.Ledger = receiver.Sink, receiver.Ledger
	src.Copied = src.Ledger != nil && s.spec.To.SQLite == nil // what follows a shard from elsewhere cannot write there
	return src, s.settings(), nil
}

// open opens the receiver that is declared. What rebuilds a table fills another one beside it.
func (m *Subscriptions) open(s *subscription) (Receiver, error) {
	open := m.o.Factories[s.spec.To.Kind()]
	if open == nil {
		return Receiver{}, errs.New(errs.Unsupported, "this build does not support sink type %q", s.spec.To.Kind())
	}
	to, err := open(s.spec)
	if _, is := rebuilds(s.name); is && err == nil {
		to.Ledger.(Rebuilder).Shadow(s.id)
	}
	return to, err
}

const (
	// busyWait is how long a delivery waits at a time while appends do, and busyTimes how often: so a sink never
	// stands still.
	busyWait  = 5 * time.Millisecond
	busyTimes = 10
)

// Take lets appends go first.
func (m *Subscriptions) Take(ctx context.Context, shard uint32) error {
	for range busyTimes {
		if _, busy := m.o.Shard(shard); !busy {
			return nil
		}
		if !sleep(ctx, busyWait) {
			return fmt.Errorf("canceled before delivery: %w", ctx.Err())
		}
	}
	return nil
}
