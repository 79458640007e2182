package meta

import (
	"context"
	"crypto/rand"

	"github.com/gesta-db/gesta/internal/resource"
)

// RebuildView changes a view's Resource.Timeline, which makes every node rebuild it, including those that are down now.
func (m *Meta) RebuildView(ctx context.Context, name string) error {
	return m.propose(ctx, command{Pause: &pause{Refs: []ref{{resource.KindView, name}}, Timeline: rand.Text()}})
}

// markViewed adds the topic of a resource to ViewedTopics, if the resource is a view.
func (s *state) markViewed(r *resource.Resource) {
	if r.Kind == resource.KindView {
		s.ViewedTopics.Set(resource.ViewTopic(r.Kind, r.Version().Spec), struct{}{})
	}
}

// HasHadView reports whether a view reads a topic, or has ever done so.
func (c *catalog) HasHadView(topic string) bool { return c.state.Load().ViewedTopics.Has(topic) }
