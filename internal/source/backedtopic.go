package source

import (
	"context"
	"math"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// sourceOf returns the source that a resource defines. A Kafka-backed topic has an implicit source with the topic's
// name, and its Kafka settings are returned too. For other topics, the result is nil.
func sourceOf(r *resource.Resource) (*resource.Source, *resource.KafkaTopic, error) {
	if r.Kind == resource.KindSource {
		s, err := r.Source()
		return s, nil, err
	}
	t, err := r.Topic()
	if err != nil || t.Kafka == nil {
		return nil, nil, err
	}
	return &resource.Source{Topic: r.Name, From: resource.FromStart}, t.Kafka, nil
}

// definesSource reports whether a resource is of a kind that may define a source.
func definesSource(r *resource.Resource) bool {
	return r.Kind == resource.KindSource || r.Kind == resource.KindTopic
}

// findSourceResource returns the resource that defines the named source, which is either a source or a Kafka-backed
// topic.
func findSourceResource(s Store, name string) (r resource.Resource, declared bool) {
	if r, declared = s.Resource(resource.KindSource, name); declared {
		return r, true
	}
	if r, declared = s.Resource(resource.KindTopic, name); declared {
		spec, _, err := sourceOf(&r)
		declared = spec != nil && err == nil
	}
	return r, declared
}

// sourceResources returns all source resources and Kafka-backed topics.
func sourceResources(s Store) (all []resource.Resource) {
	declared, _, _ := s.Resources("")
	for i := range declared {
		if r := &declared[i]; definesSource(r) {
			if spec, _, err := sourceOf(r); spec != nil || err != nil {
				all = append(all, *r)
			}
		}
	}
	return all
}

// attachDecisionData attaches the data stored by entity decisions to events that are read back from Kafka. The observer
// has the data of the current term, and the log has that of earlier terms.
func (w *worker) attachDecisionData(ctx context.Context, c *event.Commit) error {
	w.observer.Attach(c)
	if err := w.loadDecisionData(ctx, c); err != nil {
		return err
	}
	for i := range c.Streams {
		for j := range c.Streams[i].Decisions {
			c.Bytes += c.Streams[i].Decisions[j].Size()
		}
	}
	return nil
}

// loadDecisionData attaches the decision data that earlier terms stored in the log to the streams of c that have none.
func (w *worker) loadDecisionData(ctx context.Context, c *event.Commit) error {
	for i := 1; i < len(c.Streams); i++ {
		s := &c.Streams[i]
		if w.hasDecisionData == nil {
			some, _, err := w.log.Streams([]byte(event.Decisions), []byte(event.DecisionNoteKey(s.Topic, nil)), nil, false, 1)
			if err != nil {
				return err
			}
			left := len(some) > 0
			w.hasDecisionData = &left
		}
		if !*w.hasDecisionData {
			return nil // always the case for topics without entities
		}
		if len(s.Decisions) > 0 {
			continue
		}
		if err := w.loadStreamDecisionData(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// loadStreamDecisionData attaches the data stored by the stream's latest decision to the matching event, if there is
// one.
func (w *worker) loadStreamDecisionData(ctx context.Context, s *event.Append) error {
	spec := event.LoadSpec{Topic: []byte(event.Decisions), Key: []byte(event.DecisionNoteKey(s.Topic, s.Key)), After: math.MaxInt64, MaxBytes: 1}
	l, err := w.log.Load(ctx, spec)
	if err != nil || l.Head.Revision == 0 {
		return err
	}
	spec.After, spec.MaxRevision = l.Head.Revision-1, l.Head.Revision
	if l, err = w.log.Load(ctx, spec); err != nil || len(l.Events) == 0 {
		return err
	}
	for j := range s.Events {
		if b, matches, err := event.ParseDecisionNote(l.Events[0], &s.Events[j]); err != nil {
			return err
		} else if matches {
			b.EventIndex = j
			s.Decisions = []event.DecisionData{*b}
		}
	}
	return nil
}
