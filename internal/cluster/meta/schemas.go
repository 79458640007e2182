package meta

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkSchemas rejects a second schema for the same event type of a topic.
func (s *state) checkSchemas(a *resource.ChangeSet) error {
	if !slices.ContainsFunc(a.Items, func(i resource.Item) bool { return i.Kind == resource.KindSchema }) {
		return nil
	}
	type described struct{ topic, kind string }
	first := map[described]string{}
	for _, at := range slices.SortedFunc(maps.Keys(s.Resources), compareRefs) {
		if at.Kind != resource.KindSchema {
			continue
		}
		r := s.Resources[at]
		body, err := r.Schema()
		if err != nil {
			continue // written by a newer version
		}
		for _, name := range append([]string{body.Type}, body.Aliases...) {
			of := described{body.Topic, name}
			if other, duplicate := first[of]; duplicate {
				return errs.New(errs.Exists,
					"schemas %s and %s both describe type %s of topic %s; put all versions of a type in one schema", other, r.Name, of.kind, of.topic).
					With("field", "type")
			}
			first[of] = r.Name
		}
	}
	return nil
}
