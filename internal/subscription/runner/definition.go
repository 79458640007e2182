package runner

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// definition is a subscription resource, parsed for use by workers.
type definition struct {
	name string
	// id is the name under which checkpoints are stored. change is the resource version of the definition.
	id        string
	version   uint64
	appliedAt time.Time
	appliedBy string
	started   bool // see resource.Resource.Started
	// plannedVersion is the resource version at which the lane was planned. It also counts the changes of other
	// resources.
	plannedVersion uint64
	spec           *resource.Subscription
	// from holds each scope's starting position in the shards that existed then. Other shards are read from the start.
	from []position.List
	// scopes partition the subscription's topics. If it is nil, a single scope contains all of them.
	scopes []resource.Scope
	// paused stops all delivery. pausedLanes lists individually paused lanes, until forLane folds it into paused.
	paused          bool
	pausedLanes     []int
	autoPaused      bool // see resource.Resource.AutoPaused
	policySuspended bool // on_error is suspended, so failures are retried indefinitely
	// schemaView is the schema view used to read events. schemaFingerprint is a fingerprint of the schemas of the
	// subscription's topics in that view, or 0 if their events are read as stored.
	schemaView        event.SchemaView
	schemaFingerprint uint64
	// secrets names the secrets that the sink reads when it is opened. secretVersion is their version.
	secrets       []string
	secretVersion uint64
}

// forLane returns a copy of the subscription with the pause state of one lane.
func (s definition) forLane(lane int) definition {
	s.paused = s.paused || s.spec.Disabled || slices.Contains(s.pausedLanes, lane)
	s.pausedLanes = nil
	return s
}

// canKeepWorker reports whether a worker that was started for s can continue to run for o.
func (s *definition) canKeepWorker(o *definition) bool {
	return s.version == o.version && s.schemaFingerprint == o.schemaFingerprint && s.paused == o.paused && s.policySuspended == o.policySuspended &&
		s.secretVersion == o.secretVersion && s.started == o.started
}

// lanes returns the number of lanes per shard: the configured number for each scope.
func (s *definition) lanes() int { return max(s.spec.Lanes, 1) * len(s.from) }

// scope returns the index of the scope that a lane serves. A scope is a set of topics that were added to the
// subscription together and share a starting position. Each scope has spec.Lanes consecutively numbered lanes.
func (s *definition) scope(l subscription.Lane) int { return l.Number / max(s.spec.Lanes, 1) }

// delivers reports whether a stream's key belongs to a lane.
func (s *definition) delivers(l subscription.Lane, key []byte) bool {
	lanes := max(s.spec.Lanes, 1)
	return subscription.LaneOf(key, lanes) == l.Number%lanes
}

// start returns the position at which a lane without a checkpoint begins.
func (s *definition) start(l subscription.Lane) position.Position {
	at, _ := s.from[s.scope(l)].In(l.Shard)
	return at
}

// topics returns a function that reports whether the lane reads a topic.
func (s *definition) topics(l subscription.Lane) func(topic string) bool {
	if s.scopes == nil {
		return s.spec.Reads
	}
	return func(topic string) bool {
		return s.spec.Reads(topic) && resource.ScopeOf(s.scopes, topic) == s.scope(l)
	}
}

// parseScopes parses the starting positions of the resource's scopes.
func (s *definition) parseScopes(r *resource.Resource) error {
	s.scopes = r.Scopes
	all := r.Scopes
	if all == nil {
		all = []resource.Scope{{From: r.From}}
	}
	for _, scope := range all {
		from, err := position.ParseList(scope.From)
		if err != nil && scope.From != "" {
			return err
		}
		s.from = append(s.from, from)
	}
	return nil
}

// hasStatements reports whether the sink runs custom SQL statements. They may not be idempotent, so a rewind could
// apply an event twice.
func (s *definition) hasStatements() bool {
	t := s.spec.To.TableMapping()
	return t != nil && len(t.Statements) > 0
}

// isTransactional reports whether the sink is transactional and stores the checkpoint.
func (s *definition) isTransactional() bool {
	return s.spec.To.TableMapping() != nil || s.spec.To.Kafka != nil && s.spec.To.Kafka.IsExactlyOnce()
}

// deliversActions reports whether this is the built-in subscription that delivers actions to a kind.
func (s *definition) deliversActions() bool { return s.spec.Topic == event.Outbox }

