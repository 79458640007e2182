package apply

import (
	"iter"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// change is one resource of an apply: its declaration, and the effect that storing it will have.
type change struct {
	*resource.Declaration
	resource.Effect
	item   *resource.Item          // what will be stored
	result *gestav1.ResourceEffect // what the caller receives
}

func (c *change) isUnchanged() bool { return c.Action == resource.Unchanged }

// note adds messages for the operator to the result.
func (c *change) note(notes ...string) { c.result.Notes = append(c.result.Notes, notes...) }

// plan is one attempt to apply resources. Every check receives it.
type plan struct {
	applyOptions
	changes   []*change           // in the order of the request
	changeSet *resource.ChangeSet // what commit stores
	after     overlay
	readers   *readerList
	// topics returns the set of topics that will exist. The caller must not modify it.
	topics func() map[string]bool
	// version is the resource version, once the changes are stored.
	version uint64
}

// declared yields the changes of the kind whose Go type is B, with their bodies.
func declared[B any](p *plan) iter.Seq2[*change, B] {
	return func(yield func(*change, B) bool) {
		for _, c := range p.changes {
			if body, is := c.Body.(B); is && !yield(c, body) {
				return
			}
		}
	}
}

// modified is like declared, but skips unchanged resources.
func modified[B any](p *plan) iter.Seq2[*change, B] {
	return func(yield func(*change, B) bool) {
		for c, body := range declared[B](p) {
			if !c.isUnchanged() && !yield(c, body) {
				return
			}
		}
	}
}

// modification returns the change that modifies a resource, or nil if there is none.
func (p *plan) modification(kind, name string) *change {
	for _, c := range p.changes {
		if c.Kind == kind && c.Name == name && !c.isUnchanged() {
			return c
		}
	}
	return nil
}

// results returns the result of each change.
func (p *plan) results() (all []*gestav1.ResourceEffect) {
	for _, c := range p.changes {
		all = append(all, c.result)
	}
	return all
}

// overlay presents the resources as they will be after some effects. Without any, it presents the current ones.
type overlay struct {
	store   StoreReader
	effects []resource.Effect
}

// resources returns the resources of a kind.
func (o overlay) resources(kind string) []resource.Resource {
	all, _, _ := o.store.Resources(kind)
	all = slices.Clone(all)
	for i := range o.effects {
		e := &o.effects[i]
		if e.New.Kind != kind {
			continue
		}
		all = append(slices.DeleteFunc(all, func(r resource.Resource) bool {
			return r.Name == e.New.Name || e.Old != nil && r.Name == e.Old.Name
		}), e.New)
	}
	return all
}

// topic returns the resource of a topic.
func (o overlay) topic(name string) (resource.Resource, bool) {
	for i := range o.effects {
		if r := &o.effects[i].New; r.Kind == resource.KindTopic && r.Name == name {
			return *r, true
		}
	}
	return o.store.Resource(resource.KindTopic, name)
}

// topicSpec returns the definition of a topic, which is empty if it has no resource.
func (o overlay) topicSpec(name string) *resource.Topic {
	if r, exists := o.topic(name); exists {
		if spec, err := r.Topic(); err == nil { // an error means that a newer version wrote it
			return spec
		}
	}
	return &resource.Topic{}
}

// schemaView returns the schema view that the resources define.
func (o overlay) schemaView() registry.SchemaView {
	return registry.SchemaViewOf(append(o.resources(resource.KindSchema), o.resources(resource.KindDescriptors)...))
}
