package meta

import (
	"context"
	"crypto/rand"

	"github.com/gesta-db/gesta/internal/base/errs"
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

// ChangeViewUse records the services of started views, or deletes them, atomically. It returns errs.Conflict if a change is
// based on an outdated record, and writes nothing if there are no changes.
func (m *Meta) ChangeViewUse(ctx context.Context, changes []resource.ViewUseChange) error {
	if len(changes) == 0 {
		return nil
	}
	return m.propose(ctx, command{ViewUse: changes})
}

// changeViewUse applies ChangeViewUse. Only a deletion changes the resource version.
func (s *state) changeViewUse(changes []resource.ViewUseChange) error {
	next := *s
	for _, c := range changes {
		view := ref{resource.KindView, c.Name}
		r, exists := next.Resources.Get(view.key())
		if !exists || r.Use.Index != c.Expect {
			return errs.New(errs.Conflict, "the use of view %s has changed concurrently; retry", c.Name)
		}
		if !c.Delete {
			r.Use = resource.ViewUse{Services: c.Services, Index: s.Index}
			next.setResource(r)
		} else if err := next.deleteResource(&resourceDeletion{Ref: view}); err != nil {
			return err
		}
	}
	if err := next.checkSize(); err != nil {
		return err
	}
	next.ResourcesIndex = s.Index
	*s = next
	return nil
}
