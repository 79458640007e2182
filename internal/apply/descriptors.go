package apply

import (
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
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
