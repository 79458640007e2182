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

// planned is what may come to be declared.
type planned []resource.Resource

func (planned) Refresh(context.Context) error { return nil }
func (planned) Change() uint64                { return 1 }
func (p planned) Declared(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return p, 1, nil
}

// ReadingBy is the reading by schemas that may not be declared yet.
func ReadingBy(all []resource.Resource) Reading {
	return New(planned(all), slog.New(slog.DiscardHandler)).Reading()
}

// below are events of versions before one.
type below uint32

// Match implements event.Predicate.
func (n below) Match(_ []byte, v *eventwire.View) (bool, error) {
	return eventwire.ViewVersion(v.Event) < uint32(n), nil
}

// String is the same for another node.
func (n below) String() string { return fmt.Sprintf("schema_version < %d", uint32(n)) }

// Below reports whether there are events of a schema that have an older version.
func Below(ctx context.Context, log Events, c *Contract, version uint32) (found bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, trialFor)
	defer cancel()
	err = search(ctx, log, c, below(version), false, 1, func(*eventwire.View) { found = true })
	if ctx.Err() != nil {
		return true, nil // they are rare, and may be there
	}
	return found, err
}

// typed are events whose types are written so, of those that where wants; nil: all. A log also finds other names that types
// have now.
type typed struct {
	types [][]byte
	where event.Predicate
}

// Match implements event.Predicate.
func (p typed) Match(recorded []byte, v *eventwire.View) (bool, error) {
	if !among(p.types, v.Type) || p.where == nil {
		return among(p.types, v.Type), nil
	}
	return p.where.Match(recorded, v)
}

// String is the same for another node.
func (p typed) String() string {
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

// Named gives the place of an event whose type is written so, whatever other names that has; empty: there is none.
func Named(ctx context.Context, log Events, topic, typ string) (place string, err error) {
	ctx, cancel := context.WithTimeout(ctx, trialFor)
	defer cancel()
	c := &Contract{Spec: &resource.EventSchema{Topic: topic, Type: typ}}
	err = search(ctx, log, c, nil, false, 1, func(v *eventwire.View) { place = placeIn(c, v) })
	if ctx.Err() != nil {
		return place, nil // among many by other names there is none, or hardly one
	}
	return place, err
}

// Change is the number of the newest change that the reading knows.
func (r Reading) Change() uint64 { return r.by.change }

// Mark differs between two readings where events of some topics may be read in another way; 0: they are read as they are
// stored.
func (r Reading) Mark(topics func(topic string) bool) (mark uint64) {
	for c := range r.by.forming(topics) {
		h := fnv.New64a()
		_, _ = h.Write(strconv.AppendUint([]byte(c.id+" "), c.change, 10))
		mark += h.Sum64() // in any order
	}
	return mark
}

// Since reports whether events of some topics may be read in another way since a change.
func (r Reading) Since(topics func(topic string) bool, change uint64) bool {
	for c := range r.by.forming(topics) {
		if c.change > change {
			return true
		}
	}
	return false
}

// Forms reports whether events are read in another way than they are stored.
func (c *Contract) Forms() bool { return len(c.steps)+len(c.Spec.Aliases) > 0 || c.hasMessages() }

// forming yields the schemas by which events of some topics are read in another way than they are stored.
func (e *edition) forming(topics func(topic string) bool) iter.Seq[*Contract] {
	return func(yield func(*Contract) bool) {
		for name, t := range e.topics {
			if !topics(name) {
				continue
			}
			for kind, c := range t.types {
				if kind == c.Spec.Type && c.Forms() && !yield(c) {
					return
				}
			}
		}
	}
}

// Data gives an event's data as JSON for expressions, where they are a Protobuf message; nil: they are none, or no
// schema describes it.
func (r Reading) Data(v *eventwire.View) []byte { return r.by.text(v, true) }

// Is reports whether an event has one of some types, by whatever name.
func (r Reading) Is(v *eventwire.View, types [][]byte) bool {
	if among(types, v.Type) {
		return true
	}
	t := r.by.topics[string(v.Topic)]
	if t == nil || !t.migrates {
		return false
	}
	c := t.types[string(v.Type)]
	return c != nil && slices.ContainsFunc(types, func(one []byte) bool { return t.types[string(one)] == c })
}

// Leads reports whether events of a type and version are migrated for who reads some versions alone.
func (r Reading) Leads(topic, typ []byte, version uint32, reads func(typ []byte, version uint32) bool) bool {
	t := r.by.topics[string(topic)]
	if t == nil || !t.migrates || t.types[string(typ)] == nil {
		return false
	}
	_, found := t.types[string(typ)].target(typ, version, reads)
	return found
}

// Names adds to types of event the other names that they have in a topic, or in any for an empty one: a type and its
// aliases are one.
func (r Reading) Names(topic []byte, types [][]byte) [][]byte {
	if len(topic) > 0 {
		return r.by.topics[string(topic)].names(types, types)
	}
	all := types
	for _, t := range r.by.topics {
		all = t.names(types, all)
	}
	return all
}

// Names is that of Reading, by what is declared now.
func (b *Book) Names(topic []byte, types [][]byte) [][]byte { return b.Reading().Names(topic, types) }

// names adds to others the names that some types have here.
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
			if !among(others, name) {
				others = append(slices.Clip(others), name)
			}
		}
	}
	return others
}

func among(all [][]byte, one []byte) bool {
	return slices.ContainsFunc(all, func(other []byte) bool { return bytes.Equal(one, other) })
}
