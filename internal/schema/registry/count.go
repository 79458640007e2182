package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// maxCounted limits the number of fields that are counted separately. Further violations are counted without a field.
const maxCounted = 1000

// Tally counts the violations of one field in one schema version.
type Tally struct {
	Schema, Topic, Type string
	Version             uint32
	Field, Rule         string
	// Written and Refused count the invalid events that were written and rejected since this node started.
	Written, Refused uint64
	// Last is the position of the last invalid event that was written. Time is the time of the last violation.
	Last string
	Time time.Time
}

type tallyKey struct {
	schema, topic, kind string
	version             uint32
	field               string
}

// counts holds the violations seen on the shards that this node leads or has led.
type counts struct {
	mu  sync.Mutex
	all map[tallyKey]*Tally
}

// counted is a violation together with the event's indexes in its commit.
type counted struct {
	*EventViolation
	stream, event int
}

// refused counts a violation that caused a commit to be rejected.
func (c *counts) refused(call *event.Call, f counted, why error) {
	if call.Err == why { // the commit did not fail for another reason first
		c.tally(f, func(t *Tally) { t.Refused++ })
	}
}

func (c *counts) whenWritten(all []counted) func(*event.Call) {
	return func(call *event.Call) { c.written(call, all) }
}

// written counts the invalid events of a commit that was written.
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
	key := tallyKey{f.Schema, f.Topic, f.Type, f.Version, withoutIndexes(f.Field)}
	if f.Schema == "" {
		key.kind = "" // the appender chooses the type, so its cardinality is unbounded
	}
	if c.all[key] == nil && len(c.all) >= maxCounted {
		key = tallyKey{schema: f.Schema, topic: f.Topic}
	}
	t := c.all[key]
	if t == nil {
		if c.all == nil {
			c.all = map[tallyKey]*Tally{}
		}
		t = &Tally{Schema: key.schema, Topic: key.topic, Type: key.kind, Version: key.version, Field: key.field}
		c.all[key] = t
	}
	if t.Time = time.Now(); key.field != "" && f.Schema != "" {
		t.Rule = f.Rule
	}
	count(t)
}

// withoutIndexes removes the list indexes from a path, which gives for example data.items[].price.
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

// Tallies returns the violations counted since this node started, grouped by schema with the most frequent first.
func (b *Registry) Tallies() []Tally {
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
