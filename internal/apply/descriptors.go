package apply

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// checkDescriptorEdits rejects a descriptor set that cannot read the data of the one that it replaces.
func checkDescriptorEdits(effects []resource.Effect, resp []*gestav1.ResourceEffect, opts applyOptions) error {
	for i := range effects {
		e := &effects[i]
		if e.New.Kind != resource.KindDescriptors || e.Action != resource.Changed {
			continue
		}
		resp[i].Differences = nil // two encoded sets are unreadable
		was, err := registry.CompileDescriptors(e.Old)
		if err != nil {
			continue // written by a newer version
		}
		now, err := registry.CompileDescriptors(&e.New)
		if err != nil {
			return err
		}
		switch err := was.CheckReplacement(now); {
		case err == nil:
		case opts.force || opts.rollback:
			resp[i].Notes = append(resp[i].Notes, "stored data may be read differently: "+err.Error())
		default:
			return errs.New(errs.Invalid, "the new descriptors of topic %s cannot read all stored data: %w; "+
				"keep the old definition, or pass --force if no event or state depends on it", e.New.Name, err).With("field", "descriptors")
		}
	}
	return nil
}

// noteDescribedTopics adds a note to each descriptor set whose topic does not exist, since its name may be misspelled.
func (s *Server) noteDescribedTopics(all []*resource.Declaration, resp []*gestav1.ResourceEffect) {
	known := sync.OnceValue(func() map[string]bool { return s.topicsWith(all) })
	for i, d := range all {
		if d.Kind == resource.KindDescriptors && !known()[d.Name] {
			resp[i].Notes = append(resp[i].Notes, missingTopicNote(d.Name, known()))
		}
	}
}

// noteUndescribedEvents warns if a new or changed descriptor set does not describe its topic's latest events.
func (s *Server) noteUndescribedEvents(ctx context.Context, all []*resource.Declaration, effects []resource.Effect,
	resp []*gestav1.ResourceEffect) {
	for i, d := range all {
		if d.Kind != resource.KindDescriptors || effects[i].Action == resource.Unchanged {
			continue
		}
		if v := s.findUndescribed(ctx, &effects[i].New, s.typesWithSchemas(d.Name, effects)); v != nil {
			resp[i].Notes = append(resp[i].Notes, fmt.Sprintf("warning: events of type %q remain binary, because no single "+
				"message has that name; add it to the set, or apply a schema that names the type's message", v.Type))
		}
	}
}

// findUndescribed returns a recent Protobuf event that a descriptor set lacks, or nil if it finds none in time.
func (s *Server) findUndescribed(ctx context.Context, r *resource.Resource, ignoredTypes []string) *eventwire.View {
	set, err := registry.CompileDescriptors(r)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	newest := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(r.Name), From: event.Point{Kind: event.End}, Backwards: true, Limit: evidenceEvents,
	}
	found, _ := s.findEvent(ctx, newest, func(v *eventwire.View) bool {
		return set.Lacks(v) && !slices.Contains(ignoredTypes, string(v.Type))
	})
	return found
}

// typesWithSchemas returns the event types of a topic that will have a schema after the resources are applied.
func (s *Server) typesWithSchemas(topic string, effects []resource.Effect) (types []string) {
	for _, r := range s.resourcesAfter(resource.KindSchema, effects) {
		if spec, err := r.Schema(); err == nil && spec.Topic == topic {
			types = append(types, spec.Type)
			types = append(types, spec.Aliases...)
		}
	}
	return types
}
