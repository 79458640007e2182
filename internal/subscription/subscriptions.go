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

// Receiver holds an opened sink. Exactly one of its fields is set.
type Receiver struct {
	Sink   Sink
	TxSink TxSink
}

func (r Receiver) close() {
	if r.Sink != nil {
		r.Sink.Close()
	}
	if r.TxSink != nil {
		r.TxSink.Close()
	}
}

// Factory opens the sink of a subscription. It must not wait for an external system. An error means that the definition
// is invalid or that a secret is missing.
type Factory func(s *resource.Subscription) (Receiver, error)

// Options holds the dependencies of Subscriptions.
type Options struct {
	// Declared returns the resources of a kind, the resource version, and a channel that is closed on the next change.
	Declared func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Topics returns the shards of each topic, and a channel that is closed when a topic is created or deleted. If it
	// is nil, every topic is on every shard.
	Topics func() (all map[string][]uint32, changed <-chan struct{})
	// Factories maps each sink type in a subscription's `to` to its implementation in this build.
	Factories map[string]Factory
	// Compile compiles a filter expression. The result is used by one goroutine at a time.
	Compile func(expression string) (Condition, error)
	// Mine reports whether node names this node, for SQLite files. An empty name refers to the only node.
	Mine func(node string) bool
	// JSON converts non-JSON event data to JSON for expressions. It may be nil.
	JSON func(*eventwire.View) []byte
	// Reading returns the current schema view. If it is nil, events are read as stored.
	Reading func() event.Reading
	// State computes an entity's state after an event.
	State StateOf
	// Commands opens the sink that sends events as commands to entities. id is the subscription's permanent ID.
	Commands func(id string, s *resource.Subscription) (Sink, error)
	// Shard returns the offset of a shard's newest event and reports whether appends are queued, in which case
	// deliveries yield briefly.
	Shard func(number uint32) (newest uint64, busy bool)
	// Store is used to create and delete rebuilds.
	Store Store
	// Nodes provides calls to other nodes. It is nil on a single node.
	Nodes Nodes
	// Cluster returns the cluster's bootstrap ID. It may be nil.
	Cluster func() string
	// WaitOtherWorkers, if not nil, waits until other resource-driven workers run the current resource version.
	WaitOtherWorkers func(ctx context.Context)
	// Memory limits the buffered events of all lanes, in bytes. The default is 64 MiB.
	Memory int64
	Logger *slog.Logger
}

// Subscriptions runs the subscriptions of the shards that this node leads.
type Subscriptions struct {
	o      Options
	memory *memory

	mu    sync.Mutex
	lanes map[laneKey]*laneRunner
	hubs  map[string]*hub // consumer groups, by subscription ID
	// totals holds the counters of every subscription that has had a worker on this node, by ID.
	totals map[string]*totals
	// declared is the set of subscription IDs as of declaredVersion, the newest resource version seen.
	declared        map[string]bool
	declaredVersion uint64
	applied         resource.AppliedVersions // resource versions applied by the active supervise calls

	flushLimiter flushLimiter
}

// laneKey identifies a lane by subscription ID, shard and number.
type laneKey struct {
	id    string
	shard uint32
	lane  int
}

// laneRunner is a lane that runs on this node.
type laneRunner struct {
	sub    subscription
	lane   Lane
	log    Log
	remote bool // the shard may be led by another node
	cancel context.CancelFunc
	done   chan struct{}

	supervisor *errs.Supervisor

	mu     sync.Mutex
	worker *worker // nil if no worker is running
	reason string  // why there is no worker

	head    atomic.Uint64 // last known end of the shard
	idleLag idleLag
}

// NewSubscriptions returns a Subscriptions with no lanes. Call Lead and Follow to run them.
func NewSubscriptions(o Options) *Subscriptions {
	return &Subscriptions{
		o: o, memory: newMemory(o.Memory), lanes: map[laneKey]*laneRunner{}, hubs: map[string]*hub{}, totals: map[string]*totals{},
	}
}

// Lead runs the lanes of a shard on its leader until ctx is done.
func (m *Subscriptions) Lead(ctx context.Context, shard uint32, log Log) {
	m.supervise(ctx, func() map[uint32]Log { return map[uint32]Log{shard: log} }, func(s *subscription) bool { return s.spec.To.SQLite == nil })
}

// Follow runs the subscriptions that write to this node's SQLite files until ctx is done. It reads all shards,
// regardless of which nodes lead them.
func (m *Subscriptions) Follow(ctx context.Context, shards func() map[uint32]Log) {
	m.supervise(ctx, shards, func(s *subscription) bool { return s.spec.To.SQLite != nil && m.o.Mine(s.spec.To.SQLite.NodeID) })
}

