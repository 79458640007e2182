package meta

import (
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// advance makes the changes to topics and resources that a later state has dated at or before t. A deletion or a
// renaming has no date, but uses up a resource version, which may place it before a dated change. advance reports
// whether it has left out such a change that may precede t.
func (s *state) advance(next *state, t time.Time) (undated bool) {
	for name, topic := range next.Topics.All() {
		if !s.Topics.Has(name) && !topic.Created.IsZero() && !topic.Created.After(t) {
			topic.Used, topic.Reserved, topic.Kafka = false, false, "" // the logs and the topic's resource determine these
			s.Topics.Set(name, topic)
			s.Dropped.Delete(name)
		}
	}
	// last is the last dated resource version at or before t, and following the first one after t.
	dated, last, following := map[uint64]bool{}, s.ResourceVersion, uint64(math.MaxUint64)
	for _, r := range next.Resources.All() {
		for _, v := range r.Versions {
			if dated[v.Change] = true; !v.Time.After(t) {
				last = max(last, v.Change)
			}
		}
	}
	for version := range dated {
		if version > last {
			following = min(following, version)
		}
	}
	var before, after bool // whether there are undated versions before following, and after last
	for version := s.ResourceVersion + 1; version <= next.ResourceVersion; version++ {
		before, after = before || !dated[version] && version < following, after || !dated[version] && version > last
	}
	keys := map[string]string{} // by resource ID
	for key, r := range s.Resources.All() {
		keys[r.ID] = key
	}
	if before && !after {
		for id, key := range keys {
			if r, exists := next.Resources.Get(key); !exists || r.ID != id && r.Versions[0].Change > last {
				s.Resources.Delete(key)
			}
		}
	}
	for key, r := range next.Resources.All() {
		r, exists := s.resourceAt(r, last, s.Resources.At(keys[r.ID]))
		if previous, known := keys[r.ID]; exists && known && previous != key && after { // it may have been renamed after t
			key, r.Name = previous, s.Resources.At(previous).Name
		}
		// An unchanged resource keeps its state, such as a pause, which has no date either.
		if was, known := s.Resources.Get(key); exists && (!known || was.Version().Change != r.Version().Change) {
			s.putRestored(key, r)
		}
	}
	return before && after
}

// resourceAt returns a resource of a later state as it was at a resource version, unless it did not exist then. was is
// the resource with the same ID in s, or the zero value.
func (s *state) resourceAt(r resource.Resource, version uint64, was resource.Resource) (_ resource.Resource, exists bool) {
	n := slices.IndexFunc(r.Versions, func(v resource.Version) bool { return v.Change > version })
	if n <= 0 {
		return r, n < 0
	}
	// The rest of the resource belongs to a later version.
	r.Versions, r.Retention = r.Versions[:n:n], nil
	if was.ID == "" { // it is new, or has been recreated with another ID
		was = s.Resources.At(refOf(&r).key())
	}
	if was.ID == "" {
		r.UpdateRetention(nil, r.Version().Time, false)
		return r, true
	}
	r.ID, r.From, r.Scopes, r.Retention = was.ID, was.From, was.Scopes, was.Retention
	r.UpdateRetention(&was, r.Version().Time, false)
	return r, true
}

// putRestored stores a resource, and the settings that a topic takes from it.
func (s *state) putRestored(key string, r resource.Resource) {
	s.Resources.Set(key, r)
	s.markViewed(&r)
	topic, exists := s.Topics.Get(r.Name)
	if r.Kind != resource.KindTopic || !exists {
		return
	}
	if spec, err := r.Topic(); err == nil {
		if topic.Reserved, topic.Kafka = spec.Writers == resource.WritersHandler, ""; spec.Kafka != nil {
			topic.Kafka = spec.Kafka.Topic
		}
		s.Topics.Set(r.Name, topic)
	}
}

// DropResources deletes all resources of a kind.
func (r *RestoredState) DropResources(kind string) {
	s := *r.state.Load()
	for _, dropped := range s.resourcesOf(kind) {
		s.Resources.Delete(refOf(&dropped).key())
	}
	r.setState(&s)
}
