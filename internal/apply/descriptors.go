package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// descriptorsChecker is the checker of descriptor sets.
type descriptorsChecker struct {
	baseChecker
	log LogReader
}

func (*descriptorsChecker) affectsWorkers(c *change) bool { return !c.isUnchanged() }

func (*descriptorsChecker) planDeletion(_ context.Context, r *resource.Resource, p *deletionPlan) {
	p.warnReaders("these readers get Protobuf data in binary form", p.readers.resourcesOf(r.Name))
}

// checkDescriptorEdits rejects a descriptor set that cannot read the data of the one that it replaces.
func (*descriptorsChecker) checkDescriptorEdits(_ context.Context, p *plan) error {
	for c := range modified[*resource.Descriptors](p) {
		if c.Action != resource.Changed {
			continue
		}
		c.result.Differences = nil // two encoded sets are unreadable
		was, err := registry.CompileDescriptors(c.Old)
		if err != nil {
			continue // written by a newer version
		}
		now, err := registry.CompileDescriptors(&c.New)
		if err != nil {
			return err
		}
		switch err := was.CheckReplacement(now); {
		case err == nil:
		case p.force || p.rollback:
			c.note("stored data may be read differently: " + err.Error())
		default:
			return errs.New(errs.Invalid, "the new descriptors of topic %s cannot read all stored data: %w; "+
				"keep the old definition, or pass --force if no event or state depends on it", c.Name, err).With("field", "descriptors")
		}
	}
	return nil
}

// noteDescribedTopics adds a note to each descriptor set whose topic does not exist, since its name may be misspelled.
func (*descriptorsChecker) noteDescribedTopics(_ context.Context, p *plan) {
	for c := range declared[*resource.Descriptors](p) {
		if !p.topics()[c.Name] {
			c.note(missingTopicNote(c.Name, p.topics()))
		}
	}
}

// noteUndescribedEvents warns if a new or changed descriptor set does not describe its topic's latest events.
func (dc *descriptorsChecker) noteUndescribedEvents(ctx context.Context, p *plan) {
	for c := range modified[*resource.Descriptors](p) {
		if v := dc.findUndescribed(ctx, &c.New, typesWithSchemas(p, c.Name)); v != nil {
			c.note(fmt.Sprintf("warning: events of type %q remain binary, because no single "+
				"message has that name; add it to the set, or apply a schema that names the type's message", v.Type))
		}
	}
}

// findUndescribed returns a recent Protobuf event that a descriptor set lacks, or nil if it finds none in time.
func (dc *descriptorsChecker) findUndescribed(
	ctx context.Context, r *resource.Resource, ignoredTypes []string,
) *eventwire.View {
	set, err := registry.CompileDescriptors(r)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	newest := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(r.Name), From: event.Point{Kind: event.End}, Backwards: true, Limit: evidenceEvents,
	}
	found, _ := findEvent(ctx, dc.log, newest, func(v *eventwire.View) bool {
		return set.Lacks(v) && !slices.Contains(ignoredTypes, string(v.Type))
	})
	return found
}

// typesWithSchemas returns the event types of a topic that will have a schema after the resources are applied.
func typesWithSchemas(p *plan, topic string) (types []string) {
	for _, r := range p.after.resources(resource.KindSchema) {
		if spec, err := r.Schema(); err == nil && spec.Topic == topic {
			types = append(types, spec.Type)
			types = append(types, spec.Aliases...)
		}
	}
	return types
}
