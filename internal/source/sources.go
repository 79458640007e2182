package source

import (
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
)

// Options holds the dependencies of Sources.
type Options struct {
	// Resources lists the resources of a kind. The channel is closed when any resource changes.
	Resources func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// IsLeader reports whether this node leads a shard, in which case Lead is running or about to be called for it. It
	// may be nil.
	IsLeader func(shard uint32) bool
	// Factories holds the available connectors, keyed by the source type used in a definition.
	Factories map[string]Factory
	// Secrets detects rotated secrets. It may be nil.
	Secrets *supervisor.Secrets
	// LoginMonitor postpones the restart for a rotated secret while its login is rejected. It may be nil.
	LoginMonitor *login.Monitor
	// Logins is passed on as Environment.Logins.
	Logins *login.Registry
	// BackedFactory creates the connector for a Kafka-backed topic; it is nil if this build has none. Observer returns
	// the observer of such a topic.
	BackedFactory Factory
	Observer      func(topic string) Observer
	Topics        Topics
	// Cluster returns the cluster ID, which may be assigned after the node starts. It may be nil.
	Cluster func() string
	// BackedUp returns the offset up to which a backup contains a shard's log. It may be nil.
	BackedUp func(shard uint32) uint64
	// Limits are the limits of a commit.
	Limits *limits.Limits
	Logger *slog.Logger
	// Health times the sources' progress; see HealthCheck. It may be nil.
	Health *health.Registry
	// Validate is passed on as Environment.Validate.
	Validate func(topic, typ string, version uint32, contentType string, data []byte) error
	// Encode is passed on as Environment.Encode.
	Encode func(topic, typ string, version uint32, contentType string, data []byte) (string, []byte)
	// JSON is passed on as Environment.JSON.
	JSON func(*eventwire.View) []byte
	// SchemaView returns the migrations for the current resource version. If it is nil, events are read as stored.
	SchemaView func() event.SchemaView
}

// Topics maps topics to shards.
type Topics interface {
	// Shards returns the shards that store a topic.
	Shards(topic string) []uint32
	// Has reports whether a stream is stored on a shard.
	Has(topic, key string, shard uint32) bool
	// Ensure creates a topic on a shard if it does not exist, and fails if a source on that shard cannot write to it.
	// If whole is true, the entire topic must be on that shard.
	Ensure(ctx context.Context, topic string, shard uint32, whole bool) error
}

// Sources runs the sources of the shards that this node leads.
type Sources struct {
	opts Options
	all  supervisor.Group[sourceKey, source, *sourceRunner]

	viewed viewCache
}

// sourceKey identifies a source on one shard.
type sourceKey struct {
	id    string
	shard uint32
}

// source is the parsed definition of a source.
type source struct {
	name, id   string
	version    uint64 // the resource version of the definition
	paused     bool
	autoPaused bool   // see resource.Resource.AutoPaused
	from       string // see Environment.From
	scopes     []resource.Scope
	multiShard bool // the topic may span several shards, with a worker on each
	spec       *resource.Source
	backing    *resource.KafkaTopic // set only for the implicit source of a Kafka-backed topic
	// schemaView migrates the input events of a derived topic. mark is a fingerprint of the migrations of the input
	// topics.
	schemaView  event.SchemaView
	fingerprint uint64
	// secrets names the secrets that the connector reads when it is created. secretVersion is their version.
	secrets       []string
	secretVersion uint64
}

// sourceRunner is a source on one shard of this node, for one version of its definition and one pause state. Its fields
// are immutable, except for monitor and whilePaused.
type sourceRunner struct {
	*supervisor.Task[worker]
	def   source
	shard uint32
	log   Log

	monitor     monitor
	whilePaused atomic.Pointer[FeedStatus] // the latest result of watchPaused, or nil
}

func (r *sourceRunner) key() sourceKey { return sourceKey{r.def.id, r.shard} }

// matches reports whether the source can continue to run under the definition s.
func (r *sourceRunner) matches(s source) bool {
	return s.version == r.def.version && s.fingerprint == r.def.fingerprint && s.paused == r.def.paused && s.name == r.def.name &&
		s.secretVersion == r.def.secretVersion
}

// NewSources returns a Sources. No source runs until Lead is called.
func NewSources(o Options) *Sources { return &Sources{opts: o} }

