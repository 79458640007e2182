package meta

import (
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// mayBack refuses to give a topic's truth to another system, or to take it from one, when the topic has a history.
func (s *state) mayBack(t *Topic, truth string) error {
	_, taken := s.Resources[ref{resource.KindSource, t.Name}]
	switch {
	case t.Kafka == truth:
		return nil
	case len(t.shards()) > 1:
		return errs.New(errs.Conflict, "topic %s spans shards %s, but a Kafka-backed topic must be on one shard; create a new topic", t.Name, numbers(t.shards())).With("topic", t.Name)
	case taken:
		return errs.New(errs.Exists, "source %s already exists, and a Kafka-backed topic needs its own name for its source; rename the source or the topic", t.Name).With("topic", t.Name)
	case t.Used && t.Kafka != "":
		return errs.New(errs.Conflict, "topic %s is backed by Kafka topic %s, which cannot be changed after the first event; create a new topic", t.Name, t.Kafka).With("topic", t.Name).With("field", "kafka")
	case t.Used:
		return errs.New(errs.Conflict, "topic %s already has events and cannot become Kafka-backed; create a new topic, or a subscription that writes to Kafka", t.Name).With("topic", t.Name).With("field", "kafka")
	}
	if source := s.writerOf(t.Name); source != "" && truth != "" {
		return errs.New(errs.Conflict, "source %s writes to topic %s, so the topic cannot be Kafka-backed; point the source at another topic", source, t.Name).With("topic", t.Name)
	}
	return nil
}

// backed gives the shards of all topics that have their truth elsewhere; nil: there are none.
func (s *state) backed() (all map[string]uint32) {
	for name, t := range s.Topics {
		if t.Kafka == "" {
			continue
		}
		if all == nil {
			all = map[string]uint32{}
		}
		all[name] = t.Shard
	}
	return all
}

// Backed gives the topics that have their truth elsewhere, and their shards; nil: there are none. Nobody changes it.
func (m *Meta) Backed() map[string]uint32 {
	if all := m.backed.Load(); all != nil {
		return *all
	}
	return nil
}

// PauseOutward pauses all that reaches other systems, or is brought in from them.
func (m *Meta) PauseOutward(ctx context.Context) error {
	for _, kind := range []string{resource.KindSubscription, resource.KindSource} {
		if err := m.Pause(ctx, kind, "", true); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.Backed())) {
		if err := m.Pause(ctx, resource.KindTopic, name, true); err != nil {
			return err
		}
	}
	return nil
}
