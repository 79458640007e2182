package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
)

// Audit records who wrote events, and who performed administrative operations. A cluster has at most one.
type Audit struct {
	// Callers lists up to 100 topics whose new events record their authenticated caller. A * matches any characters.
	// It must not match a Kafka-backed topic.
	Callers []string `json:"callers,omitempty"`
	// Topic receives a record of each administrative operation. It is created if necessary, and must be empty or have
	// been an audit log before. Default: operations are not recorded.
	Topic string `json:"topic,omitempty"`
}

// maxCallerPatterns limits Audit.Callers, which is searched for every write.
const maxCallerPatterns = 100

func (a *Audit) setDefaults() {}

func (a *Audit) check(report reportFunc) {
	if len(a.Callers) == 0 && a.Topic == "" {
		report("callers", "or topic is required; to record nothing, delete the resource")
	}
	if len(a.Callers) > maxCallerPatterns {
		report("callers", "has %d entries, exceeding the limit of %d; use patterns", len(a.Callers), maxCallerPatterns)
		return
	}
	for _, pattern := range a.Callers {
		if event.CheckTopic(strings.ReplaceAll(pattern, "*", "x")) != nil {
			report("callers", "contains %.80q, which is neither a topic name nor a pattern such as shop-*", pattern)
		}
	}
	if err := event.CheckTopic(a.Topic); a.Topic != "" && err != nil {
		report("topic", "is invalid: %s", err)
	}
}

// AuditPolicy returns the policy of an audit resource.
func (r *Resource) AuditPolicy() (*event.AuditPolicy, error) {
	body, err := Parse(KindAudit, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	a := body.(*Audit)
	return &event.AuditPolicy{Topic: a.Topic, Selects: a.selects}, nil
}

func (a *Audit) selects(topic []byte) bool {
	return slices.ContainsFunc(a.Callers, func(pattern string) bool { return authz.Matches(pattern, string(topic)) })
}