// subscriptions parses subscription resources. It logs and omits any that this version cannot read.
func (m *Subscriptions) subscriptions(declared []resource.Resource) (all []definition) {
	for i := range declared {
		s, err := parseDefinition(&declared[i])
		if err != nil {
			m.opts.Logger.Error("ignoring a subscription with an unreadable definition", "subscription", s.name, "error", err)
			continue
		}
		all = append(all, s)
	}
	return all
}

// parseDefinition parses a subscription resource. The name is valid even if it fails.
func parseDefinition(r *resource.Resource) (s definition, err error) {
	s = definition{
		name: r.Name, id: r.ID, version: r.Version().Change, appliedAt: r.Version().Time, paused: r.Paused, autoPaused: r.AutoPaused,
		pausedLanes: r.PausedLanes, policySuspended: r.RetryForever, appliedBy: r.Version().Actor, started: r.Started,
	}
	if s.spec, err = r.Subscription(); err == nil {
		err = s.parseScopes(r)
	}
	return s, err
}

// defaultBatch is the number of events per transaction or delivery, unless the sink specifies another.
const defaultBatch = 1000

// settings returns the delivery settings of a pipeline whose sink is open.
func (s *definition) settings(pipeline *Pipeline) lane.Settings {
	spec := s.spec
	set := lane.Settings{
		Name: s.name, Lane: pipeline.Lane.Number, Mode: s.mode(pipeline), OnError: lane.ErrorPolicy(spec.OnError), FromForkProblem: fromForkProblem(spec.To.TableMapping()),
		Concurrency: max(spec.Concurrency, 1), BatchEvents: defaultBatch, BatchBytes: 4 << 20,
		Attempts: 5, MinRetryDuration: time.Minute, WindowBytes: 4 << 20, WindowEvents: 8192,
	}
	if spec.Order == resource.OrderStrict {
		set.Mode = set.Mode.InStrictOrder()
	}
	if pipeline.guard != nil && set.Mode.IsTransactional() {
		set.Mode = set.Mode.WithGuardedReplays()
	}
	if r := spec.Retry; r != nil {
		set.Attempts, set.MinRetryDuration, set.RetryInterval = r.Attempts, time.Duration(r.AtLeast), time.Duration(r.Every)
	}
	if set.RetryInterval > 0 {
		set.MinRetryDuration = 0
	}
	if s.policySuspended {
		set.OnError = lane.RetryForever
	}
	switch mode := set.Mode; {
	case mode.Is(lane.Mirror): // large batches speed up the initial load, and the window holds the next one
		set.BatchEvents, set.BatchBytes, set.WindowEvents, set.WindowBytes = 8192, 8<<20, 2*8192, 16<<20
	case spec.To.HTTP != nil: // only a webhook receives the events of a batch in order
		set.BatchEvents = max(spec.To.HTTP.Batch, 1)
	case mode.IsStrict() || mode.Is(lane.Commands) || mode.Is(lane.Consumers):
		set.BatchEvents = 1
	}
	return set
}

// mode returns the delivery mode for the pipeline's sink, regardless of the order.
func (s *definition) mode(pipeline *Pipeline) lane.Mode {
	to, table := s.spec.To, s.spec.To.TableMapping()
	switch {
	case to.Entity != nil:
		return lane.Commands
	case to.Kind() == "":
		return lane.Consumers
	case to.HTTP != nil && to.HTTP.PerCommit:
		return lane.Commits
	case pipeline.TxSink == nil:
		return lane.Events
	case table == nil:
		return lane.Transactions
	case table.Mirror:
		return lane.Mirror
	case table.CommittedProjection:
		return lane.WholeUnits
	case len(table.Statements) > 0:
		return lane.Statements(s.origin(pipeline.Cluster))
	case len(table.Upsert) == 0, slices.Equal(s.spec.Types, []string{tabledef.ChangeRefused}): // it stores placeholders on purpose
		return lane.Rows
	case table.Version != "":
		return lane.VersionedUpserts
	}
	return lane.Upserts
}

// fromForkProblem returns the value of lane.Settings.FromForkProblem for a table mapping, which may be nil.
func fromForkProblem(t *resource.Table) string {
	switch {
	case t == nil:
	case t.Version != "":
		return "its version column would make the table ignore new events that reuse a version"
	case !t.Mirror && len(t.Upsert) == 0 && len(t.Statements) == 0:
		return "its table has one row per offset, and new events reuse the offsets of the lost ones"
	}
	return ""
}