// shardPollInterval is how often supervise checks for new shards.
const shardPollInterval = time.Second

// supervise keeps the lanes of the selected subscriptions and shards in line with the resources until ctx is done.
func (m *Subscriptions) supervise(ctx context.Context, shards func() map[uint32]Log, which func(*subscription) bool) {
	here := map[laneKey]*laneRunner{}
	took, end := m.applied.Begin()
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
		declared, change, changed, reading := m.currentResources()
		if changed != known {
			all = slices.DeleteFunc(m.subscriptions(declared), func(s subscription) bool { return !which(&s) })
			for i := range all {
				if s := &all[i]; reading != nil {
					s.reading, s.mark = reading, reading.Mark(s.spec.Reads)
				}
			}
			known = changed
			m.pruneDeleted(declared, change)
		}
		topics, topicsChanged := m.topics()
		of := shards()
		m.reconcile(ctx, here, lanesOf(all, topics, of), of)
		took(change)
		waitForChange(ctx, changed, topicsChanged, func() bool { return len(shards()) != len(of) })
	}
}

// currentResources returns the subscription resources and a schema view of the same resource version.
func (m *Subscriptions) currentResources() (all []resource.Resource, change uint64, changed <-chan struct{}, by event.Reading) {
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

// waitStarted briefly waits until this node runs the current resource version, because a client may query a
// subscription immediately after applying it.
func (m *Subscriptions) waitStarted(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	m.waitApplied(ctx)
}

// waitApplied waits until this node runs the current resource version and no earlier one.
func (m *Subscriptions) waitApplied(ctx context.Context) {
	_, change, _ := m.o.Declared(resource.KindSubscription)
	m.applied.Wait(ctx, change)
}

// waitForChange blocks until the resources, the topics or the number of shards change, or ctx is done.
func waitForChange(ctx context.Context, declared, topicsChanged <-chan struct{}, more func() bool) {
	ticks := time.NewTicker(shardPollInterval)
	defer ticks.Stop()
	for !more() {
		select {
		case <-ticks.C:
		case <-declared:
			return
		case <-topicsChanged:
			return
		case <-ctx.Done():
			return
		}
	}
}

// reconcile stops the lanes that are obsolete or have changed, and then starts the missing ones. A changed lane resumes
// from its checkpoint.
func (m *Subscriptions) reconcile(ctx context.Context, here map[laneKey]*laneRunner, want map[laneKey]subscription, shards map[uint32]Log) {
	ended := map[laneKey]*laneRunner{}
	var flushes sync.WaitGroup
	for at, r := range here {
		s, ok := want[at]
		if ok && (s.change != r.sub.change || s.mark != r.sub.mark || s.paused && !r.sub.paused && !r.sub.exact()) {
			flushes.Go(func() {
				_ = r.supervisor.Guard(func() error { r.flushCheckpoint(ctx); return nil })
			})
		}
		if !ok || !s.same(&r.sub) {
			ended[at] = r
		}
	}
	flushes.Wait()
	for _, r := range ended {
		r.cancel()
	}
	for at, r := range ended {
		m.forget(at, r)
		delete(here, at)
	}
	m.reserveShares(here, want)
	for at, s := range want {
		if r := here[at]; r != nil {
			r.rename(s)
			continue
		}
		r := m.start(ctx, at, s, shards[at.shard])
		if before := ended[at]; before != nil && s.paused {
			r.idleLag.set(before.last())
		}
		here[at] = r
	}
}

// reserveShares registers all new lanes with the memory budget before any of them starts. Otherwise, the first would
// receive the shares of all.
func (m *Subscriptions) reserveShares(here map[laneKey]*laneRunner, want map[laneKey]subscription) {
	for at, s := range want {
		if here[at] == nil && !s.paused {
			m.memory.lanes.Add(1)
		}
	}
}

// flushCheckpoint writes the lane's checkpoint if that is possible quickly. A new definition must not see events that
// the old one filtered out, and a paused lane has no worker that remembers its progress.
func (r *laneRunner) flushCheckpoint(ctx context.Context) {
	w, _ := r.state()
	if w == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*statusWait)
	defer cancel()
	w.status(ctx, math.MaxUint64) // makes the reader report its position
	_ = w.execute(ctx, func(c *Core) error {
		c.writes.must = c.writes.must || !c.needsResume()
		return nil
	}) // on failure, some events may be delivered again
}

