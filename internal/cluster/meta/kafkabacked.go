package meta

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkBacking rejects a change to the Kafka topic that backs a topic if the topic already has events, spans several
// shards, or conflicts with a source.
func (s *state) checkBacking(t *Topic, kafkaTopic string) error {
	taken := s.Resources.Has(ref{resource.KindSource, t.Name}.key())
	switch {
	case t.Kafka == kafkaTopic:
		return nil
	case len(t.shards()) > 1:
		return errs.New(errs.Conflict, "topic %s spans shards %s, but a Kafka-backed topic must be on one shard; %s", t.Name, joinNumbers(t.shards()), t.layoutRemedy("create a new topic")).With("topic", t.Name)
	case taken:
		return errs.New(errs.Exists, "source %s already exists, and a Kafka-backed topic creates a source with the same name as the topic; rename the source or the topic", t.Name).With("topic", t.Name)
	case t.Used && t.Kafka != "":
		return errs.New(errs.Conflict, "topic %s is backed by Kafka topic %s, which cannot be changed after the first event; create a new topic", t.Name, t.Kafka).With("topic", t.Name).With("field", "kafka")
	case t.Used:
		return errs.New(errs.Conflict, "topic %s already has events and cannot become Kafka-backed; create a new topic, or a subscription that writes to Kafka", t.Name).With("topic", t.Name).With("field", "kafka")
	}
	if source := s.findSource(func(body *resource.Source) bool { return body.MayWrite(t.Name) }); source != "" && kafkaTopic != "" {
		return errs.New(errs.Conflict, "source %s writes to topic %s, so the topic cannot be Kafka-backed; point the source at another topic", source, t.Name).With("topic", t.Name)
	}
	return nil
}
