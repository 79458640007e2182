package meta

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkKafkaLoops rejects a subscription that writes to the Kafka topic backing a topic that it reads. Every record
// would come back as an event and be delivered again.
func (s *state) checkKafkaLoops(a *resource.ChangeSet) error {
	if !slices.ContainsFunc(a.Items, func(d resource.Item) bool {
		return d.Kind == resource.KindSubscription || d.Kind == resource.KindTopic
	}) {
		return nil
	}
	backing := map[string]*resource.KafkaTopic{}
	for name := range s.summarize().kafkaBacked {
		r, applied := s.Resources.Get(ref{resource.KindTopic, name}.key())
		if !applied {
			continue
		}
		if t, err := r.Topic(); err == nil && t.Kafka != nil {
			backing[r.Name] = t.Kafka
		}
	}
	if len(backing) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(backing))
	for _, r := range s.resourcesOf(resource.KindSubscription) {
		sub, err := r.Subscription()
		if err != nil {
			continue // an undecodable subscription does not run
		}
		for _, name := range names {
			if of := backing[name]; sub.Reads(name) && sub.WritesTo(&of.KafkaCluster, of.Topic) {
				return errs.New(errs.Invalid, "subscription %s would create a loop: it reads topic %s and writes to Kafka topic %s, which backs it; write to another Kafka topic", r.Name, name, of.Topic).With("subscription", r.Name).With("field", "to.kafka.topic")
			}
		}
	}
	return nil
}
