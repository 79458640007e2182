package apply

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkBackedTopicsEmpty rejects making a topic Kafka-backed if it has events. The store checks this too, but does not
// know about events that were written before the cluster began to mark topics as used.
func (s *Server) checkBackedTopicsEmpty(effects []resource.Effect) error {
	converted := map[string]bool{}
	for i := range effects {
		if e := &effects[i]; isKafkaBacked(&e.New) && !isKafkaBacked(e.Old) {
			converted[e.New.Name] = true
		}
	}
	if len(converted) == 0 {
		return nil
	}
	for name, events := range s.log.Topics {
		if converted[name] && events > 0 {
			return errs.New(errs.Conflict, "topic %s already has events and cannot become Kafka-backed; create a new topic, or a subscription that writes to Kafka", name).
				With("topic", name).With("field", "kafka")
		}
	}
	return nil
}

// isKafkaBacked reports whether r, which may be nil, is a Kafka-backed topic.
func isKafkaBacked(r *resource.Resource) bool {
	if r == nil || r.Kind != resource.KindTopic {
		return false
	}
	t, err := r.Topic()
	return err == nil && t.Kafka != nil
}