// definition returns the lane's subscription, with its current name.
func (r *laneRunner) definition() subscription {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sub
}

func (r *laneRunner) rename(s subscription) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sub.name = s.name
}

// forget waits for a lane to stop and unregisters it.
func (m *Subscriptions) forget(at laneKey, r *laneRunner) {
	<-r.done
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lanes[at] == r {
		delete(m.lanes, at)
	}
}

func (m *Subscriptions) start(ctx context.Context, at laneKey, s subscription, log Log) *laneRunner {
	r := &laneRunner{sub: s, lane: Lane{Subscription: s.id, Shard: at.shard, Number: at.lane}, log: log, remote: s.spec.To.SQLite != nil, done: make(chan struct{})}
	logger := m.o.Logger.With("subscription", s.name, "shard", at.shard, "lane", at.lane)
	r.supervisor = errs.NewSupervisor(logger)
	ctx, r.cancel = context.WithCancel(ctx)
	if s.paused {
		r.reason = Paused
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
		r.supervisor.Run(ctx, func(ctx context.Context) { m.run(ctx, r, logger) })
	}()
	return r
}

// run runs a lane until ctx is done or a panic stops it. If the lane fails to start, run retries with backoff.
func (m *Subscriptions) run(ctx context.Context, r *laneRunner, logger *slog.Logger) {
	defer func() {
		if r.supervisor.Err() != nil { // the status now comes from the stored checkpoint
			r.set(nil, "")
			r.idleLag.set(Cursor{}, false)
		}
	}()
	defer errs.Contain(ctx)
	for wait := firstWait; ; wait = min(2*wait, maxWait) {
		err := m.runWorker(ctx, r, logger)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		logger.Error("subscription failed; retrying", "error", err, "in", wait.String())
		r.set(nil, err.Error())
		if !sleep(ctx, wait) {
			return
		}
	}
}

func (m *Subscriptions) runWorker(ctx context.Context, r *laneRunner, logger *slog.Logger) error {
	of := r.definition()
	src, set, err := m.source(&of, r.lane)
	if err != nil {
		return err
	}
	defer Receiver{src.Sink, src.TxSink}.close()
	w := newWorker(src, set, r.log, m, logger)
	r.set(w, "")
	if _, is := rebuildTarget(of.name); is {
		defer m.startReplacing(ctx, r, w)()
	}
	w.run(ctx)
	return nil
}

func (r *laneRunner) set(w *worker, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.worker, r.reason = w, why
}

// source returns a lane's Source, with its sink opened, and its delivery settings.
func (m *Subscriptions) source(s *subscription, lane Lane) (src Source, set Settings, err error) {
	if src, err = m.newSource(s, lane); err != nil {
		return src, set, err
	}
	if s.spec.To.Entity != nil {
		src.Sink, err = m.o.Commands(s.id, s.spec)
		return src, s.settings(), err
	}
	if s.spec.To.Kind() == "" {
		src.Sink = &groupSink{hub: m.hubOf(s.id), ending: make(chan struct{})}
		return src, s.settings(), nil
	}
	receiver, err := m.open(s)
	if err != nil {
		return src, set, err
	}
	src.Sink, src.TxSink = receiver.Sink, receiver.TxSink
	// a SQLite lane may run on a node that cannot write to the shard
	src.Copied = src.TxSink != nil && s.spec.To.SQLite == nil
	return src, s.settings(), nil
}

// open opens the subscription's sink. For a rebuild, it directs the sink to the shadow table.
func (m *Subscriptions) open(s *subscription) (Receiver, error) {
	open := m.o.Factories[s.spec.To.Kind()]
	if open == nil {
		return Receiver{}, errs.New(errs.Unsupported, "this build does not support sink type %q", s.spec.To.Kind())
	}
	to, err := open(s.spec)
	if _, is := rebuildTarget(s.name); is && err == nil {
		to.TxSink.(Rebuilder).Shadow(s.id)
	}
	return to, err
}

const (
	// While appends are queued, a delivery waits for busyWait up to maxBusyWaits times. The limit prevents starvation.
	busyWait     = 5 * time.Millisecond
	maxBusyWaits = 10
)

// Acquire implements Throttle. It briefly delays a delivery while appends are queued on the shard.
func (m *Subscriptions) Acquire(ctx context.Context, shard uint32) error {
	for range maxBusyWaits {
		if _, busy := m.o.Shard(shard); !busy {
			return nil
		}
		if !sleep(ctx, busyWait) {
			return fmt.Errorf("canceled before delivery: %w", ctx.Err())
		}
	}
	return nil
}
