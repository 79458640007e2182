package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/resource"
)

// topicReader is something that depends on the events of a topic.
type topicReader struct {
	kind string // a resource kind, resource.ReaderEntity or resource.ReaderTimers
	name string
	// declaration is set for a resource, and evidence for entities.
	declaration *resource.Declaration
	evidence    evidence
}

// String returns the reader's kind and name.
func (r topicReader) String() string { return r.kind + " " + r.name }

// body returns the reader's definition, or nil if it is not a resource.
func (r topicReader) body() any {
	if r.declaration == nil {
		return nil
	}
	return r.declaration.Body
}

// joinReaders lists readers in a message.
func joinReaders(readers []topicReader) string {
	var names []string
	for _, r := range readers {
		names = append(names, r.String())
	}
	return strings.Join(names, ", ")
}

// readerList finds the readers of topics for one request. Every check of what a change affects uses it, so that none
// overlooks a kind of reader. It loads nothing until it is first used.
type readerList struct {
	server  *Server
	effects []resource.Effect // the pending changes

	declared *declaredReaders
	byTopic  map[string][]topicReader
	// unreadable is set after a read has failed, so that an unavailable shard delays a request only once.
	unreadable bool
}

// readersAfter returns the readers as they will be after the effects.
func (s *Server) readersAfter(effects []resource.Effect) *readerList {
	return &readerList{server: s, effects: effects, byTopic: map[string][]topicReader{}}
}

// of returns a topic's views, subscriptions, derived topics, entities and timers. The caller must not modify the result.
func (l *readerList) of(ctx context.Context, topic string) []topicReader {
	if readers, known := l.byTopic[topic]; known {
		return readers
	}
	readers := l.resourcesOf(topic)
	if found := l.findEntities(ctx, topic); found.reason != "" {
		readers = append(readers, topicReader{kind: resource.ReaderEntity, name: topic, evidence: found})
	}
	if l.declared.usesActions[topic] {
		readers = append(readers, topicReader{kind: resource.ReaderTimers, name: topic})
	}
	l.byTopic[topic] = readers
	return readers
}

// resourcesOf returns a topic's views, subscriptions and derived topics, without reading the log.
func (l *readerList) resourcesOf(topic string) (readers []topicReader) {
	if l.declared == nil {
		l.declared = l.server.declaredReadersAfter(l.effects)
	}
	for _, d := range l.declared.resources {
		if readsTopic(d.Body, topic) {
			readers = append(readers, topicReader{kind: d.Kind, name: d.Name, declaration: d})
		}
	}
	return readers
}

// findEntities returns the evidence that a topic stores entities. It reads the topic only if there is no other.
func (l *readerList) findEntities(ctx context.Context, topic string) evidence {
	if found := l.server.handlerEvidence(topic); found.certain {
		return found
	}
	if found := l.declaredEvidence(topic); found.certain {
		return found
	}
	if found := l.server.expiry.observed(topic); found.certain {
		return found
	}
	if l.unreadable {
		return unreadableEvents
	}
	found, err := l.server.eventEvidence(ctx, topic)
	if err != nil {
		l.unreadable = true
		return unreadableEvents
	}
	if !found.certain && l.declared.isDerived[topic] { // derived events have causation IDs too
		return evidence{}
	}
	return cmp.Or(found, l.replacedEvidence(topic))
}

// replacedEvidence returns the evidence in the definition of a topic that the pending changes replace. An apply resets
// omitted fields, so a file that only sets limits removes that evidence.
func (l *readerList) replacedEvidence(topic string) evidence {
	r, exists := l.server.store.Resource(resource.KindTopic, topic)
	if !exists {
		return evidence{}
	}
	spec, err := r.Topic()
	if err != nil || !l.declared.evidenceFor(topic, spec).certain {
		return evidence{}
	}
	return replacedDefinition
}

// declaredEvidence returns the evidence of entities in the topic's own resource, or in those that refer to it.
func (l *readerList) declaredEvidence(topic string) evidence {
	r, exists := l.server.store.Resource(resource.KindTopic, topic)
	for i := range l.effects {
		if e := &l.effects[i]; e.New.Kind == resource.KindTopic && e.New.Name == topic {
			r, exists = e.New, true
		}
	}
	if exists {
		if spec, err := r.Topic(); err == nil {
			return l.declared.evidenceFor(topic, spec)
		}
	}
	return l.declared.entities[topic]
}

// readsTopic reports whether a resource reads a topic.
func readsTopic(body any, topic string) bool {
	if v, is := body.(*resource.View); is {
		return v.Topic == topic
	}
	r := readerOf(body)
	return r != nil && r.Reads(topic)
}

// declaredReaders holds what the resources reveal about the readers of topics. The maps are keyed by topic.
type declaredReaders struct {
	resources   []*resource.Declaration // all views, subscriptions and sources
	entities    map[string]evidence
	usesActions map[string]bool
	isDerived   map[string]bool
}

// declaredReadersAfter parses the resources as they will be after the effects.
func (s *Server) declaredReadersAfter(effects []resource.Effect) *declaredReaders {
	all := &declaredReaders{entities: map[string]evidence{}, usesActions: map[string]bool{}, isDerived: map[string]bool{}}
	for _, kind := range []string{resource.KindSubscription, resource.KindSource, resource.KindView} {
		for _, r := range s.resourcesAfter(kind, effects) {
			d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
			if err == nil { // an error means that a newer version wrote it
				all.add(d)
			}
		}
	}
	return all
}

// add records one resource.
func (all *declaredReaders) add(d *resource.Declaration) {
	markEntities := func(topic, reason string) { all.entities[topic] = evidence{reason: reason, certain: true} }
	switch body := d.Body.(type) {
	case *resource.View:
		if body.WithState {
			markEntities(body.Topic, "view "+d.Name+" reads their states")
		}
	case *resource.Source:
		if body.Events != nil {
			all.isDerived[body.Topic] = true
		}
	case *resource.Subscription:
		if kind, is := action.KindOf(d.Name); is {
			all.usesActions[kind] = true
			markEntities(kind, "they use timers or actions")
			return
		}
		if body.To != nil && body.To.Entity != nil {
			markEntities(body.To.Entity.Kind, "subscription "+d.Name+" sends them commands")
		}
		if body.WithState {
			for _, topic := range body.Patterns() {
				markEntities(topic, "subscription "+d.Name+" reads their states")
			}
		}
	}
	all.resources = append(all.resources, d)
}

// evidenceFor returns the evidence of entities in a topic that has the given definition.
func (all *declaredReaders) evidenceFor(topic string, spec *resource.Topic) evidence {
	switch {
	case spec.Writers == "handler":
		return evidence{reason: "it has writers: handler", certain: true}
	case spec.Keep != nil && spec.Keep.State != "":
		return evidence{reason: "it is compacted by snapshot", certain: true}
	}
	return all.entities[topic]
}

// UsersOf returns the kind and name of each reader of a topic, and of each source that writes to it.
func (s *Server) UsersOf(topic string) (users []string) {
	list := s.readersAfter(nil)
	for _, r := range list.of(context.Background(), topic) { // its reads have a timeout
		if r.kind != resource.ReaderEntity || r.evidence.certain {
			users = append(users, r.String())
		}
	}
	for _, d := range list.declared.resources {
		if source, is := d.Body.(*resource.Source); is && source.MayIngest(topic) {
			users = append(users, d.Kind+" "+d.Name)
		}
	}
	users = append(users, s.constraintsOf(topic)...)
	slices.Sort(users)
	return slices.Compact(users)
}