// newPipeline returns a Pipeline that selects the lane's events. Its sink is not set.
func (m *Subscriptions) newPipeline(s *definition, lane subscription.Lane) (pipeline Pipeline, err error) {
	pipeline = Pipeline{Lane: lane, Start: s.start(lane), json: m.opts.JSON, totals: m.totalsOf(s.id), memory: m.memory}
	if _, rebuild := subscription.RebuildTarget(s.name); !rebuild { // a rebuild is confirmed when it is requested
		pipeline.ConfirmPartialRefill = s.spec.To.Redis != nil
	}
	pipeline.busy = func() bool {
		_, busy := m.opts.ShardState(lane.Shard)
		return busy
	}
	if m.opts.Cluster != nil {
		pipeline.Cluster = m.opts.Cluster()
	}
	if s.hasStatements() {
		pipeline.inScope = func(other subscription.Lane) bool { return s.scope(other) == s.scope(lane) }
		pipeline.reached = pipeline.totals.reachedBy(lane, s.spec.To.SQLite)
	}
	spec := s.readScope(lane)
	spec.Types, spec.Tags, spec.KeyPrefix = toBytes(s.spec.Types), toBytes(s.spec.Tags), []byte(s.spec.KeyPrefix)
	spec.Commits, pipeline.reads = s.spec.To.TableMapping() != nil || s.spec.To.HTTP != nil, s.topics(lane)
	pipeline.topics = func() topicShards {
		all, _ := m.topics()
		return all
	}
	if table := s.spec.To.TableMapping(); table != nil {
		if pipeline.Refill = table.OnLoss == "refill"; table.Delete != "" {
			pipeline.copiesOnly = func(topic string) bool { return m.isOnlyInput(topic, s.spec.To) }
		}
	}
	one := spec.Scope == event.ScopeTopic
	pipeline.guard = guardFor(s.spec.To.TableMapping(), one)
	if m.opts.Migrations != nil {
		pipeline.migrate = m.opts.Migrations(s.appliedBy, s.spec)
	}
	s.applySchemas(&pipeline, &spec)
	// These two sinks accept only commands and known event types. In the outbox, a tombstone releases an erased pair.
	spec.Removals = s.spec.To.Entity == nil && s.spec.To.ChiefOfState == nil || s.deliversActions()
	where := &condition{topics: pipeline.reads, all: one, migrator: pipeline.migrator, removals: spec.Removals}
	where.failed = make(chan struct{}, 1)
	if s.spec.Lanes > 1 {
		where.inLane = func(key []byte) bool { return s.delivers(lane, key) }
	}
	if s.spec.Where != "" {
		if where.where, err = m.opts.Compile(string(s.spec.Where)); err != nil {
			return pipeline, err
		}
	}
	if !one || s.spec.Lanes > 1 || s.spec.Where != "" || len(spec.Types) > len(s.spec.Types) {
		spec.Where = where
	}
	if g := pipeline.guard; g != nil && g.exact && s.spec.Lanes > 1 {
		g.inLane = where.inLane
		g.allLanes = &condition{topics: where.topics, all: one, migrator: where.migrator, removals: where.removals}
		if s.spec.Where != "" { // a compiled expression is not safe for concurrent use
			if g.allLanes.where, err = m.opts.Compile(string(s.spec.Where)); err != nil {
				return pipeline, err
			}
		}
	}
	if s.spec.WithState {
		pipeline.State = statesIn(m.opts.statesFor(s.spec.To), s.spec.StateVersion)
		pipeline.copier = newStateCopier(&m.opts, s)
	}
	if s.spec.To.ChiefOfState != nil {
		pipeline.State = eachState(storedSnapshot)
	} else if s.spec.WithState && s.spec.StateVersion == nil {
		pipeline.AttachedVersions = m.opts.States.Versions
	}
	pipeline.Spec = spec
	return pipeline, nil
}

// applySchemas configures the read to decode and migrate events with the registered schemas.
func (s *definition) applySchemas(pipeline *Pipeline, spec *event.ReadSpec) {
	if s.schemaFingerprint == 0 {
		return
	}
	if pipeline.json = s.schemaView.DataAsJSON; s.spec.Schema != resource.SchemaStored && pipeline.migrate == nil {
		pipeline.migrator = &migrator{s.schemaView, spec.Types}
		spec.Types = s.schemaView.WithAliases(spec.Topic, spec.Types)
	}
}

// toBytes converts strings to byte slices.
func toBytes(all []string) (out [][]byte) {
	for _, t := range all {
		out = append(out, []byte(t))
	}
	return out
}
