package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// mostCounted bounds how many fields are counted apart. What else does not fit is counted under no field.
const mostCounted = 1000

// Tally counts the events of a schema's version that did not fit in one field.
type Tally struct {
	Schema, Topic, Type string
	Version             uint32
	Field, Rule         string
	// Written and Refused count the events, since this node began to count.
	Written, Refused uint64
	// Last is the position of the last one that was written, and Time when any was.
	Last string
	Time time.Time
}

type tallied struct {
	schema, topic, kind string
	version             uint32
	field               string
}

// counts is what did not fit while shards were led here.
type counts struct {
	mu  sync.Mutex
	all map[tallied]*Tally
}

// counted is a fault of an event, by the event's place in its commit.
type counted struct {
	*Fault
	stream, event int
}

// refused counts an event of a commit that was refused for it.
func (c *counts) refused(call *event.Call, f counted, why error) {
	if call.Err == why { // nothing else came before
		c.tally(f, func(t *Tally) { t.Refused++ })
	}
}

func (c *counts) whenWritten(all []counted) func(*event.Call) {
	return func(call *event.Call) { c.written(call, all) }
}

// written counts events that do not fit and were written all the same.
func (c *counts) written(call *event.Call, all []counted) {
	if call.Err != nil || call.Outcome.Repeated || call.Try {
		return
	}
	at := call.Outcome.Position
	for _, f := range all {
		at.Offset = call.Outcome.Streams[f.stream].FirstOffset + uint64(f.event)
		c.tally(f, func(t *Tally) { t.Written, t.Last = t.Written+1, at.String() })
	}
}

func (c *counts) tally(f counted, count func(*Tally)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := tallied{f.Schema, f.Topic, f.Type, f.Version, withoutIndexes(f.Field)}
	if f.Schema == "" {
		key.kind = "" // whoever appends chooses it
	}
	if c.all[key] == nil && len(c.all) >= mostCounted {
		key = tallied{schema: f.Schema, topic: f.Topic}
	}
	t := c.all[key]
	if t == nil {
		if c.all == nil {
			c.all = map[tallied]*Tally{}
		}
		t = &Tally{Schema: key.schema, Topic: key.topic, Type: key.kind, Version: key.version, Field: key.field}
		c.all[key] = t
	}
	if t.Time = time.Now(); key.field != "" && f.Schema != "" {
		t.Rule = f.Rule
	}
	count(t)
}

// withoutIndexes makes one field of all items of a list: data.items[].price.
func withoutIndexes(field string) string {
	plain, within := make([]byte, 0, len(field)), false
	for i := range len(field) {
		switch c := field[i]; {
		case c == ']':
			within = false
		case within && '0' <= c && c <= '9':
			continue
		default:
			within = c == '['
		}
		plain = append(plain, field[i])
	}
	return string(plain)
}

// Tallies lists what did not fit since this node began to count, the most frequent first.
func (b *Book) Tallies() []Tally {
	b.counts.mu.Lock()
	defer b.counts.mu.Unlock()
	var all []Tally
	for t := range maps.Values(b.counts.all) {
		all = append(all, *t)
	}
	slices.SortFunc(all, func(a, b Tally) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(b.Written+b.Refused, a.Written+a.Refused),
			cmp.Compare(a.Version, b.Version), cmp.Compare(a.Field, b.Field))
	})
	return all
}
