package meta

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkSchemas rejects a second schema for the same event type of a topic.
func (s *state) checkSchemas(a *resource.ChangeSet) error {
	if !slices.ContainsFunc(a.Items, func(i resource.Item) bool { return i.Kind == resource.KindSchema }) || !s.summarize().eventTypes.hasDuplicates() {
		return nil
	}
	first := map[eventType]string{}
	for _, r := range s.resourcesOf(resource.KindSchema) {
		for _, t := range describedTypes(&r) {
			if other, duplicate := first[t]; duplicate {
				return errs.New(errs.Exists,
					"schemas %s and %s both describe type %s of topic %s; put all versions of a type in one schema", other, r.Name, t.name, t.topic).
					With("field", "type")
			}
			first[t] = r.Name
		}
	}
	return nil
}

// eventType identifies an event type of a topic.
type eventType struct{ topic, name string }

// describedTypes returns the event types that a resource describes, if it is a schema.
func describedTypes(r *resource.Resource) (all []eventType) {
	if r.Kind != resource.KindSchema {
		return nil
	}
	body, err := r.Schema()
	if err != nil {
		return nil // written by a newer version
	}
	for _, name := range append([]string{body.Type}, body.Aliases...) {
		all = append(all, eventType{body.Topic, name})
	}
	return all
}
