package registry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// maxCountedFields limits the number of fields that are counted separately. Further violations are counted without a
// field.
const maxCountedFields = 1000

// ViolationCount counts the violations of one field in one schema version.
type ViolationCount struct {
	Schema, Topic, Type string
	Version             uint32
	Field, Rule         string
	// Written and Rejected count the invalid events that were written and rejected since this node started.
	Written, Rejected uint64
	// Last is the position of the last invalid event that was written. Time is the time of the last violation.
	Last string
	Time time.Time
}

type violationKey struct {
	schema, topic, kind string
	version             uint32
	field               string
}

// counts holds the violations seen on the shards that this node leads or has led.
type counts struct {
	mu  sync.Mutex
	all map[violationKey]*ViolationCount
}

// indexedViolation is a violation together with the event's indexes in its commit.
type indexedViolation struct {
	*EventViolation
	stream, event int
}

// addRejected counts a violation that caused a commit to be rejected.
func (c *counts) addRejected(call *event.Call, f indexedViolation, why error) {
	if call.Err == why { // the commit did not fail for another reason first
		c.tally(f, func(t *ViolationCount) { t.Rejected++ })
	}
}

func (c *counts) whenWritten(all []indexedViolation) func(*event.Call) {
	return func(call *event.Call) { c.addWritten(call, all) }
}

// addWritten counts the invalid events of a commit that was written.
func (c *counts) addWritten(call *event.Call, all []indexedViolation) {
	if call.Err != nil || call.Outcome.Duplicate || call.DryRun {
		return
	}
	at := call.Outcome.Position
	for _, f := range all {
		at.Offset = call.Outcome.Streams[f.stream].FirstOffset + uint64(f.event)
		c.tally(f, func(t *ViolationCount) { t.Written, t.Last = t.Written+1, at.String() })
	}
}

func (c *counts) tally(f indexedViolation, count func(*ViolationCount)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := violationKey{f.Schema, f.Topic, f.Type, f.Version, withoutIndexes(f.Field)}
	if f.Schema == "" {
		key.kind = "" // the appender chooses the type, so its cardinality is unbounded
	}
	if c.all[key] == nil && len(c.all) >= maxCountedFields {
		key = violationKey{schema: f.Schema, topic: f.Topic}
	}
	t := c.all[key]
	if t == nil {
		if c.all == nil {
			c.all = map[violationKey]*ViolationCount{}
		}
		t = &ViolationCount{Schema: key.schema, Topic: key.topic, Type: key.kind, Version: key.version, Field: key.field}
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

// ViolationCounts returns the violations counted since this node started, grouped by schema with the most frequent
// first.
func (b *Registry) ViolationCounts() []ViolationCount {
	b.counts.mu.Lock()
	defer b.counts.mu.Unlock()
	var all []ViolationCount
	for t := range maps.Values(b.counts.all) {
		all = append(all, *t)
	}
	slices.SortFunc(all, func(a, b ViolationCount) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(b.Written+b.Rejected, a.Written+a.Rejected),
			cmp.Compare(a.Version, b.Version), cmp.Compare(a.Field, b.Field))
	})
	return all
}
