package meta

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkConstraints rejects a state with a unique constraint that cannot be enforced completely.
func (s *state) checkConstraints() error {
	counts := map[string]int{}
	for _, r := range s.resourcesOf(resource.KindUnique) {
		u, err := r.Unique()
		if err != nil {
			return errs.New(errs.Invalid, "cannot decode unique constraint %s: %w", r.Name, err)
		}
		counts[u.Topic]++
		obstacle := s.obstacleToConstraints(u.Topic)
		if counts[u.Topic] > event.MaxClaims {
			obstacle = fmt.Sprintf("would have more than %d constraints, which is a fixed limit; delete one", event.MaxClaims)
		}
		if obstacle != "" {
			return errs.New(errs.Invalid, "unique constraint %s cannot be enforced: topic %s %s", r.Name, u.Topic, obstacle).
				With("constraint", r.Name).With("topic", u.Topic)
		}
	}
	return nil
}

// obstacleToConstraints describes how a topic's entities could change without a command on one shard, and the remedy.
// It returns "" if they cannot.
func (s *state) obstacleToConstraints(name string) string {
	t := s.Topics.At(name)
	r, isDeclared := s.Resources.Get(ref{resource.KindTopic, name}.key())
	switch source := s.writerOf(name); {
	case len(t.shards()) > 1:
		return "has several partitions, and a commit covers only one; use a topic with one partition"
	case t.Kafka != "":
		return "is backed by Kafka, whose producers bypass the handler; use a topic without kafka"
	case source != "":
		return "is written by source " + source + ", which bypasses the handler; use another topic"
	case !isDeclared || !t.Reserved:
		return "must accept events only from its handler; apply a topic resource with writers: handler"
	}
	spec, err := r.Topic()
	switch {
	case err != nil:
		return "cannot be decoded: " + err.Error()
	case spec.Keep != nil && (spec.Keep.Limited() || spec.Keep.Newest):
		return "would lose events that its entities need; use keep.state instead of age, bytes, events or newest"
	}
	return ""
}

// removeConstraints deletes the unique constraints of a topic whose own resource is about to be deleted.
func (s *state) removeConstraints(topic string) {
	for _, r := range s.resourcesOf(resource.KindUnique) {
		if u, err := r.Unique(); err == nil && u.Topic == topic {
			s.Resources.Delete(refOf(&r).key())
		}
	}
}
