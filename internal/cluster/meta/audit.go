package meta

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// AuditPolicy returns the policy of the audit resource, or nil if there is none. It does not allocate, because every
// write calls it.
func (c *catalog) AuditPolicy() *event.AuditPolicy { return c.state.Load().summary.audit.policy }

// auditSummary is the decoded audit resource.
type auditSummary struct {
	key    string
	policy *event.AuditPolicy
}

// count is like summary.countResource. A renamed resource may be added before its old name is subtracted.
func (a *auditSummary) count(key string, r *resource.Resource, sign int) {
	switch {
	case r.Kind != resource.KindAudit:
	case sign > 0:
		a.key = key
		a.policy, _ = r.AuditPolicy() // applyAudit has decoded it
	case a.key == key:
		*a = auditSummary{}
	}
}

// applyAudit checks the audit resource against the other resources after a change, and creates its topic.
func (s *state) applyAudit(a *resource.ChangeSet) error {
	all := s.resourcesOf(resource.KindAudit)
	if len(all) == 0 {
		return nil
	}
	if len(all) > 1 {
		return errs.New(errs.Conflict, "a cluster can have only one audit resource, but would have %s and %s; merge them",
			all[0].Name, all[1].Name).With("field", "name")
	}
	policy, err := all[0].AuditPolicy()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(s.summarize().kafkaBacked)) {
		if name == policy.Topic || policy.Selects([]byte(name)) {
			return errs.New(errs.Conflict, "audit %s cannot include topic %s: it is Kafka-backed, so its writers are unknown; "+
				"list only other topics", all[0].Name, name).With("topic", name)
		}
	}
	if policy.Topic == "" {
		return nil
	}
	return s.claimAuditTopic(policy.Topic, a)
}

// claimAuditTopic makes a topic the audit log, and creates it if necessary.
func (s *state) claimAuditTopic(name string, a *resource.ChangeSet) error {
	if source := s.writerOf(name); source != "" {
		return errs.New(errs.Conflict, "source %s and the audit log cannot both write to topic %s; use different topics",
			source, name).With("topic", name)
	}
	if err := s.addTopic(&Topic{Name: name, Created: a.Time, Shard: firstShard}, nil, a.MaxTopics); err != nil {
		return err
	}
	t := s.Topics.At(name)
	if t.Used && !t.Audit {
		return errs.New(errs.Conflict, "topic %s already has events, so it cannot become the audit log; name a new topic",
			name).With("topic", name)
	}
	t.Audit = true
	s.Topics.Set(name, t)
	return nil
}

// restoreAuditTopic marks the topic of a restored audit resource, whose metadata may be older than the resource.
func (s *state) restoreAuditTopic() {
	if t, exists := s.Topics.Get(s.summarize().audit.policy.LogTopic()); exists {
		t.Audit = true
		s.Topics.Set(t.Name, t)
	}
}

// checkNotAuditLog rejects the deletion of the audit log's topic.
func (s *state) checkNotAuditLog(topic string) error {
	return s.summarize().audit.policy.CheckChange([]byte(topic), event.Caller{})
}
