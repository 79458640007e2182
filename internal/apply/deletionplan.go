package apply

import (
	"context"
	"fmt"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// PlanResourceDeletion runs the checks of DeleteResource and describes the consequences, without changing anything. It
// is a call of its own because an older node would ignore a dry_run field in DeleteResourceRequest, and delete.
func (s *Server) PlanResourceDeletion(ctx context.Context, q *gestav1.PlanResourceDeletionRequest) (*gestav1.PlanResourceDeletionResponse, error) {
	r, err := s.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	plan := &gestav1.PlanResourceDeletionResponse{Notes: slices.Clone(resource.KindOf(r.Kind).DeletionNotes)}
	for _, loss := range s.deletionLosses(ctx, &r) {
		plan.Notes = append(plan.Notes, resource.DeletionWarning+loss+".")
	}
	_, plan.Change, _ = s.store.Resources(r.Kind)
	switch r.Kind {
	case resource.KindTopic:
		for name, events := range s.log.Topics {
			if name == r.Name && events > 0 {
				plan.Obstacles = append(plan.Obstacles, fmt.Sprintf("topic %s is not empty; to delete it with its events, run `gesta topics delete %s --with-events`", name, name))
			}
		}
	case resource.KindSchema:
		err = s.checkSchemaDeletion(ctx, &r)
	default:
		err = s.checkAdminLockout(ctx, &gestav1.DeleteResourceRequest{Kind: r.Kind, Name: r.Name})
	}
	if err == nil {
		return plan, nil
	}
	switch errs.CodeOf(err) {
	case errs.Invalid, errs.Conflict, errs.Forbidden, errs.Unauthenticated:
		plan.Obstacles = append(plan.Obstacles, err.Error())
		return plan, nil
	}
	return nil, err
}

// deletionLosses describes what the deletion of a resource does to the readers of its topics.
func (s *Server) deletionLosses(ctx context.Context, r *resource.Resource) (losses []string) {
	list := s.readersAfter(nil)
	add := func(loss string, readers []topicReader) {
		if len(readers) > 0 {
			losses = append(losses, loss+": "+joinReaders(readers))
		}
	}
	body, _ := resource.Parse(r.Kind, r.Version().Spec) // nil if a newer version wrote it
	switch body := body.(type) {
	case *resource.Topic:
		add("these readers depend on the topic", list.of(ctx, r.Name))
		for _, name := range s.constraintsOf(r.Name) {
			losses = append(losses, name+" is deleted with the topic")
		}
	case *resource.EventSchema:
		if c, _ := registry.Compile(r.Name, body); c.Transforms() {
			add("these readers get events as stored, without the schema's conversions", list.ofSchema(ctx, body, false))
		}
	case *resource.Descriptors:
		add("these readers get Protobuf data in binary form", list.resourcesOf(r.Name))
	case *resource.Source:
		if body.IsOutbox() {
			losses = append(losses, "outbox events that the source has not ingested are lost, "+
				"because an outbox cannot be resynced")
		}
		for topic := range s.log.Topics {
			if body.MayIngest(topic) {
				add("these readers of topic "+topic+" get no more events from the source", list.resourcesOf(topic))
			}
		}
	}
	return losses
}
