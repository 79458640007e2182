package exprcheck

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// Sources has everything that declares the types of one topic. Any field may be empty.
type Sources struct {
	// Candidate is the build that is being rehearsed, started or attached.
	Candidate *declared.Build
	Running   []declared.Build
	// Record is the stored form of an evolution.Record.
	Record      []byte
	Schemas     []*resource.EventSchema
	Descriptors *resource.Descriptors
	// Derivations has the sources that derive the topic from others.
	Derivations []*resource.Declaration

	onlyCandidate bool
}

// Catalog holds the types of all topics, which it decodes on first use. It is not safe for concurrent use.
type Catalog struct {
	sources map[string]*Sources
	topics  map[string]*topic
}

// NewCatalog returns the Catalog for the sources of each topic.
func NewCatalog(sources map[string]*Sources) *Catalog {
	return &Catalog{sources: sources, topics: map[string]*topic{}}
}

// OfCandidate returns a Catalog in which the candidate's kinds have no other build.
func (c *Catalog) OfCandidate() *Catalog {
	sources := map[string]*Sources{}
	for name, s := range c.sources {
		sources[name] = s
		if s.Candidate != nil {
			sources[name] = &Sources{
				Candidate: s.Candidate, Schemas: s.Schemas, Descriptors: s.Descriptors, onlyCandidate: true,
			}
		}
	}
	return NewCatalog(sources)
}

// topic returns the types of a topic, which need not exist.
func (c *Catalog) topic(name string) *topic {
	if c.topics[name] != nil {
		return c.topics[name]
	}
	t := &topic{name: name, schemas: map[string]*eventSchema{}}
	if s := c.sources[name]; s != nil {
		t.Sources = *s
	}
	for _, spec := range t.Schemas {
		s := newEventSchema(spec)
		for _, name := range append([]string{spec.Type}, spec.Aliases...) {
			t.schemas[name] = s
		}
	}
	if t.Descriptors != nil {
		t.messages = decodeSet(t.Descriptors.Descriptors)
	}
	record, err := evolution.Read(t.Record)
	if err != nil { // the start of a build reports it
		record = &evolution.Record{}
	}
	t.addInputs(record)
	c.topics[name] = t // first, because sources that are not validated yet may form a cycle
	c.inherit(t)
	return t
}

// Reads reports whether the expressions of a resource receive the events or states of a topic.
func Reads(d *resource.Declaration, topic string) bool {
	switch body := d.Body.(type) {
	case *resource.Unique:
		return body.Topic == topic
	case *resource.EventSchema:
		return body.Topic == topic
	}
	return d.Reads(topic)
}

// topicsOf returns the topics that a resource selects. A pattern also stands for the topics without types.
func (c *Catalog) topicsOf(d *resource.Declaration, patterns []string) (topics []*topic) {
	names := slices.Clone(patterns)
	for name := range c.sources {
		if d.Reads(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		topics = append(topics, c.topic(name))
	}
	return topics
}

// eventSchema is a schema resource with the type of each version.
type eventSchema struct {
	*resource.EventSchema
	types map[uint32]*declared.Type
}

func newEventSchema(spec *resource.EventSchema) *eventSchema {
	s := &eventSchema{spec, map[uint32]*declared.Type{}}
	for _, number := range spec.VersionNumbers() {
		v, _ := spec.Version(number)
		if len(v.JSON) > 0 {
			s.types[number], _ = declared.Parse(v.JSON) // the registry reports an invalid one
		} else {
			s.types[number] = messageType(decodeSet(v.Descriptors), v.Message)
		}
	}
	return s
}

// migrationsFrom returns the migrations that an event of a version passes through, and the resulting version.
func (s *eventSchema) migrationsFrom(version uint32) (steps []*resource.Migration, target uint32) {
	previous := uint32(0)
	for _, number := range s.VersionNumbers() {
		if v, _ := s.Version(number); v.Migrate != nil && previous == version {
			steps = append(steps, v.Migrate)
			version = number
		}
		previous = number
	}
	return steps, version
}

// decodeSet returns the descriptor set of a resource, or nil if it is invalid, which the registry reports.
func decodeSet(text string) *schema.Set {
	encoded, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	set, _ := schema.Parse(encoded)
	return set
}

func messageType(set *schema.Set, name string) *declared.Type {
	m, exists := set.Message(name)
	if !exists {
		return nil
	}
	return declared.FromMessage(m.Descriptor())
}

// message returns the type of the message in the topic's descriptor set that describes an event type, or nil.
func (t *topic) message(eventType string) *declared.Type {
	if t.messages == nil {
		return nil
	}
	var matches []string
	for _, name := range t.messages.MessageNames() {
		if name == eventType {
			return messageType(t.messages, name)
		}
		if name[strings.LastIndexByte(name, '.')+1:] == eventType {
			matches = append(matches, name)
		}
	}
	if len(matches) != 1 {
		return nil
	}
	return messageType(t.messages, matches[0])
}

// maxMessages limits the messages in the result of anyMessage, each of which is converted with all that it contains.
const maxMessages = 200

// anyMessage returns the union of the messages in the topic's descriptor set, or nil.
func (t *topic) anyMessage() *declared.Type {
	if t.messages == nil {
		return nil
	}
	names := slices.DeleteFunc(slices.Clone(t.messages.MessageNames()), func(name string) bool {
		return strings.HasPrefix(name, "google.protobuf.")
	})
	if len(names) == 0 || len(names) > maxMessages {
		return nil
	}
	var types []*declared.Type
	for _, name := range names {
		types = append(types, messageType(t.messages, name))
	}
	return declared.Union(types...)
}