// Lead runs the sources of a shard on its leader until ctx is done. A source whose definition or secrets have changed
// is replaced, and resumes from its checkpoint.
func (m *Sources) Lead(ctx context.Context, shard uint32, log Log) {
	background.Go(ctx, func() { m.watchPaused(ctx, shard) })
	m.all.Run(ctx, supervisor.Loop[sourceKey, source, *sourceRunner]{
		Monitor: background.NewJob(ctx, "starting and stopping sources").Retry,
		Plan: func() supervisor.Plan[sourceKey, source] {
			declared, change, changed, reading := m.currentResources()
			plan := supervisor.Plan[sourceKey, source]{Want: m.sources(declared, reading, shard), Version: change, Resources: changed}
			watched := slices.DeleteFunc(slices.Collect(maps.Values(plan.Want)), func(s source) bool { return s.secrets == nil })
			if len(watched) > 0 {
				plan.Outdated = func() bool {
					return slices.ContainsFunc(watched, func(s source) bool { return m.secretVersion(&s) != s.secretVersion })
				}
			}
			return plan
		},
		Keep: (*sourceRunner).matches,
		New:  func(_ sourceKey, s source, _ *sourceRunner) *sourceRunner { return m.newRunner(s, shard, log) },
	})
}

// WaitApplied waits until the sources running on this node match the current resource version.
func (m *Sources) WaitApplied(ctx context.Context) {
	_, change, _ := m.opts.Resources("")
	m.all.Sync(ctx, change)
	m.publishHeartbeats(ctx)
}

// waitStarted waits up to timeout until this node's sources reflect all resource changes that it has seen, because a
// client may manage a source immediately after changing it. shards lists the shards of the named source. The wait
// includes those that this node has only just begun to lead.
func (m *Sources) waitStarted(ctx context.Context, name string, shards []uint32, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, change, _ := m.opts.Resources("")
	m.all.SyncUntil(ctx, change, func() bool {
		started := m.local(name)
		return m.opts.IsLeader == nil || !slices.ContainsFunc(shards, func(shard uint32) bool {
			return m.opts.IsLeader(shard) && !slices.ContainsFunc(started, func(r *sourceRunner) bool { return r.shard == shard })
		})
	})
}

// currentResources returns the resources and the migrations, both at the same resource version.
func (m *Sources) currentResources() (all []resource.Resource, change uint64, changed <-chan struct{}, by event.SchemaView) {
	for {
		all, change, changed := m.opts.Resources("")
		if m.opts.SchemaView == nil {
			return all, change, changed, nil
		}
		if by = m.opts.SchemaView(); by.ResourceVersion() == change {
			return all, change, changed, by
		}
	}
}

// sources parses the definitions of the sources that run on a shard. It logs and skips any that this version cannot
// parse.
func (m *Sources) sources(declared []resource.Resource, by event.SchemaView, shard uint32) map[sourceKey]source {
	all := map[sourceKey]source{}
	for i := range declared {
		r := &declared[i]
		if !definesSource(r) {
			continue
		}
		spec, backing, err := sourceOf(r)
		if err != nil {
			m.opts.Logger.Error("ignoring a source with an unreadable definition", "source", r.Name, "error", err)
			continue
		}
		if spec == nil {
			continue
		}
		if r.Shard == shard || r.Shard == 0 && slices.Contains(m.opts.Topics.Shards(spec.SingleTopic()), shard) {
			s := source{
				name: r.Name, id: r.ID, version: r.Version().Change, paused: r.Paused, autoPaused: r.AutoPaused, from: r.From, scopes: r.Scopes,
				multiShard: r.Shard == 0 && backing == nil, spec: spec, backing: backing,
			}
			if spec.Kafka == nil { // Kafka clients read their secrets on every login
				s.secrets = (&resource.Declaration{Body: spec}).Secrets()
				s.secretVersion = m.secretVersion(&s)
			}
			if by != nil && spec.Events != nil {
				s.schemaView, s.fingerprint = by, by.Fingerprint(spec.Events.Reads)
			}
			all[sourceKey{r.ID, shard}] = s
		}
	}
	return all
}

// newRunner returns a source that has not been started.
func (m *Sources) newRunner(s source, shard uint32, log Log) *sourceRunner {
	logger := m.opts.Logger.With("source", s.name, "shard", shard)
	r := &sourceRunner{def: s, shard: shard, log: log, monitor: monitor{progress: m.opts.Health.NewProgress()}}
	r.Task = supervisor.NewTask[worker](supervisor.Config{
		Kind: "source", Logger: logger, Paused: s.paused, Backoff: retry.Backoff{Min: initialUpstreamBackoff, Max: maxUpstreamBackoff},
		Work: func(ctx context.Context) error { return m.runWorker(ctx, r, logger) },
		Panicked: func(cause error) {
			if s.backing != nil {
				m.opts.Observer(s.name).Stopped(cause)
			}
		},
	})
	return r
}

