package runner

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// Store holds resources and their pause state. The meta group implements it.
type Store interface {
	// Refresh waits until all changes that were committed before the call are visible on this node.
	Refresh(ctx context.Context) error
	Pause(ctx context.Context, kind, name string, on bool) error
	// PauseLane is like Pause for one lane. all is the subscription's total number of lanes.
	PauseLane(ctx context.Context, name string, lane, all int, on bool) error
	// SetRetryForever suspends or restores the error policy. While it is suspended, failures are retried indefinitely.
	SetRetryForever(ctx context.Context, name string, on bool) error
	Resource(kind, name string) (resource.Resource, bool)
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	ApplyResources(ctx context.Context, a resource.ChangeSet) (effects []resource.Effect, change uint64, err error)
	// DeleteResource deletes a resource, provided that expect is the current resource version.
	DeleteResource(ctx context.Context, kind, name string, expect *uint64) error
}

// Options holds the dependencies of Subscriptions.
type Options struct {
	// Resources returns the resources of a kind, the resource version, and a channel that is closed on the next change.
	Resources func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Topics returns the topics of each shard, and a channel that is closed when a topic is created or deleted. It must
	// list event.Outbox on all shards. If it is nil, every topic is on every shard.
	Topics func() (all map[uint32]ordered.Set, changed <-chan struct{})
	// IsLeader reports whether this node leads a shard, in which case Lead is running or about to be called for it. It
	// may be nil.
	IsLeader func(shard uint32) bool
	// Factories maps each sink type in a subscription's `to` to its implementation in this build.
	Factories map[string]subscription.Factory
	// Secrets detects rotated secrets. It may be nil.
	Secrets *supervisor.Secrets
	// LoginMonitor postpones the restart for a rotated secret while its login is rejected. It may be nil.
	LoginMonitor *login.Monitor
	// Compile compiles a filter expression. The result is used by one goroutine at a time.
	Compile func(expression string) (Condition, error)
	// IsLocalNode reports whether node names this node, for SQLite files. An empty name refers to the only node.
	IsLocalNode func(node string) bool
	// NodeState returns the state of the node with the given ID. If it is nil, all nodes are up.
	NodeState func(node string) NodeState
	// JSON converts non-JSON event data to JSON for expressions. It may be nil.
	JSON func(*eventwire.View) []byte
	// SchemaView returns the current schema view. If it is nil, events are read as stored.
	SchemaView func() event.SchemaView
	// Migrations may be nil.
	Migrations Migrations
	// States provides the states for subscriptions that set with_state, as expressions read them. OutputStates provides
	// them as in JSON output, for sinks that pass them on. The two differ only for Protobuf.
	States, OutputStates States
	// StateType returns the declared type of a state version, or nil if it is unknown.
	StateType func(kind string, version uint32) *declared.Type
	// Commands opens the sink that sends events as commands to entities. id is the subscription's permanent ID,
	// and log is the value that was passed to Lead.
	Commands func(id, name string, s *resource.Subscription, log Log) (subscription.Sink, error)
	// ShardState returns the offset of a shard's newest event and reports whether appends are queued, in which case
	// deliveries yield briefly.
	ShardState func(number uint32) (newest uint64, busy bool)
	// Store is used to create and delete rebuilds.
	Store Store
	// Nodes provides calls to other nodes. It is nil on a single node.
	Nodes consumer.Nodes
	// Cluster returns the cluster's bootstrap ID. It may be nil.
	Cluster func() string
	// WaitOtherWorkers, if not nil, waits until other resource-driven workers run the current resource version.
	WaitOtherWorkers func(ctx context.Context)
	// Memory limits the buffered events of all lanes, in bytes. The default is 64 MiB.
	Memory int64
	// Health times the lanes' progress; see HealthCheck. It may be nil.
	Health *health.Registry
	Logger *slog.Logger
}

// Subscriptions runs the subscriptions of the shards that this node leads, and executes management commands on their
// lanes. It is safe for concurrent use.
type Subscriptions struct {
	opts   Options
	memory *memoryBudget
	lanes  supervisor.Group[laneKey, definition, *laneRunner]
	groups *consumer.Groups

	mu sync.Mutex // acquired before groups.mu
	// totals holds the counters of every subscription that has had a worker on this node, by ID.
	totals        map[string]*totals
	prunedVersion uint64 // the newest resource version passed to pruneDeleted
}

// NewSubscriptions returns a Subscriptions with no lanes. Lead runs the lanes of a shard that this node leads, and
// Follow runs those that write to this node's SQLite files.
func NewSubscriptions(o Options) *Subscriptions {
	return &Subscriptions{opts: o, memory: newMemoryBudget(o.Memory), totals: map[string]*totals{}, groups: consumer.NewGroups(o.Nodes)}
}

// Groups returns the node's consumer groups.
func (m *Subscriptions) Groups() *consumer.Groups { return m.groups }

// ServePeers registers the handlers for the requests of other nodes' lanes and consumers.
func (m *Subscriptions) ServePeers(mux *peer.Mux) {
	methodCheckpoint.Handle(mux, m.handleCheckpoint)
	m.groups.ServePeers(mux)
}

