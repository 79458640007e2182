package apply

import (
	"fmt"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// noteKafkaLoops warns if a subscription writes to a Kafka topic that a source reads back into the subscription's
// input. The loop is not infinite, because records carry their origin, but other producers' records are written a
// second time.
func (s *Server) noteKafkaLoops(effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	into := map[string]*resource.Source{}
	for _, r := range s.resourcesAfter(resource.KindSource, effects) {
		if of, err := r.Source(); err == nil && of.Kafka != nil {
			into[r.Name] = of
		}
	}
	if len(into) == 0 {
		return
	}
	for _, r := range s.resourcesAfter(resource.KindSubscription, effects) {
		out, err := r.Subscription()
		if err != nil || out.Where != "" { // a filter may exclude the events that came from Kafka
			continue
		}
		for name, in := range into {
			if !out.Reads(in.Topic) || !out.WritesTo(&in.Kafka.KafkaCluster, in.Kafka.Topic) {
				continue
			}
			note := fmt.Sprintf("source %s reads Kafka topic %s, which subscription %s writes to; records from other producers will be "+
				"duplicated unless the subscription has where: '!has(metadata.kafka_offset)'", name, in.Kafka.Topic, r.Name)
			for i := range effects {
				now := &effects[i].New
				isSelf := now.Kind == resource.KindSource && now.Name == name || now.Kind == resource.KindSubscription && now.Name == r.Name
				if isSelf && effects[i].Action != resource.Unchanged {
					resp[i].Notes = append(resp[i].Notes, note)
				}
			}
		}
	}
}

// resourcesAfter returns the resources of a kind as they will be after the effects.
func (s *Server) resourcesAfter(kind string, effects []resource.Effect) []resource.Resource {
	all, _, _ := s.store.Resources(kind)
	all = slices.Clone(all)
	for i := range effects {
		e := &effects[i]
		if e.New.Kind != kind {
			continue
		}
		all = append(slices.DeleteFunc(all, func(r resource.Resource) bool {
			return r.Name == e.New.Name || e.Old != nil && r.Name == e.Old.Name
		}), e.New)
	}
	return all
}
