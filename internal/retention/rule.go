package retention

import (
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// Rule is the retention policy of a topic. A zero field sets no limit.
type Rule struct {
	// Age, Bytes and Events are limits; the oldest events are deleted when any of them is exceeded. For a partitioned
	// topic, they apply to each partition.
	Age    time.Duration
	Bytes  int64
	Events uint64
	// Newest keeps the newest event of each stream.
	Newest bool
	// State enables compaction by snapshot. Each entity keeps its newest snapshot of this type that is followed by
	// Spares newer ones, and everything after it.
	State  State
	Spares int
	// After is the age that a newer event or snapshot must reach before it supersedes others. It applies to Newest and
	// State.
	After time.Duration
	// From is the end of the grace period. Until then, an event is deleted only if the previous policy, Before, deletes
	// it too. A nil Before keeps everything.
	From   time.Time
	Before *Rule
	// ForcedAt is when an operator last requested immediate deletion, which also confirms the clock after an earlier
	// jump.
	ForcedAt time.Time
}

// State identifies the type and version of an entity snapshot. The zero value means none.
type State struct {
	Type    string
	Version uint32
}

// RuleOf returns the policy of a topic resource that is spread over the given number of shards, or nil if the topic
// keeps everything or its policy is paused.
func RuleOf(r *resource.Resource, shards int) *Rule {
	t, err := r.Topic()
	if err != nil || t.Keep == nil || r.Retention != nil && r.Retention.Paused {
		return nil
	}
	rule := ruleOf(t.Keep, shards)
	if g := r.Retention; g != nil {
		rule.From, rule.ForcedAt = g.From, g.ForcedAt
		if g.Before != nil {
			rule.Before = ruleOf(g.Before, shards)
		}
	}
	return rule
}

// ruleOf converts a topic's keep setting to a Rule. Size and count limits are divided evenly among the shards.
func ruleOf(k *resource.Keep, shards int) *Rule {
	n := int64(max(shards, 1))
	part := func(of int64) int64 { return (of + n - 1) / n }
	r := &Rule{Age: time.Duration(k.Age), Bytes: part(int64(k.Bytes)), Events: uint64(part(int64(k.Events))), Newest: k.Newest, After: k.Behind(), Spares: max(k.States, 1)}
	r.State.Type, r.State.Version = k.StateType()
	return r
}

// compacts reports whether the policy deletes events that newer events or snapshots supersede.
func (r *Rule) compacts() bool { return r.Newest || r.State != State{} }

// effectiveCompaction returns the compaction policy in effect at a given time, or false if there is none. During the
// grace period, it deletes only events that the previous policy also deleted.
func (r *Rule) effectiveCompaction(now time.Time) (is Rule, some bool) {
	is = *r
	if before := r.Before; now.Before(r.From) {
		if before == nil || before.Newest != r.Newest || before.State != r.State {
			return is, false
		}
		is.After, is.Spares = max(r.After, before.After), max(r.Spares, before.Spares)
	}
	return is, is.compacts()
}

// hasSizeLimit reports whether the policy limits the number or total size of events.
func (r *Rule) hasSizeLimit() bool { return r.Bytes > 0 || r.Events > 0 }

// limited reports whether the policy has an age, size or count limit.
func (r *Rule) limited() bool { return r.Age > 0 || r.Bytes > 0 || r.Events > 0 }
