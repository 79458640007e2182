package source

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/resource"
)

// Options holds the dependencies of Sources.
type Options struct {
	// Declared lists the resources of a kind. The channel is closed when any resource changes.
	Declared func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Factories holds the available connectors, keyed by the source type used in a definition.
	Factories map[string]Factory
	// BackedFactory creates the connector for a Kafka-backed topic; it is nil if this build has none. Observer returns
	// the observer of such a topic.
	BackedFactory Factory
	Observer      func(topic string) Observer
	Topics        Topics
	// Cluster returns the cluster ID, which may be assigned after the node starts. It may be nil.
	Cluster func() string
	// Limits are the limits of a commit.
	Limits *limits.Limits
	Logger *slog.Logger
	// Validate is passed on as Environment.Validate.
	Validate func(topic, typ string, version uint32, contentType string, data []byte) error
	// Encode is passed on as Environment.Encode.
	Encode func(topic, typ string, version uint32, contentType string, data []byte) (string, []byte)
	// JSON is passed on as Environment.JSON.
	JSON func(*eventwire.View) []byte
	// Reading returns the migrations for the current resource version. If it is nil, events are read as stored.
	Reading func() event.Reading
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
	o       Options
	applied resource.AppliedVersions // resource versions applied by the running calls to Lead

	mu      sync.Mutex
	all     map[sourceKey]*running
	changed chan struct{} // closed when the set of running sources changes
}

// sourceKey identifies a source on one shard.
type sourceKey struct {
	id    string
	shard uint32
}

// source is the parsed definition of a source.
type source struct {
	name, id string
	change   uint64
	paused   bool
	from     string
	scopes   []resource.Scope
	spread   bool // the topic may span several shards, with a worker on each
	spec     *resource.Source
	backing  *resource.KafkaTopic // set only for the implicit source of a Kafka-backed topic
	// reading migrates the input events of a derived topic. mark is a fingerprint of the migrations of the input
	// topics.
	reading event.Reading
	mark    uint64
}

// running is a source that has been started on this node.
type running struct {
	def    source
	shard  uint32
	log    Log
	cancel context.CancelFunc
	done   chan struct{}

	supervisor *errs.Supervisor

	mu     sync.Mutex
	worker *worker // nil if no worker is running
	err    error   // why no worker is running
}

// NewSources returns a Sources. No source runs until Lead is called.
func NewSources(o Options) *Sources {
	return &Sources{o: o, all: map[sourceKey]*running{}, changed: make(chan struct{})}
}

