package meta

import (
	"maps"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/resource"
)

// summary holds the totals and indexes that would otherwise take a scan of the state for each command. It is derived
// from the state and never stored. Like the state, it is immutable once published, so its maps are replaced.
type summary struct {
	// of holds the versions of the state's maps that the other fields describe.
	of struct {
		topics    ordered.Map[Topic]
		cursors   ordered.Map[Cursor]
		resources ordered.Map[resource.Resource]
		dropped   ordered.Map[[]uint32]
		viewed    ordered.Set
		access    authz.State
	}

	bytes       int                            // upper bound for the state's encoded size
	specBytes   int                            // total size of all versions of all resources
	byShard     map[uint32]ordered.Set         // the topics of each shard
	kafkaBacked map[string]uint32              // the shard of each Kafka-backed topic
	deleting    map[string][]uint32            // the deleted topics that shards have not removed yet
	forWorkers  ordered.Map[resource.Resource] // see WorkerView
	actionKinds int                            // the number of kinds that have a subscription for their actions
	audit       auditSummary
	resourceIDs multiset
	eventTypes  multiset // the event types that schemas describe; see describedTypes
}

// summarize brings the state's summary up to date and returns it. The cost depends on what has changed since the last
// call. It must not be called on a published state, whose summary is already current.
func (s *state) summarize() *summary {
	x := &s.summary
	ordered.Diff(x.of.topics, s.Topics, x.countTopic)
	ordered.Diff(x.of.cursors, s.Cursors, func(name string, c *Cursor, sign int) { x.bytes += sign * cursorBytes(name, c) })
	ordered.Diff(x.of.resources, s.Resources, x.countResource)
	ordered.Diff(x.of.dropped, s.Dropped, func(name string, left *[]uint32, sign int) {
		if len(*left) > 0 {
			x.deleting = withEntry(x.deleting, name, *left, sign > 0)
		}
	})
	ordered.Diff(x.of.viewed, s.ViewedTopics, func(name string, _ *struct{}, sign int) { x.bytes += sign * (itemOverhead + len(name)) })
	x.bytes += s.Access.Growth(x.of.access)
	x.of.topics, x.of.cursors, x.of.resources, x.of.dropped, x.of.viewed, x.of.access = s.Topics, s.Cursors, s.Resources, s.Dropped, s.ViewedTopics, s.Access
	return x
}

// countTopic adds a topic to the summary if sign is 1, and subtracts it if sign is -1.
func (x *summary) countTopic(name string, t *Topic, sign int) {
	x.bytes += sign * topicBytes(name, t)
	for _, shard := range t.shards() {
		names := x.byShard[shard]
		if sign > 0 {
			names.Set(name, struct{}{})
		} else {
			names.Delete(name)
		}
		x.byShard = withEntry(x.byShard, shard, names, names.Len() > 0)
	}
	if t.Kafka != "" {
		x.kafkaBacked = withEntry(x.kafkaBacked, name, t.Shard, sign > 0)
	}
}

// countResource is like countTopic for a resource.
func (x *summary) countResource(key string, r *resource.Resource, sign int) {
	x.bytes += sign * resourceBytes(r)
	for i := range r.Versions {
		x.specBytes += sign * len(r.Versions[i].Spec)
	}
	if sign < 0 {
		x.forWorkers.Delete(key)
	} else if concernsWorkers(r) {
		x.forWorkers.Set(key, *r)
	}
	if _, deliversActions := action.KindOf(r.Name); deliversActions {
		x.actionKinds += sign
	}
	x.audit.count(key, r, sign)
	x.resourceIDs.add(r.ID, sign)
	for _, t := range describedTypes(r) {
		x.eventTypes.add(t.topic+"/"+t.name, sign)
	}
}

// withEntry returns a copy of a small map in which an entry is present or absent. An empty result is nil.
func withEntry[K comparable, V any](m map[K]V, key K, value V, present bool) map[K]V {
	next := make(map[K]V, len(m)+1)
	maps.Copy(next, m)
	if next[key] = value; !present {
		delete(next, key)
	}
	if len(next) == 0 {
		return nil
	}
	return next
}

// multiset counts the occurrences of strings.
type multiset struct {
	counts ordered.Map[int]
	total  int
}

func (m *multiset) add(key string, n int) {
	m.total += n
	if n += m.counts.At(key); n == 0 {
		m.counts.Delete(key)
	} else {
		m.counts.Set(key, n)
	}
}

func (m *multiset) hasDuplicates() bool { return m.total > m.counts.Len() }
