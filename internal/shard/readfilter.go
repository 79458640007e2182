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
	return len(r.spec.Types) > 0 || len(r.spec.Tags) > 0 || r.spec.Scope == event.ScopeTopic && len(r.spec.KeyPrefix) > 0
}

// usesIndex reports whether the index has any posting list for the read: by stream, topic or filter.
func (r *reader) usesIndex() bool { return r.spec.Scope != event.ScopeAll || r.filtered() }

// query returns the index query for the read's scope and filter.
func (r *reader) query() index.Query {
	q := index.Query{Types: r.types, Tags: r.spec.Tags}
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
	removal := r.spec.Removals && string(v.Type) == event.Tombstone && event.RemovesHistory(v.Event)
	if !removal && !r.matchesType(v) {
		return nil, nil
	}
	if len(r.spec.Tags) > 0 && !removal {
		if ok, err := hasTags(v, r.spec.Tags); !ok || err != nil {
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

// matchesType reports whether an event has one of the read's types, or an alias of one in the event's topic. A read
// without types matches every event.
func (r *reader) matchesType(v *eventwire.View) bool {
	switch {
	case len(r.spec.Types) == 0 || containsBytes(r.spec.Types, v.Type):
		return true
	case len(r.types) == len(r.spec.Types) || !containsBytes(r.types, v.Type):
		return false
	}
	return r.spec.Scope != event.ScopeAll || containsBytes(r.s.o.TypeAliases(v.Topic, r.spec.Types), v.Type)
}

// containsBytes reports whether all has an element equal to one.
func containsBytes(all [][]byte, one []byte) bool {
	return slices.ContainsFunc(all, func(other []byte) bool { return bytes.Equal(one, other) })
}

// typeNames returns the event types of a read with all their aliases. For a read of several topics, this may be a
// superset.
func (s *store) typeNames(spec *event.ReadSpec) [][]byte {
	if len(spec.Types) == 0 || s.o.TypeAliases == nil {
		return spec.Types
	}
	return s.o.TypeAliases(spec.Topic, spec.Types)
}

// hasTags reports whether an event has all the wanted tags. Each side has at most 32.
func hasTags(v *eventwire.View, wanted [][]byte) (bool, error) {
	for _, tag := range wanted {
		if ok, err := hasTag(v.Event, tag); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

// hasTag reports whether an encoded event has a tag.
func hasTag(event, tag []byte) (bool, error) {
	has := eventwire.WalkTags(event)
	for has.Next() {
		if bytes.Equal(has.Tag(), tag) {
			return true, nil
		}
	}
	return false, has.Err()
}
