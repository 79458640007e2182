package shard

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// filtered reports whether the read filters by event type, tag or key prefix, for which the index has posting lists.
func (r *reader) filtered() bool {
	return len(r.spec.Types) > 0 || len(r.spec.Tags) > 0 || len(r.spec.Query) > 0 || r.spec.Scope == event.ScopeTopic && len(r.spec.KeyPrefix) > 0
}

// usesIndex reports whether the index has any posting list for the read: by stream, topic or filter.
func (r *reader) usesIndex() bool { return r.spec.Scope != event.ScopeAll || r.filtered() }

// query returns the index query for the read's scope and filter.
func (r *reader) query() index.Query {
	q := index.Query{Types: r.types, Tags: r.spec.Tags, AnyOf: indexTerms(r.items)}
	if r.spec.Removals {
		q.OrType = []byte(event.Tombstone)
	}
	switch r.spec.Scope {
	case event.ScopeStream:
		q.Topic, q.Key, q.HasKey = r.spec.Topic, r.spec.Key, true
	case event.ScopeTopic:
		q.Topic, q.KeyPrefix = r.spec.Topic, r.spec.KeyPrefix
	}
	return q
}

// match applies the scope and the filter to an event, cheapest checks first. It returns the event as the reader should
// see it, or nil if it does not match.
func (r *reader) match(payload []byte, v *eventwire.View) ([]byte, error) {
	if !r.inScope(v) || v.Revision < r.minRevision || !bytes.HasPrefix(v.Key, r.spec.KeyPrefix) {
		return nil, nil
	}
	if removal := r.spec.Removals && string(v.Type) == event.Tombstone && event.RemovesHistory(v.Event); !removal {
		if ok, err := r.matchesTerms(v); !ok || err != nil {
			return nil, err
		}
	}
	if r.spec.Latest != nil {
		var err error
		if payload, err = r.migrated(payload, v); err != nil {
			return nil, err
		}
	}
	if r.spec.Where == nil {
		return payload, nil
	}
	v.JSON = r.s.o.JSON
	if ok, err := r.spec.Where.Match(payload, v); !ok || err != nil {
		return nil, err
	}
	return payload, nil
}

// migrated returns the latest form of an event. An event that cannot be migrated is returned unchanged and counted,
// unless the migration panicked, which fails the read.
func (r *reader) migrated(payload []byte, v *eventwire.View) ([]byte, error) {
	result, err := r.spec.Latest.Latest(payload, v)
	if errs.AsPanic(err) != nil {
		return nil, err
	}
	if err != nil {
		r.batch.Unmigrated.Add(event.Unmigrated{Events: 1, First: err.Error()})
	}
	return result, nil
}

// inScope reports whether an event is in the read's stream or topic. A read of the whole shard covers all but the
// system topics.
func (r *reader) inScope(v *eventwire.View) bool {
	switch r.spec.Scope {
	case event.ScopeStream:
		return bytes.Equal(v.Topic, r.spec.Topic) && bytes.Equal(v.Key, r.spec.Key)
	case event.ScopeTopic:
		return bytes.Equal(v.Topic, r.spec.Topic)
	}
	return !event.IsSystem(v.Topic)
}

// matchesTerms reports whether an event matches the read's types, tags and query.
func (r *reader) matchesTerms(v *eventwire.View) (bool, error) {
	if !r.hasType(v, r.spec.Types, r.types) {
		return false, nil
	}
	if ok, err := event.HasTags(v.Event, r.spec.Tags); !ok || len(r.items) == 0 {
		return ok, err
	}
	for i, item := range r.spec.Query {
		if !r.hasType(v, item.Types, r.items[i].Types) {
			continue
		}
		if ok, err := event.HasTags(v.Event, item.Tags); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// hasType reports whether an event has one of the given types, or an alias of one in the event's topic. expanded holds
// the types with their aliases in the read's scope. Without types, every event matches.
func (r *reader) hasType(v *eventwire.View, types, expanded [][]byte) bool {
	switch {
	case len(types) == 0 || containsBytes(types, v.Type):
		return true
	case len(expanded) == len(types) || !containsBytes(expanded, v.Type):
		return false
	}
	return r.spec.Scope != event.ScopeAll || containsBytes(r.s.o.TypeAliases(v.Topic, types), v.Type)
}

// containsBytes reports whether all has an element equal to one.
func containsBytes(all [][]byte, one []byte) bool {
	return slices.ContainsFunc(all, func(other []byte) bool { return bytes.Equal(one, other) })
}

// expandTypes adds the current aliases to the read's types. For a read of several topics, the result may be a superset.
func (r *reader) expandTypes() {
	aliases := r.s.o.TypeAliases
	if r.types = r.spec.Types; len(r.types) > 0 && aliases != nil {
		r.types = aliases(r.spec.Topic, r.types)
	}
	r.items = withAliases(aliases, r.spec.Topic, r.spec.Query)
}

// withAliases returns q with the aliases of its types in a topic. aliases is Config.TypeAliases.
func withAliases(aliases func(topic []byte, types [][]byte) [][]byte, topic []byte, q event.Query) event.Query {
	if aliases == nil || !slices.ContainsFunc(q, func(item event.QueryItem) bool { return len(item.Types) > 0 }) {
		return q
	}
	q = slices.Clone(q)
	for i := range q {
		if len(q[i].Types) > 0 {
			q[i].Types = aliases(topic, slices.Clip(q[i].Types))
		}
	}
	return q
}

// indexTerms converts a query to the alternatives of an index.Query.
func indexTerms(q event.Query) []index.Terms {
	terms := make([]index.Terms, len(q))
	for i, item := range q {
		terms[i] = index.Terms(item)
	}
	return terms
}

// find starts an index search. The first search of user events by tag makes the index build its tag tables, so that
// shards without such searches do not pay for them.
func find(ix *index.Index, q index.Query, from uint64, backwards bool) *index.Finder {
	if q.HasTags() && !q.HasKey && !event.IsSystem(q.Topic) {
		ix.RequestTagTables()
	}
	return ix.Find(q, from, backwards)
}
