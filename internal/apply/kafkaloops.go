package apply

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/resource"
)

// noteKafkaLoops warns if a subscription writes to a Kafka topic that a source reads back into the subscription's
// input. The loop is not infinite, because records carry their origin, but other producers' records are written a
// second time.
func (*subscriptionChecker) noteKafkaLoops(_ context.Context, p *plan) {
	into := map[string]*resource.Source{}
	for _, r := range p.after.resources(resource.KindSource) {
		if of, err := r.Source(); err == nil && of.Kafka != nil {
			into[r.Name] = of
		}
	}
	if len(into) == 0 {
		return
	}
	for _, r := range p.after.resources(resource.KindSubscription) {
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
			ends := []*change{p.modification(resource.KindSource, name), p.modification(r.Kind, r.Name)}
			for _, c := range ends {
				if c != nil {
					c.note(note)
				}
			}
		}
	}
}
