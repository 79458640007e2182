package registry

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"iter"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// plannedStore is a Store for resources that have not been applied yet.
type plannedStore []resource.Resource

func (plannedStore) Refresh(context.Context) error { return nil }
func (plannedStore) ResourceVersion() uint64       { return 1 }
func (p plannedStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return p, 1, nil
}

// SchemaViewOf returns the SchemaView for a set of resources that may not have been applied yet.
func SchemaViewOf(all []resource.Resource) SchemaView {
	return New(plannedStore(all), slog.New(slog.DiscardHandler)).View()
}

// versionBelow is a predicate that matches the events older than a version.
type versionBelow uint32

// Match implements event.Predicate.
func (n versionBelow) Match(_ []byte, v *eventwire.View) (bool, error) {
	return eventwire.ViewVersion(v.Event) < uint32(n), nil
}

// String returns the equivalent expression, for evaluation on another node.
func (n versionBelow) String() string { return fmt.Sprintf("schema_version < %d", uint32(n)) }

// HasEventsBelow reports whether a schema has stored events older than the given version.
func HasEventsBelow(ctx context.Context, log Events, c *Schema, version uint32) (found bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	err = search(ctx, log, c, versionBelow(version), false, 1, func(*eventwire.View) { found = true })
	if ctx.Err() != nil {
		return true, nil // the search timed out, so assume that they exist
	}
	return found, err
}

// storedTypeIs is a predicate that matches events by their stored type and by where, if it is not nil. It is needed
// because the log's own type filter also matches aliases.
type storedTypeIs struct {
	types [][]byte
	where event.Predicate
}

// Match implements event.Predicate.
func (p storedTypeIs) Match(recorded []byte, v *eventwire.View) (bool, error) {
	if !containsName(p.types, v.Type) || p.where == nil {
		return containsName(p.types, v.Type), nil
	}
	return p.where.Match(recorded, v)
}

// String returns the equivalent expression, for evaluation on another node.
func (p storedTypeIs) String() string {
	names := make([]string, len(p.types))
	for i, name := range p.types {
		names[i] = strconv.Quote(string(name))
	}
	text := "type in [" + strings.Join(names, ", ") + "]"
	if p.where != nil {
		text += fmt.Sprintf(" && %s", p.where)
	}
	return text
}

// FindEventOfType describes an event whose stored type is exactly typ, ignoring aliases. It returns "" if there is
// none.
func FindEventOfType(ctx context.Context, log Events, topic, typ string) (location string, err error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	c := &Schema{Spec: &resource.EventSchema{Topic: topic, Type: typ}}
	err = search(ctx, log, c, nil, false, 1, func(v *eventwire.View) { location = describeEvent(c, v) })
	if ctx.Err() != nil {
		return location, nil // the search timed out among aliased events, so there are few or none
	}
	return location, err
}

// ResourceVersion returns the resource version that the reading is based on.
func (r SchemaView) ResourceVersion() uint64 { return r.snapshot.change }

// Fingerprint returns a fingerprint of the schemas that transform the events of the selected topics on read. It is 0 if
// the events are read as stored.
func (r SchemaView) Fingerprint(topics func(topic string) bool) (mark uint64) {
	for id, changed := range r.snapshot.transforming(topics) {
		h := fnv.New64a()
		_, _ = h.Write(strconv.AppendUint([]byte(id+" "), changed, 10))
		mark += h.Sum64() // addition makes the order irrelevant
	}
	return mark
}

// ChangedSince reports whether a schema that transforms the events of the selected topics has changed after the given
// resource version.
func (r SchemaView) ChangedSince(topics func(topic string) bool, change uint64) bool {
	for _, changed := range r.snapshot.transforming(topics) {
		if changed > change {
			return true
		}
	}
	return false
}

// Transforms reports whether the schema changes events on read, through migrations, aliases or Protobuf conversion.
func (c *Schema) Transforms() bool { return len(c.steps)+len(c.Spec.Aliases) > 0 || c.hasMessages() }

// transforming yields the ID and the version of each resource that changes how the selected topics are read.
func (e *snapshot) transforming(topics func(topic string) bool) iter.Seq2[string, uint64] {
	return func(yield func(string, uint64) bool) {
		for name, d := range e.described {
			if topics(name) && !yield(d.id, d.change) {
				return
			}
		}
		for name, t := range e.topics {
			if !topics(name) {
				continue
			}
			for kind, c := range t.types {
				if kind == c.Spec.Type && c.Transforms() && !yield(c.id, c.change) {
					return
				}
			}
		}
	}
}

// DataAsJSON returns an event's Protobuf payload as JSON for expressions. It returns nil if the payload is not Protobuf
// or has no schema.
func (r SchemaView) DataAsJSON(v *eventwire.View) []byte { return r.snapshot.payloadJSON(v, true) }

// HasType reports whether an event has one of the given types or an alias of one.
func (r SchemaView) HasType(v *eventwire.View, types [][]byte) bool {
	if containsName(types, v.Type) {
		return true
	}
	t := r.snapshot.topics[string(v.Topic)]
	if t == nil || !t.migrates {
		return false
	}
	c := t.types[string(v.Type)]
	return c != nil && slices.ContainsFunc(types, func(one []byte) bool { return t.types[string(one)] == c })
}

// CanMigrate reports whether events of a type and version are migrated for a reader that accepts only the versions for
// which reads is true.
func (r SchemaView) CanMigrate(topic, typ []byte, version uint32, reads func(typ []byte, version uint32) bool) bool {
	t := r.snapshot.topics[string(topic)]
	if t == nil || !t.migrates || t.types[string(typ)] == nil {
		return false
	}
	_, found := t.types[string(typ)].target(typ, version, reads)
	return found
}

// WithAliases returns types together with their aliases in a topic, or in all topics if topic is empty.
func (r SchemaView) WithAliases(topic []byte, types [][]byte) [][]byte {
	if len(topic) > 0 {
		return r.snapshot.topics[string(topic)].names(types, types)
	}
	all := types
	for _, t := range r.snapshot.topics {
		all = t.names(types, all)
	}
	return all
}

// WithAliases calls SchemaView.WithAliases with the current schemas.
func (b *Registry) WithAliases(topic []byte, types [][]byte) [][]byte {
	return b.View().WithAliases(topic, types)
}

// names appends to others all names that the given types have in this topic.
func (t *topic) names(types, others [][]byte) [][]byte {
	if t == nil || !t.migrates {
		return others
	}
	for _, one := range types {
		c := t.types[string(one)]
		if c == nil {
			continue
		}
		for _, name := range c.names() {
			if !containsName(others, name) {
				others = append(slices.Clip(others), name)
			}
		}
	}
	return others
}

func containsName(all [][]byte, one []byte) bool {
	return slices.ContainsFunc(all, func(other []byte) bool { return bytes.Equal(one, other) })
}
