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

// Options is what Sources are made of.
type Options struct {
	// Declared lists the resources of a kind; the channel is closed when any is another one.
	Declared func(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	// Factories are the other systems that this program can read, by their names in a declaration.
	Factories map[string]Factory
	// Truth is for topics that have their truth elsewhere; nil: this program can read none. Witness hears what the log has of such a topic.
	Truth   Factory
	Witness func(topic string) Witness
	Topics  Topics
	// Cluster gives the id that this cluster was founded with, which may be later than its nodes start; nil: there is none.
	Cluster func() string
	// Limits are those of commits.
	Limits *limits.Limits
	Logger *slog.Logger
	// Fits is Place.Fits.
	Fits func(topic, typ string, version uint32, contentType string, data []byte) error
	// Encode is Place.Encode.
	Encode func(topic, typ string, version uint32, contentType string, data []byte) (string, []byte)
	// JSON is Place.JSON.
	JSON func(*eventwire.View) []byte
	// Reading is how events are read by what is declared now; nil: as they are stored.
	Reading func() event.Reading
}

// Topics is where topics lie.
type Topics interface {
	// Shards are those that a topic lies on.
	Shards(topic string) []uint32
	// Has reports whether a stream lies on a shard.
	Has(topic, key string, shard uint32) bool
	// Ensure makes a topic on a shard, unless there is one, and fails where a source in that shard cannot write to it. Whole: all of the
	// topic must lie there.
	Ensure(ctx context.Context, topic string, shard uint32, whole bool) error
}

// Sources runs the sources whose topics lie on the shards that this node leads.
type Sources struct {
	o      Options
	uptake resource.Uptake // of the calls of Lead that are under way

	mu      sync.Mutex
	all     map[place]*running
	changed chan struct{} // closed when other sources live here
}

// place names a source in a shard.
type place struct {
	id    string
	shard uint32
}

// source is one that was declared.
type source struct {
	name, id string
	change   uint64
	paused   bool
	from     string
	scopes   []resource.Scope
	spread   bool // its topic may lie on several shards, with a worker in each
	spec     *resource.Source
	truth    *resource.KafkaTopic // what the topic has that the source brings in; nil: it is a declared source
	// reading is how the events are read that a topic is derived from, and mark that of the reading for their topics.
	reading event.Reading
	mark    uint64
}

// running is a source that lives here.
type running struct {
	of     source
	shard  uint32
	log    Log
	cancel context.CancelFunc
	done   chan struct{}

	supervisor *errs.Supervisor

	mu     sync.Mutex
	worker *worker // nil while there is none
	why    error   // there is none
}

// NewSources makes them; Lead has them work.
func NewSources(o Options) *Sources {
	return &Sources{o: o, all: map[place]*running{}, changed: make(chan struct{})}
}

// Lead runs the sources of a shard, beside its leader, until ctx ends.
func (m *Sources) Lead(ctx context.Context, shard uint32, log Log) {
	here := map[string]*running{}
	took, end := m.uptake.Begin()
	defer func() {
		end()
		for _, r := range here {
			r.cancel()
		}
		for _, r := range here {
			m.forget(shard, r)
		}
	}()
	for ctx.Err() == nil {
		declared, change, changed, reading := m.declaredNow()
		m.reconcile(ctx, here, m.sources(declared, reading, shard), shard, log)
		took(change)
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Taken waits until what was declared just now runs here, and nothing that was declared before.
func (m *Sources) Taken(ctx context.Context) {
	_, change, _ := m.o.Declared("")
	m.uptake.Wait(ctx, change)
}

// declaredNow lists what is declared, and how events are read by the same state of the declarations.
func (m *Sources) declaredNow() (all []resource.Resource, change uint64, changed <-chan struct{}, by event.Reading) {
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

// sources reads those that are declared and live in a shard. One that this version cannot read is left out, and said.
func (m *Sources) sources(declared []resource.Resource, by event.Reading, shard uint32) map[string]source {
	all := map[string]source{}
	for i := range declared {
		r := &declared[i]
		if r.Kind != resource.KindSource && r.Kind != resource.KindTopic {
			continue
		}
		spec, truth, err := sourceOf(r)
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
				spread: r.Shard == 0 && truth == nil, spec: spec, truth: truth,
			}
			if by != nil && spec.Events != nil {
				s.reading, s.mark = by, by.Mark(spec.Events.Reads)
			}
			all[r.ID] = s
		}
	}
	return all
}

// reconcile ends the sources that are not declared so any more, and then begins those that are: these go on from their cursors.
func (m *Sources) reconcile(ctx context.Context, here map[string]*running, want map[string]source, shard uint32, log Log) {
	ended := []*running{}
	for id, r := range here {
		if s, ok := want[id]; !ok || s.change != r.of.change || s.mark != r.of.mark || s.paused != r.of.paused || s.name != r.of.name {
			r.cancel()
			ended = append(ended, r)
			delete(here, id)
		}
	}
	for _, r := range ended {
		m.forget(shard, r)
	}
	for id, s := range want {
		if here[id] == nil {
			here[id] = m.start(ctx, s, shard, log)
		}
	}
}

// forget waits for the end of a source here.
func (m *Sources) forget(shard uint32, r *running) {
	<-r.done
	m.mu.Lock()
	defer m.mu.Unlock()
	if at := (place{r.of.id, shard}); m.all[at] == r {
		delete(m.all, at)
		m.tell()
	}
}

// tell says that other sources live here.
func (m *Sources) tell() {
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *Sources) start(ctx context.Context, s source, shard uint32, log Log) *running {
	say := m.o.Logger.With("source", s.name, "shard", shard)
	r := &running{of: s, shard: shard, log: log, done: make(chan struct{}), supervisor: errs.NewSupervisor(say)}
	ctx, r.cancel = context.WithCancel(ctx)
	m.mu.Lock()
	m.all[place{s.id, shard}] = r
	m.tell()
	m.mu.Unlock()
	if s.paused {
		close(r.done)
		return r
	}
	go func() {
		defer close(r.done)
		r.supervisor.Run(ctx, func(ctx context.Context) { m.run(ctx, r, say) })
	}()
	return r
}

// run runs a source until ctx is done or a panic stops it. If the source fails to start, run retries with backoff.
func (m *Sources) run(ctx context.Context, r *running, say *slog.Logger) {
	defer func() {
		r.set(nil, nil)
		if cause := r.supervisor.Err(); cause != nil && r.of.truth != nil {
			m.o.Witness(r.of.name).Stopped(cause)
		}
	}()
	defer errs.Contain(ctx)
	for wait := firstWait; ; wait = min(2*wait, maxWait) {
		err := m.once(ctx, r, r.shard, r.log, say)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		say.Error("source failed; retrying", "error", err, "in", wait.String())
		r.set(nil, err)
		if !sleep(ctx, wait) {
			return
		}
	}
}

func (m *Sources) once(ctx context.Context, r *running, shard uint32, log Log, say *slog.Logger) error {
	s := &r.of
	origin, err := m.open(s, shard, log)
	if err != nil {
		return err
	}
	me := strings.ToLower(rand.Text()[:13])
	set, build := settingsOf(s.spec), newBuilder(cursorKey(s.id), s.name, insteadOf(s.spec), m.o.Limits, me)
	if s.truth != nil {
		set.Witnessed = true
		build.witness()
	}
	// A place in Kafka comes once, and producers there may give an id twice.
	build.stands = build.stands || s.spec.Kafka != nil
	w := newWorker(origin, log, NewCore(set, me), build, say)
	w.admit = func(ctx context.Context, topic string) error { return m.o.Topics.Ensure(ctx, topic, shard, !s.spread) }
	if s.truth != nil {
		w.witness, w.admit = m.o.Witness(s.name), func(context.Context, string) error { return nil }
		w.witness.Stopped(nil) // what an earlier worker has said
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

// open makes the origin that is declared.
func (m *Sources) open(s *source, shard uint32, log Log) (Origin, error) {
	make := m.o.Factories[s.spec.Kind()]
	if s.truth != nil {
		make = m.o.Truth
	}
	if make == nil {
		return nil, errs.New(errs.Unsupported, "this build does not support source type %q", s.spec.Kind())
	}
	return make(Place{
		ID: s.id, Name: s.name, Shard: shard, Cluster: m.cluster(), From: s.from, Scopes: s.scopes, Limits: m.o.Limits, Fits: m.o.Fits, Encode: m.o.Encode, JSON: m.o.JSON, Reading: s.reading,
		Has:     func(topic, key string) bool { return m.o.Topics.Has(topic, key, shard) },
		Written: written{log, s.name}, Truth: s.truth,
	}, s.spec)
}

// CursorSuffix ends the names of the streams that have the cursors of sources. Those of subscriptions end with a number.
const CursorSuffix = "/source"

func cursorKey(id string) string { return id + CursorSuffix }

func settingsOf(s *resource.Source) Settings {
	return Settings{Resync: s.Rereads()}
}

// insteadOf is the topic of events whose own cannot be one.
func insteadOf(s *resource.Source) string {
	const refused = "refused"
	return s.TopicOf(map[string]string{resource.NameSchema: refused, resource.NameTable: refused, resource.NameAggregateType: refused})
}

func (r *running) set(w *worker, why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.worker, r.why = w, why
}

// sleep reports whether the time has passed.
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
