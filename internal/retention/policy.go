package retention

import (
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// Policy is the retention policy of a topic. A zero field sets no limit.
type Policy struct {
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
	// EffectiveFrom is the end of the grace period. Until then, an event is deleted only if the Previous policy deletes
	// it too. A nil Previous keeps everything.
	EffectiveFrom time.Time
	Previous      *Policy
	// ForcedAt is when an operator last requested immediate deletion, which also confirms the clock after an earlier
	// jump.
	ForcedAt time.Time
}

// State identifies the type and version of an entity snapshot. The zero value means none.
type State struct {
	Type    string
	Version uint32
}

// PolicyOf returns the policy of a topic resource that is spread over the given number of shards, or nil if the topic
// keeps everything or its policy is paused.
func PolicyOf(r *resource.Resource, shards int) *Policy {
	t, err := r.Topic()
	if err != nil || t.Keep == nil || r.Retention != nil && r.Retention.Paused {
		return nil
	}
	policy := policyOf(t.Keep, shards)
	if g := r.Retention; g != nil {
		policy.EffectiveFrom, policy.ForcedAt = g.From, g.ForcedAt
		if g.Before != nil {
			policy.Previous = policyOf(g.Before, shards)
		}
	}
	return policy
}

// policyOf converts a topic's keep setting to a Policy. Size and count limits are divided evenly among the shards.
func policyOf(k *resource.RetentionPolicy, shards int) *Policy {
	n := int64(max(shards, 1))
	part := func(of int64) int64 { return (of + n - 1) / n }
	r := &Policy{Age: time.Duration(k.Age), Bytes: part(int64(k.Bytes)), Events: uint64(part(int64(k.Events))), Newest: k.Newest, After: k.CompactionDelay(), Spares: max(k.States, 1)}
	r.State.Type, r.State.Version = k.StateType()
	return r
}

// compacts reports whether the policy deletes events that newer events or snapshots supersede.
func (r *Policy) compacts() bool { return r.Newest || r.State != State{} }

// effectiveCompaction returns the compaction policy in effect at a given time, or false if there is none. During the
// grace period, it deletes only events that the previous policy also deleted.
func (r *Policy) effectiveCompaction(now time.Time) (is Policy, some bool) {
	is = *r
	if before := r.Previous; now.Before(r.EffectiveFrom) {
		if before == nil || before.Newest != r.Newest || before.State != r.State {
			return is, false
		}
		is.After, is.Spares = max(r.After, before.After), max(r.Spares, before.Spares)
	}
	return is, is.compacts()
}

// hasSizeLimit reports whether the policy limits the number or total size of events.
func (r *Policy) hasSizeLimit() bool { return r.Bytes > 0 || r.Events > 0 }

// limited reports whether the policy has an age, size or count limit.
func (r *Policy) limited() bool { return r.Age > 0 || r.Bytes > 0 || r.Events > 0 }
