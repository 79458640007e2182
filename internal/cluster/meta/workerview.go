package meta

import "github.com/gesta-db/gesta/internal/resource"

// WorkerView is the metadata for the components that reread the resources after every change: sources, the schema
// registry and access control. It hides the topic resources that do not concern them, of which there may be thousands.
type WorkerView struct{ *Meta }

// ForWorkers returns the WorkerView of m.
func (m *Meta) ForWorkers() WorkerView { return WorkerView{m} }

// Resources is like Meta.Resources, but omits the topics that neither are Kafka-backed nor require schemas.
func (v WorkerView) Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{}) {
	s, changed := v.watchResources()
	return listResources(s.summary.forWorkers, kind), s.ResourceVersion, changed
}

// concernsWorkers reports whether a WorkerView lists a resource.
func concernsWorkers(r *resource.Resource) bool {
	if r.Kind != resource.KindTopic {
		return true
	}
	t, err := r.Topic()
	return err != nil || t.Kafka != nil || t.Schemas == resource.Required
}
