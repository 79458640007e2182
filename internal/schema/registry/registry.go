package registry

import (
	"context"
	"encoding/base64"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// Store holds the resources. The meta group implements it.
type Store interface {
	// Refresh waits until all changes made on any node before the call are visible on this node.
	Refresh(ctx context.Context) error
	// ResourceVersion returns the latest resource version visible on this node. It is called for every append.
	ResourceVersion() uint64
	// Resources returns the resources of a kind and the latest resource version. The channel is closed on the next
	// change.
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
}

// Registry holds the compiled form of all registered schemas. It is safe for concurrent use.
type Registry struct {
	store     Store
	logger    *slog.Logger
	cached    atomic.Pointer[snapshot]
	rebuildMu sync.Mutex
	counts    counts
}

// New returns a Registry that reads its schemas from s.
func New(s Store, l *slog.Logger) *Registry {
	b := &Registry{store: s, logger: l}
	b.cached.Store(&snapshot{})
	return b
}

// snapshot is the immutable set of schemas at one resource version.
type snapshot struct {
	change uint64
	topics map[string]*topic
	// described has the descriptor sets by topic.
	described map[string]*Descriptors
	// messages is set if any schema or descriptor set describes a Protobuf message.
	messages bool
}

// topic holds the schemas of one topic.
type topic struct {
	required bool
	// migrates is set if any event type has migrations or aliases.
	migrates bool
	// types maps each event type and alias to its schema.
	types map[string]*Schema
	// messages has the Protobuf messages of the schemas, by their full names.
	messages map[string]*schema.Message
}

// Schema is a compiled schema resource with all its versions and migrations.
type Schema struct {
	Name     string
	Spec     *resource.EventSchema
	id       string
	change   uint64
	versions map[uint32]Form
	// steps holds the migrations, keyed by the version that they migrate from.
	steps map[uint32]step
	// panicked is set if compiling a stored schema panicked. Every validation and migration then fails with it.
	panicked *schema.Violation
}

// Form is the compiled definition of one schema version.
type Form interface {
	// Check validates data and returns the violation, or nil if it is valid.
	Check(data []byte) *schema.Violation
	// Fields returns the top-level fields that the definition declares.
	Fields() []string
}

// current returns the snapshot for the latest resource version, building it if necessary.
func (b *Registry) current() *snapshot {
	if e := b.cached.Load(); e.change == b.store.ResourceVersion() {
		return e
	}
	b.rebuildMu.Lock()
	defer b.rebuildMu.Unlock()
	was := b.cached.Load()
	if was.change == b.store.ResourceVersion() {
		return was
	}
	e := b.rebuild(was)
	b.cached.Store(e)
	return e
}

// rebuild builds a new snapshot, reusing the unchanged schemas of the previous one.
func (b *Registry) rebuild(was *snapshot) *snapshot {
	all, change, _ := b.store.Resources("")
	e := &snapshot{change: change, topics: map[string]*topic{}, described: map[string]*Descriptors{}}
	known := map[string]*Schema{}
	for _, t := range was.topics {
		for _, c := range t.types {
			known[c.id] = c
		}
	}
	for i := range all {
		switch r := &all[i]; r.Kind {
		case resource.KindTopic:
			if body, err := resource.Parse(r.Kind, r.Version().Spec); err == nil &&
				body.(*resource.Topic).Schemas == resource.Required {
				e.topic(r.Name).required = true
			}
		case resource.KindDescriptors:
			if err := e.addDescriptors(r, was); err != nil {
				b.logger.Error("ignoring descriptors that this version does not support; upgrade the node",
					"topic", r.Name, "error", err)
			}
		case resource.KindSchema:
			c := known[r.ID]
			if c == nil || c.change != r.Version().Change || c.Name != r.Name {
				var err error
				if c, err = compileResource(r); err != nil {
					b.logger.Error("ignoring a schema that this version does not support; upgrade the node",
						"schema", r.Name, "error", err)
					continue
				}
			}
			e.topic(c.Spec.Topic).add(c)
			e.messages = e.messages || c.hasMessages()
		}
	}
	return e
}

func (e *snapshot) topic(name string) *topic {
	t := e.topics[name]
	if t == nil {
		t = &topic{types: map[string]*Schema{}, messages: map[string]*schema.Message{}}
		e.topics[name] = t
	}
	return t
}

func (t *topic) add(c *Schema) {
	t.types[c.Spec.Type] = c
	for _, name := range c.Spec.Aliases {
		t.types[name] = c
	}
	t.addMessages(c)
	t.migrates = t.migrates || len(c.steps)+len(c.Spec.Aliases) > 0
}

func compileResource(r *resource.Resource) (*Schema, error) {
	spec, err := r.Schema()
	if err != nil {
		return nil, err
	}
	c, problems := Compile(r.Name, spec)
	if i := slices.IndexFunc(problems, func(m schema.Violation) bool { return m.Panic != nil }); i >= 0 {
		c.panicked = &schema.Violation{Field: "data", Rule: "cannot be validated: " + problems[i].Error(), Panic: problems[i].Panic}
	} else if len(problems) > 0 {
		return nil, &problems[0]
	}
	c.id, c.change = r.ID, r.Version().Change
	return c, nil
}

// Compile compiles a schema resource. Each returned problem has the path of the invalid field in the resource.
func Compile(name string, spec *resource.EventSchema) (*Schema, []schema.Violation) {
	c := &Schema{Name: name, Spec: spec, versions: map[uint32]Form{}, steps: map[uint32]step{}}
	var problems []schema.Violation
	before := uint32(0)
	for _, number := range spec.VersionNumbers() {
		v, _ := spec.Version(number)
		form, wrong := formOf(&v)
		for _, m := range wrong {
			m.Field = join(versionPath(number), m.Field)
			problems = append(problems, m)
		}
		c.versions[number] = form
		if v.Migrate != nil {
			by, wrong := migrationOf(v.Migrate)
			for _, m := range wrong {
				m.Field = join(versionPath(number)+".migrate", m.Field)
				problems = append(problems, m)
			}
			c.steps[before] = step{number, by}
		}
		before = number
	}
	return c, problems
}

func formOf(v *resource.SchemaVersion) (Form, []schema.Violation) {
	if len(v.JSON) > 0 {
		refs := map[string][]byte{}
		for name, doc := range v.Refs {
			refs[name] = doc
		}
		s, wrong := schema.ParseJSON(v.JSON, refs)
		for i := range wrong {
			wrong[i].Field = join("json", wrong[i].Field)
		}
		return jsonForm{s}, wrong
	}
	wrong := func(field string, err error) []schema.Violation {
		return []schema.Violation{{Field: field, Rule: errs.As(err).Message, Panic: panicIn(err)}}
	}
	text, err := base64.StdEncoding.DecodeString(v.Descriptors)
	if err != nil {
		return nil, wrong("descriptors", errs.New(errs.Invalid, "is not valid base64; use @ followed by the file name"))
	}
	set, err := schema.Parse(text)
	if err != nil {
		return nil, wrong("descriptors", err)
	}
	m, ok := set.Message(v.Message)
	if !ok {
		_, err := set.Subset(v.Message)
		return nil, wrong("message", err)
	}
	return messageForm{m}, nil
}

// panicIn returns err if it is a recovered panic, and nil otherwise.
func panicIn(err error) error {
	if errs.AsPanic(err) == nil {
		return nil
	}
	return err
}

// names returns the event type and its aliases.
func (c *Schema) names() [][]byte {
	all := [][]byte{[]byte(c.Spec.Type)}
	for _, name := range c.Spec.Aliases {
		all = append(all, []byte(name))
	}
	return all
}

func (c *Schema) hasMessages() bool {
	for _, form := range c.versions {
		if _, is := form.(messageForm); is {
			return true
		}
	}
	return false
}

// Versions returns the schema's version numbers in ascending order.
func (c *Schema) Versions() []uint32 { return slices.Sorted(maps.Keys(c.versions)) }

// refreshTimeout limits how long a commit waits for schemas that the shard's log refers to but that this node has not
// loaded yet.
const refreshTimeout = 5 * time.Second

// snapshotAtLeast returns a snapshot that is at least as new as the given resource version. If even the meta group has
// no such version, it was lost together with the resources, and the latest available schemas apply.
func (b *Registry) snapshotAtLeast(change uint64) (*snapshot, error) {
	e := b.current()
	if e.change >= change {
		return e, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), refreshTimeout)
	defer cancel()
	if err := b.store.Refresh(ctx); err != nil {
		return nil, errs.New(errs.NoLeader,
			"this node has not loaded the shard's current schemas yet; nothing was written: retry (%w)", err)
	}
	return b.current(), nil
}
