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
	usage
}

// usage describes how a reader uses the events of a topic, and what it loses without them.
type usage struct {
	// readsData is set if the reader depends on the data of the events that have one of types. No types means all.
	readsData bool
	types     []string
	// fieldPrefix selects the expressions that apply to the topic, by their paths in the resource. Empty means all.
	fieldPrefix string
	// readsStored is set if it receives them without migration.
	readsStored bool
	// readsAnyVersion is set if it tries both the stored and the latest version of each event.
	readsAnyVersion bool
	// passesData is set if it passes the data to code or tables whose use of it is unknown.
	passesData bool
	// rebuild explains how to update what it has derived from earlier events, if that is possible.
	rebuild string
	// expiryLoss and compactionLoss describe what it loses through a retention policy, if anything.
	expiryLoss     string
	compactionLoss func(*resource.RetentionPolicy) string
}

// String returns the reader's kind and name.
func (r topicReader) String() string { return r.kind + " " + r.name }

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
	after    overlay
	checkers checkers
	entities entityFinder
	expiry   *expiryMonitor

	declared *declaredReaders
	byTopic  map[string][]topicReader
	// unreadable is set after a read has failed, so that an unavailable shard delays a request only once.
	unreadable bool
}

// readersAfter returns the readers as they will be after the effects.
func (s *Server) readersAfter(effects []resource.Effect) *readerList {
	return &readerList{
		after: overlay{s.store, effects}, checkers: s.checkers, entities: s.entities, expiry: s.expiry,
		byTopic: map[string][]topicReader{},
	}
}

// of returns the resources, entities and timers that read a topic. The caller must not modify the result.
func (l *readerList) of(ctx context.Context, topic string) []topicReader {
	if readers, known := l.byTopic[topic]; known {
		return readers
	}
	readers := l.resourcesOf(topic)
	if found := l.findEntities(ctx, topic); found.reason != "" {
		entities := topicReader{kind: resource.ReaderEntity, name: topic, evidence: found, usage: entityUsage(found)}
		readers = append(readers, entities)
	}
	if l.declared.usesActions[topic] {
		readers = append(readers, topicReader{kind: resource.ReaderTimers, name: topic, usage: timerUsage})
	}
	l.byTopic[topic] = readers
	return readers
}

// resourcesOf returns the resources that read a topic, without reading the log.
func (l *readerList) resourcesOf(topic string) (readers []topicReader) {
	if l.declared == nil {
		l.declared = l.checkers.declaredReaders(l.after)
	}
	for _, d := range l.declared.resources {
		if d.Reads(topic) {
			u := l.checkers[d.Kind].(readerChecker).usage(d, topic)
			readers = append(readers, topicReader{kind: d.Kind, name: d.Name, declaration: d, usage: u})
		}
	}
	return readers
}

// findEntities returns the evidence that a topic stores entities. It reads the topic only if there is no other.
func (l *readerList) findEntities(ctx context.Context, topic string) evidence {
	if found := l.entities.handlerEvidence(topic); found.certain {
		return found
	}
	if found := l.declaredEvidence(topic); found.certain {
		return found
	}
	if found := l.expiry.observed(topic); found.certain {
		return found
	}
	if l.unreadable {
		return unreadableEvents
	}
	found, err := l.entities.eventEvidence(ctx, topic)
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
	r, exists := l.after.store.Resource(resource.KindTopic, topic)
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
	if r, exists := l.after.topic(topic); exists {
		if spec, err := r.Topic(); err == nil {
			return l.declared.evidenceFor(topic, spec)
		}
	}
	return l.declared.entities[topic]
}

// declaredReaders holds what the resources reveal about the readers of topics. The maps are keyed by topic.
type declaredReaders struct {
	resources   []*resource.Declaration // those of the kinds that read topics
	entities    map[string]evidence
	usesActions map[string]bool
	isDerived   map[string]bool
}

// declaredReaders parses the resources of the kinds that read topics.
func (k checkers) declaredReaders(o overlay) *declaredReaders {
	all := &declaredReaders{entities: map[string]evidence{}, usesActions: map[string]bool{}, isDerived: map[string]bool{}}
	for _, kind := range resource.Kinds() {
		if !resource.KindOf(kind).ReadsTopics() {
			continue
		}
		for _, r := range o.resources(kind) {
			d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
			if err == nil && !o.isUnusedView(&r) { // an error means that a newer version wrote it
				all.add(d, k[kind])
			}
		}
	}
	return all
}

// add records one resource. The built-in subscription of an entity kind stands for its timers.
func (all *declaredReaders) add(d *resource.Declaration, k checker) {
	if topic, is := action.KindOf(d.Name); is {
		all.usesActions[topic] = true
		all.markEntities(topic, "they use timers or actions")
		return
	}
	if consumer, is := k.(consumerChecker); is {
		consumer.addEvidence(d, all)
	}
	all.resources = append(all.resources, d)
}

// markEntities records why it is certain that a topic stores entities.
func (all *declaredReaders) markEntities(topic, reason string) {
	all.entities[topic] = evidence{reason: reason, certain: true}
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
	users = append(users, list.constraintsOf(topic)...)
	slices.Sort(users)
	return slices.Compact(users)
}

// constraintsOf returns the kind and name of each unique constraint of a topic.
func (l *readerList) constraintsOf(topic string) (names []string) {
	for _, r := range l.after.resources(resource.KindUnique) {
		if resource.ManagedTopic(r.Kind, r.Version().Spec) == topic {
			names = append(names, r.Kind+" "+r.Name)
		}
	}
	return names
}