// Lead runs the lanes of a shard on its leader until ctx is done.
func (m *Subscriptions) Lead(ctx context.Context, shard uint32, log Log) {
	m.supervise(ctx, func() map[uint32]Log { return map[uint32]Log{shard: log} }, func(s *definition) bool { return s.spec.To.SQLite == nil })
}

// Follow runs the subscriptions that write to this node's SQLite files until ctx is done. It reads all shards,
// regardless of which nodes lead them.
func (m *Subscriptions) Follow(ctx context.Context, shards func() map[uint32]Log) {
	m.supervise(ctx, shards, func(s *definition) bool {
		return s.spec.To.SQLite != nil && m.opts.IsLocalNode(s.spec.To.SQLite.NodeID)
	})
}

// supervise keeps the lanes of the selected subscriptions and shards in line with the resources until ctx is done. A
// lane whose definition or secrets have changed is replaced, and resumes from its checkpoint.
func (m *Subscriptions) supervise(ctx context.Context, shards func() map[uint32]Log, match func(*definition) bool) {
	var (
		logs    map[uint32]Log
		all     []definition // parsed again only when the resources change
		version uint64
		known   <-chan struct{} = make(chan struct{})
	)
	plan := func() supervisor.Plan[laneKey, definition] {
		declared, change, changed, reading := m.currentResources()
		if changed != known || change != version {
			all = slices.DeleteFunc(m.subscriptions(declared), func(s definition) bool { return !match(&s) })
			for i := range all {
				s := &all[i]
				if reading != nil {
					s.schemaView, s.schemaFingerprint = reading, reading.Fingerprint(s.spec.Reads)
				}
				if s.spec.To.Kafka == nil { // Kafka clients read their secrets on every login
					s.secrets = (&resource.Declaration{Body: s.spec}).Secrets()
				}
			}
			known, version = changed, change
			m.pruneDeleted(declared, change)
		}
		for i := range all {
			all[i].secretVersion, all[i].plannedVersion = m.secretVersion(&all[i]), change
		}
		rotated := func(s definition) bool { return m.secretVersion(&s) != s.secretVersion }
		topics, topicsChanged := m.topics()
		logs = shards()
		return supervisor.Plan[laneKey, definition]{
			Want: lanesOf(all, topics, logs), Version: change, Resources: changed, Placement: topicsChanged,
			Outdated: func() bool { return len(shards()) != len(logs) || slices.ContainsFunc(all, rotated) },
		}
	}
	m.lanes.Run(ctx, supervisor.Loop[laneKey, definition, *laneRunner]{
		Monitor: background.NewJob(ctx, "starting and stopping subscriptions").Retry,
		Plan:    plan,
		Keep:    (*laneRunner).adopt,
		BeforeStop: func(r *laneRunner, next definition) {
			if next.version != r.sub.version || next.schemaFingerprint != r.sub.schemaFingerprint || next.secretVersion != r.sub.secretVersion ||
				next.paused && !r.sub.paused && !r.sub.isTransactional() {
				r.flushCheckpoint(ctx)
			}
		},
		New: func(at laneKey, s definition, previous *laneRunner) *laneRunner {
			r := m.newLane(at, s, logs[at.shard])
			if previous != nil && s.paused {
				r.idleLag.set(previous.idleLag.set(nil))
			}
			return r
		},
	})
}