// Lead runs the sources of a shard on its leader until ctx is done.
func (m *Sources) Lead(ctx context.Context, shard uint32, log Log) {
	here := map[string]*running{}
	took, end := m.applied.Begin()
	defer func() {
		end()
		for _, r := range here {
			r.cancel()
		}
		for _, r := range here {
			m.unregister(shard, r)
		}
	}()
	for ctx.Err() == nil {
		declared, change, changed, reading := m.currentResources()
		m.reconcile(ctx, here, m.sources(declared, reading, shard), shard, log)
		took(change)
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Taken waits until the sources running on this node match the current resource version.
func (m *Sources) Taken(ctx context.Context) {
	_, change, _ := m.o.Declared("")
	m.applied.Wait(ctx, change)
}

// currentResources returns the resources and the migrations, both at the same resource version.
func (m *Sources) currentResources() (all []resource.Resource, change uint64, changed <-chan struct{}, by event.Reading) {
	for {
		all, change, changed := m.o.Declared("")
		if m.o.Reading == nil {
			return all, change, changed, nil
		}
		if by = m.o.Reading(); by.Change() == change {
			return all, change, changed, by
		}
	}
}

// sources parses the definitions of the sources that run on a shard. It logs and skips any that this version cannot
// parse.
func (m *Sources) sources(declared []resource.Resource, by event.Reading, shard uint32) map[string]source {
	all := map[string]source{}
	for i := range declared {
		r := &declared[i]
		if r.Kind != resource.KindSource && r.Kind != resource.KindTopic {
			continue
		}
		spec, backing, err := sourceOf(r)
		if err != nil {
			m.o.Logger.Error("ignoring a source with an unreadable definition", "source", r.Name, "error", err)
			continue
		}
		if spec == nil {
			continue
		}
		if r.Shard == shard || r.Shard == 0 && slices.Contains(m.o.Topics.Shards(spec.Single()), shard) {
			s := source{
				name: r.Name, id: r.ID, change: r.Version().Change, paused: r.Paused, from: r.From, scopes: r.Scopes,
				spread: r.Shard == 0 && backing == nil, spec: spec, backing: backing,
			}
			if by != nil && spec.Events != nil {
				s.reading, s.mark = by, by.Mark(spec.Events.Reads)
			}
			all[r.ID] = s
		}
	}
	return all
}

// reconcile stops the sources whose definition was changed or removed, and then starts the missing ones from their
// checkpoints.
func (m *Sources) reconcile(ctx context.Context, here map[string]*running, want map[string]source, shard uint32, log Log) {
	ended := []*running{}
	for id, r := range here {
		if s, ok := want[id]; !ok || s.change != r.def.change || s.mark != r.def.mark || s.paused != r.def.paused || s.name != r.def.name {
			r.cancel()
			ended = append(ended, r)
			delete(here, id)
		}
	}
	for _, r := range ended {
		m.unregister(shard, r)
	}
	for id, s := range want {
		if here[id] == nil {
			here[id] = m.start(ctx, s, shard, log)
		}
	}
}

// unregister waits for a canceled source to stop and removes it from the running set.
func (m *Sources) unregister(shard uint32, r *running) {
	<-r.done
	m.mu.Lock()
	defer m.mu.Unlock()
	if at := (sourceKey{r.def.id, shard}); m.all[at] == r {
		delete(m.all, at)
		m.notifyChanged()
	}
}

// notifyChanged signals that the set of running sources has changed. The caller must hold m.mu.
func (m *Sources) notifyChanged() {
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *Sources) start(ctx context.Context, s source, shard uint32, log Log) *running {
	logger := m.o.Logger.With("source", s.name, "shard", shard)
	r := &running{def: s, shard: shard, log: log, done: make(chan struct{}), supervisor: errs.NewSupervisor(logger)}
	ctx, r.cancel = context.WithCancel(ctx)
	m.mu.Lock()
	m.all[sourceKey{s.id, shard}] = r
	m.notifyChanged()
	m.mu.Unlock()
	if s.paused {
		close(r.done)
		return r
	}
	go func() {
		defer close(r.done)
		r.supervisor.Run(ctx, func(ctx context.Context) { m.run(ctx, r, logger) })
	}()
	return r
}

// run runs a source until ctx is done or a panic stops it. If the source fails to start, run retries with backoff.
func (m *Sources) run(ctx context.Context, r *running, logger *slog.Logger) {
	defer func() {
		r.set(nil, nil)
		if cause := r.supervisor.Err(); cause != nil && r.def.backing != nil {
			m.o.Observer(r.def.name).Stopped(cause)
		}
	}()
	defer errs.Contain(ctx)
	for wait := firstWait; ; wait = min(2*wait, maxWait) {
		err := m.runWorker(ctx, r, r.shard, r.log, logger)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		logger.Error("source failed; retrying", "error", err, "in", wait.String())
		r.set(nil, err)
		if !sleep(ctx, wait) {
			return
		}
	}
}

func (m *Sources) runWorker(ctx context.Context, r *running, shard uint32, log Log, logger *slog.Logger) error {
	s := &r.def
	connector, err := m.open(s, shard, log)
	if err != nil {
		return err
	}
	writerID := strings.ToLower(rand.Text()[:13])
	set, build := settingsOf(s.spec), newBuilder(cursorKey(s.id), s.name, fallbackTopicOf(s.spec), m.o.Limits, writerID)
	if s.backing != nil {
		set.Observed = true
		build.forBackedTopic()
	}
	// Each Kafka offset is ingested only once, and producers may reuse an ID, so IDs are not deduplicated.
	build.verbatim = build.verbatim || s.spec.Kafka != nil
	w := newWorker(connector, log, NewCore(set, writerID), build, logger)
	w.ensureTopic = func(ctx context.Context, topic string) error { return m.o.Topics.Ensure(ctx, topic, shard, !s.spread) }
	if s.backing != nil {
		w.observer, w.ensureTopic = m.o.Observer(s.name), func(context.Context, string) error { return nil }
		w.observer.Stopped(nil) // clear the error reported by an earlier worker
	}
	r.set(w, nil)
	w.run(ctx)
	return nil
}

func (m *Sources) cluster() string {
	if m.o.Cluster == nil {
		return ""
	}
	return m.o.Cluster()
}

// open creates the connector for a source.
func (m *Sources) open(s *source, shard uint32, log Log) (Connector, error) {
	factory := m.o.Factories[s.spec.Kind()]
	if s.backing != nil {
		factory = m.o.BackedFactory
	}
	if factory == nil {
		return nil, errs.New(errs.Unsupported, "this build does not support source type %q", s.spec.Kind())
	}
	return factory(Environment{
		ID: s.id, Name: s.name, Shard: shard, Cluster: m.cluster(), From: s.from, Scopes: s.scopes, Limits: m.o.Limits, Validate: m.o.Validate, Encode: m.o.Encode, JSON: m.o.JSON, Reading: s.reading,
		Has:     func(topic, key string) bool { return m.o.Topics.Has(topic, key, shard) },
		Written: streamLister{log, s.name}, Backing: s.backing,
	}, s.spec)
}

// CursorSuffix ends the key of every source checkpoint stream. The keys of subscription checkpoints end with a number.
const CursorSuffix = "/source"

func cursorKey(id string) string { return id + CursorSuffix }

func settingsOf(s *resource.Source) Settings {
	return Settings{Resync: s.Rereads()}
}

// fallbackTopicOf returns the topic for the placeholders of events whose own topic name is invalid.
func fallbackTopicOf(s *resource.Source) string {
	const refused = "refused"
	return s.TopicOf(map[string]string{resource.NameSchema: refused, resource.NameTable: refused, resource.NameAggregateType: refused})
}

func (r *running) set(w *worker, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.worker, r.err = w, why
}

// sleep waits for d and returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
