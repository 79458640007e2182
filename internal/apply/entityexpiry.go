package apply

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// expiryCheckInterval is how often Run looks for handlers.
	expiryCheckInterval = time.Second
	// The interval between two samples of a topic doubles up to maxSampleInterval. Samples find the entities that were
	// imported, or whose handler was attached only briefly.
	maxSampleInterval = time.Minute
	// maxSamplesPerCheck bounds the load in a cluster with many topics.
	maxSamplesPerCheck = 8
)

// entityLoss describes what expiry does to entities.
const entityLoss = "an entity starts again from an empty state once all its events expire, " +
	"and fails with trimmed if some expire that no retained snapshot covers"

// entityExpiryNote returns the warning for retention limits on a topic with entities.
func (tc *topicChecker) entityExpiryNote(topic string, found evidence) string {
	snapshot := "TYPE/VERSION"
	if tc.snapshotType != nil {
		if state, version := tc.snapshotType(topic); state != "" {
			snapshot = fmt.Sprintf("%s/%d", state, version)
		}
	}
	return fmt.Sprintf("%s: the topic %s; %s. To free space and keep every state, use keep.state without the limits, "+
		"as in keep: {state: %s}. To accept the loss, set keep.expire_entities: true",
		resource.EntityExpiryWarning, found, entityLoss, snapshot)
}

// expiringTopic is a topic that has retention limits without keep.expire_entities.
type expiringTopic struct {
	name string
	id   string // the resource's ID, which differs for a recreated topic
	// declared comes from the current resources. observed comes from a handler or an event, and outlasts them.
	declared, observed evidence

	nextSample     time.Time
	sampleInterval time.Duration
}

// expiryMonitor tracks which expiring topics store entities. Entities can appear after the policy was applied, so the
// warning of an apply is not sufficient. Each node has its own monitor, so the problem survives a failover.
type expiryMonitor struct {
	store    StoreReader
	checkers checkers
	entities entityFinder
	logger   *slog.Logger

	mu      sync.Mutex // never held during I/O
	version uint64     // the resource version from which topics was built
	topics  map[string]*expiringTopic
}

// current returns the expiring topics by name. m.mu must be held.
func (m *expiryMonitor) current() map[string]*expiringTopic {
	if m.topics != nil && m.version == m.store.ResourceVersion() {
		return m.topics
	}
	resources, version, _ := m.store.Resources(resource.KindTopic)
	declared := sync.OnceValue(func() *declaredReaders { return m.checkers.declaredReaders(overlay{store: m.store}) })
	topics := map[string]*expiringTopic{}
	for _, r := range resources {
		if r.Retention == nil {
			continue
		}
		spec, err := r.Topic()
		if err != nil || !spec.Keep.EndangersEntities() {
			continue
		}
		t := m.topics[r.Name]
		if t == nil || t.id != r.ID {
			t = &expiringTopic{name: r.Name, id: r.ID, sampleInterval: expiryCheckInterval}
		}
		t.declared = declared().evidenceFor(r.Name, spec)
		topics[r.Name] = t
	}
	m.topics = topics
	m.version = version
	return topics
}

// observed returns the evidence that the monitor has found for a topic.
func (m *expiryMonitor) observed(topic string) evidence {
	r, _ := m.store.Resource(resource.KindTopic, topic)
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.topics[topic]; t != nil && t.id == r.ID {
		return t.observed
	}
	return evidence{}
}

// observe records the first certain evidence for a topic, and logs it.
func (m *expiryMonitor) observe(t *expiringTopic, found evidence) {
	m.mu.Lock()
	isNew := found.certain && !t.observed.certain
	if isNew {
		t.observed = found
	}
	m.mu.Unlock()
	if isNew {
		m.logger.Warn("retention limits delete the state of entities; use keep.state instead, "+
			"or accept the loss with keep.expire_entities: true", "topic", t.name)
	}
}

// observeApplied records what an apply has found, so that the problem is listed as soon as the apply returns.
func (m *expiryMonitor) observeApplied(list *readerList) {
	for topic, readers := range list.byTopic {
		entities := certainEntities(readers)
		if len(entities) == 0 || entities[0].evidence == list.declaredEvidence(topic) {
			continue
		}
		m.mu.Lock()
		t := m.current()[topic]
		m.mu.Unlock()
		if t != nil {
			m.observe(t, entities[0].evidence)
		}
	}
}

// unobserved returns the expiring topics in which no entities have been observed.
func (m *expiryMonitor) unobserved() (topics []*expiringTopic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.current() {
		if !t.observed.certain {
			topics = append(topics, t)
		}
	}
	return topics
}

// check looks for handlers, and samples the topics that are due. It must not be called concurrently.
func (m *expiryMonitor) check(ctx context.Context, now time.Time) {
	topics := m.unobserved()
	if len(topics) == 0 {
		return
	}
	for _, t := range topics {
		m.observe(t, m.entities.handlerEvidence(t.name))
	}
	topics = slices.DeleteFunc(topics, func(t *expiringTopic) bool { return t.nextSample.After(now) })
	slices.SortFunc(topics, func(a, b *expiringTopic) int { return a.nextSample.Compare(b.nextSample) })
	for _, t := range topics[:min(len(topics), maxSamplesPerCheck)] {
		t.nextSample = now.Add(t.sampleInterval)
		t.sampleInterval = min(2*t.sampleInterval, maxSampleInterval)
		found, err := m.entities.eventEvidence(ctx, t.name)
		if err != nil {
			return // an unavailable shard is a problem of its own, and the topic is sampled again
		}
		m.observe(t, found)
	}
}

// Run looks for entities in the topics that have retention limits, until ctx is done.
func (s *Server) Run(ctx context.Context) {
	tick := time.NewTicker(expiryCheckInterval)
	defer tick.Stop()
	for {
		s.expiry.check(ctx, time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Problems is the health check that reports the topics whose entities expire without keep.expire_entities.
func (s *Server) Problems() (problems []health.Problem) {
	s.expiry.mu.Lock()
	defer s.expiry.mu.Unlock()
	for name, t := range s.expiry.current() {
		if found := cmp.Or(t.observed, t.declared, s.entities.handlerEvidence(name)); found.certain {
			cause := fmt.Sprintf("topic %s has retention limits and %s; %s", name, found, entityLoss)
			problems = append(problems, health.Problem{Code: health.EntitiesExpiring, Subject: name, Cause: cause})
		}
	}
	return problems
}