// pruneDeleted drops the hubs and counters of deleted subscriptions. existing lists all subscriptions as of the given
// resource version. Shards observe versions at different times, so a call with an older version is ignored.
func (m *Subscriptions) pruneDeleted(existing []resource.Resource, version uint64) {
	ids := make(map[string]bool, len(existing))
	for i := range existing {
		ids[existing[i].ID] = true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if version < m.prunedVersion {
		return
	}
	m.prunedVersion = version
	m.groups.SetExisting(ids)
	maps.DeleteFunc(m.totals, func(id string, _ *totals) bool { return !ids[id] })
}

// currentResources returns the subscription resources and a schema view of the same resource version.
func (m *Subscriptions) currentResources() (all []resource.Resource, change uint64, changed <-chan struct{}, by event.SchemaView) {
	for {
		all, change, changed = m.opts.Resources(resource.KindSubscription)
		if m.opts.SchemaView == nil {
			return all, change, changed, nil
		}
		if by = m.opts.SchemaView(); by.ResourceVersion() == change {
			return all, change, changed, by
		}
	}
}

// CommandSyncTimeout limits how long an operator command waits for lanes to be replaced. Stopping a worker takes a few
// seconds at most, unless its sink ignores cancellation.
const CommandSyncTimeout = 5 * time.Second

// WaitStarted waits up to timeout until this node's lanes reflect all changes to resources and topics that it has seen,
// because a client may manage a subscription immediately after changing it. If name is not empty, that includes the
// subscription's lanes on shards that this node has only just begun to lead.
func (m *Subscriptions) WaitStarted(ctx context.Context, name string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	declared, change, _ := m.opts.Resources(resource.KindSubscription)
	m.lanes.SyncUntil(ctx, change, func() bool {
		i := slices.IndexFunc(declared, func(r resource.Resource) bool { return r.Name == name })
		return i < 0 || !m.hasMissingLanes(&declared[i])
	})
}

// hasMissingLanes reports whether this node should run the subscription on a shard for which it has no lane yet.
func (m *Subscriptions) hasMissingLanes(r *resource.Resource) bool {
	spec, err := r.Subscription()
	if err != nil || m.opts.IsLeader == nil {
		return false
	}
	topics, _ := m.topics()
	running := m.ShardsOf(r.Name)
	return slices.ContainsFunc(topics.shardsOf(spec), func(shard uint32) bool {
		if slices.Contains(running, shard) {
			return false
		}
		if file := spec.To.SQLite; file != nil {
			return m.opts.IsLocalNode(file.NodeID)
		}
		return m.opts.IsLeader(shard)
	})
}

// newLane returns a lane that has not been started. It registers the lane with the memory budget now, because the first
// of several new lanes would otherwise receive the shares of all.
func (m *Subscriptions) newLane(at laneKey, s definition, log Log) *laneRunner {
	r := &laneRunner{sub: s, lane: subscription.Lane{Subscription: s.id, Shard: at.shard, Number: at.lane, Name: s.name}, log: log, remote: s.spec.To.SQLite != nil}
	r.currentName.Store(&s.name)
	r.opening = m.opts.Health.NewProgress()
	logger := m.opts.Logger.With("subscription", s.name, "shard", at.shard, "lane", at.lane)
	if !s.paused {
		m.memory.lanes.Add(1)
	}
	r.Task = supervisor.NewTask[worker](supervisor.Config{
		Kind: "subscription", Logger: logger, Paused: s.paused, Backoff: retry.Backoff{Min: lane.InitialBackoff, Max: lane.MaxBackoff},
		Work:     func(ctx context.Context) error { return m.runWorker(ctx, r, logger) },
		Panicked: func(error) { r.idleLag.set(nil) }, // the status now comes from the stored checkpoint
		Stopped:  func() { m.memory.lanes.Add(-1) },
	})
	return r
}

// runWorker opens a lane's sink and runs a worker until ctx is done. It returns an error if the worker cannot start.
func (m *Subscriptions) runWorker(ctx context.Context, r *laneRunner, logger *slog.Logger) error {
	w, sink, err := m.openWorker(r, true, logger)
	if err != nil {
		return err
	}
	defer sink.Close()
	w.monitor.begin(m.opts.Health)
	r.Set(w, nil)
	if _, is := subscription.RebuildTarget(r.name()); is {
		w.group.Go(func() {
			defer errs.Contain(ctx)
			m.switchTable(ctx, r, w)
		})
	}
	w.run(ctx)
	r.idleLag.set(w.core.LastLoaded())
	return nil
}

// openWorker opens a lane's sink and returns a worker that is not running. Unless delivers is set, the worker serves
// only to read or change the checkpoint, so only a sink that stores it is opened. The caller must close the sink.
func (m *Subscriptions) openWorker(r *laneRunner, delivers bool, logger *slog.Logger) (w *worker, sink subscription.OpenedSink, err error) {
	s := r.sub
	s.name = r.name()
	pipeline, err := m.newPipeline(&s, r.lane)
	switch {
	case err != nil, !delivers && !s.isTransactional():
	case s.spec.To.Entity != nil:
		sink.Sink, err = m.opts.Commands(s.id, s.name, s.spec, r.log)
	case s.spec.To.Kind() == "":
		sink.Sink = m.groups.NewSink(s.id, existsIn(r.log))
	default:
		sink, err = m.open(&s)
	}
	if err != nil {
		return nil, sink, err
	}
	// A SQLite lane may run on a node that cannot write to the shard.
	pipeline.Sink, pipeline.TxSink, pipeline.CopyCheckpoint = sink.Sink, sink.TxSink, sink.TxSink != nil && !r.remote
	return newWorker(pipeline, s.settings(&pipeline), r.log, logger), sink, nil
}

// open opens the subscription's sink. For a rebuild, it directs the sink to the shadow table.
func (m *Subscriptions) open(s *definition) (subscription.OpenedSink, error) {
	open := m.opts.Factories[s.spec.To.Kind()]
	if open == nil {
		return subscription.OpenedSink{}, errs.New(errs.Unsupported, "this build does not support sink type %q", s.spec.To.Kind())
	}
	to, err := open(s.spec)
	if _, is := subscription.RebuildTarget(s.name); is && err == nil {
		to.TxSink.(subscription.Rebuilder).Shadow(s.id)
	}
	return to, err
}

// WaitAllApplied waits until the lanes and the other resource-driven workers on this node run the current resource
// version and no earlier one.
func (m *Subscriptions) WaitAllApplied(ctx context.Context) {
	_, change, _ := m.opts.Resources(resource.KindSubscription)
	m.lanes.Sync(ctx, change)
	if m.opts.WaitOtherWorkers != nil {
		m.opts.WaitOtherWorkers(ctx)
	}
}
