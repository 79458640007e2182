package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkBackedTopicsEmpty rejects making a topic Kafka-backed if it has events. The store checks this too, but does not
// know about events that were written before the cluster began to mark topics as used.
func (tc *topicChecker) checkBackedTopicsEmpty(_ context.Context, p *plan) error {
	converted := map[string]bool{}
	for c, t := range declared[*resource.Topic](p) {
		if t.Kafka != nil && !isKafkaBacked(c.Old) {
			converted[c.Name] = true
		}
	}
	if len(converted) == 0 {
		return nil
	}
	for name, events := range tc.log.Topics {
		if converted[name] && events > 0 {
			return errs.New(errs.Conflict, "topic %s already has events and cannot become Kafka-backed; create a new topic, or a subscription that writes to Kafka", name).
				With("topic", name).With("field", "kafka")
		}
	}
	return nil
}

// isKafkaBacked reports whether a topic, which may be nil, is Kafka-backed.
func isKafkaBacked(r *resource.Resource) bool {
	if r == nil {
		return false
	}
	t, err := r.Topic()
	return err == nil && t.Kafka != nil
}
