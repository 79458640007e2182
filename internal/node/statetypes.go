package node

import (
	"sync"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// stateTypes finds the declared types of the states that subscriptions deliver.
type stateTypes struct {
	node *Node

	mu sync.Mutex
	// recorded caches the recorded types by kind and state version, as of resourceVersion.
	recorded        map[string]map[uint32]*declared.Type
	resourceVersion uint64
}

// lookUp returns the type of a state version in the attached builds, or else in the record of the started ones.
func (s *stateTypes) lookUp(kind string, version uint32) *declared.Type {
	var types []*declared.Type
	for _, b := range s.node.gateway.Builds(kind) {
		if b.Kind.StateVersion == version {
			types = append(types, b.Kind.State)
		}
	}
	if len(types) > 0 {
		return declared.Union(types...)
	}
	return s.recordedTypes(kind)[version]
}

func (s *stateTypes) recordedTypes(kind string) map[uint32]*declared.Type {
	store := s.node.engine.host.Meta()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := store.ResourceVersion(); s.recorded == nil || s.resourceVersion != now {
		s.recorded = map[string]map[uint32]*declared.Type{}
		s.resourceVersion = now
	}
	if r, exists := store.Resource(resource.KindTypes, kind); exists && s.recorded[kind] == nil {
		record, err := evolution.Read(r.Version().Spec)
		if err != nil { // the start of a build reports it
			return nil
		}
		s.recorded[kind] = record.States()
	}
	return s.recorded[kind]
}