// runWorker creates a source's connector and runs a worker until ctx is done. It returns an error if the worker cannot
// start.
func (m *Sources) runWorker(ctx context.Context, r *sourceRunner, logger *slog.Logger) error {
	s, shard, log := &r.def, r.shard, r.log
	connector, err := m.open(s, shard, log)
	if err != nil {
		return err
	}
	writerID := strings.ToLower(rand.Text()[:13])
	build := newCommitBuilder(checkpointKey(s.id), s.name, fallbackTopicOf(s.spec), m.opts.Limits, writerID)
	if s.backing != nil {
		build.forBackedTopic()
	}
	settings := Settings{Resync: s.spec.ResyncsOnGap(), Observed: s.backing != nil}
	if s.spec.CapturesTables() {
		settings.SourceID, settings.Name = s.id, s.name
		build.forTables()
		build.byLastEvent = len(s.spec.Committed) > 0
	}
	// Each Kafka offset is ingested only once, and producers may reuse an ID, so IDs are not deduplicated.
	build.verbatim = build.verbatim || s.spec.Kafka != nil
	w := newWorker(connector, log, NewCore(settings, writerID), build, logger)
	w.viewedTopics = m.viewedTopics
	w.ensureTopic = func(ctx context.Context, topic string) error {
		return m.opts.Topics.Ensure(ctx, topic, shard, !s.multiShard)
	}
	if s.backing != nil {
		w.observer, w.ensureTopic = m.opts.Observer(s.name), func(context.Context, string) error { return nil }
		w.observer.Stopped(nil) // clear the error reported by an earlier worker
	}
	r.Set(w, nil)
	w.run(ctx)
	return nil
}

// cluster returns the cluster ID, or "" if it is unknown.
func (m *Sources) cluster() string {
	if m.opts.Cluster == nil {
		return ""
	}
	return m.opts.Cluster()
}

// open creates the connector for a source.
func (m *Sources) open(s *source, shard uint32, log Log) (Connector, error) {
	factory := m.opts.Factories[s.spec.Kind()]
	if s.backing != nil {
		factory = m.opts.BackedFactory
	}
	if factory == nil {
		return nil, errs.New(errs.Unsupported, "this build does not support source type %q", s.spec.Kind())
	}
	definitions := &definitionCache{}
	return factory(Environment{
		ID: s.id, Name: s.name, Shard: shard, Cluster: m.cluster(), From: s.from, Scopes: s.scopes, Limits: m.opts.Limits, Validate: m.opts.Validate, Encode: m.opts.Encode, JSON: m.opts.JSON, SchemaView: s.schemaView,
		OwnsStream: func(topic, key string) bool { return m.opts.Topics.Has(topic, key, shard) },
		Written:    streamLister{log, s.name}, Backing: s.backing, Resources: m.opts.Resources, Logins: m.opts.Logins,
		DefinitionsSuffice: func(topic string) bool {
			return len(s.spec.Committed) == 0 && m.definitionsSuffice(topic)
		},
		BackedUp: func() (checkpoint, backedUp uint64, err error) {
			heads, _, err := log.Streams([]byte(event.Cursors), []byte(checkpointKey(s.id)), nil, false, 1)
			if err != nil || len(heads) == 0 || m.opts.BackedUp == nil {
				return math.MaxUint64, 0, err
			}
			return heads[0].Offset, m.opts.BackedUp(shard), nil
		},
		Definitions: func(ctx context.Context) ([]*tabledef.Table, error) {
			return definitions.load(ctx, log, s.spec, m.opts.Topics)
		},
	}, s.spec)
}

// CheckpointSuffix ends the key of every source checkpoint stream. The keys of subscription checkpoints end with a
// number.
const CheckpointSuffix = "/source"

// checkpointKey returns the key of the checkpoint stream for a source ID.
func checkpointKey(id string) string { return id + CheckpointSuffix }

// fallbackTopicOf returns the topic for the placeholders of events whose own topic name is invalid.
func fallbackTopicOf(s *resource.Source) string {
	const refused = "refused"
	return s.TopicOf(map[string]string{resource.NameSchema: refused, resource.NameTable: refused, resource.NameAggregateType: refused})
}
