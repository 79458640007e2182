package resource

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
)

// RetentionPolicy is a topic's retention and compaction policy. The oldest events are deleted when any limit is
// exceeded.
type RetentionPolicy struct {
	// Age is how long events are retained, measured from their recorded time, such as 30d. The minimum is 1m. Default:
	// no limit.
	Age Duration `json:"age,omitempty"`
	// Bytes is the topic's size limit, such as 10GiB. The minimum is 1MiB. The limit is divided among the partitions.
	// When it is exceeded, the oldest events are deleted, but at least this much data is retained. Default: no limit.
	Bytes Size `json:"bytes,omitempty"`
	// Events is the limit on the number of events in the topic. The limit is divided among the partitions. When it is
	// exceeded, the oldest events are deleted, but at least this many are retained. Events expire one segment at a time,
	// so a topic can exceed the limit by 25%, or by about 1,000 events if that is more. Default: no limit.
	Events int `json:"events,omitempty" min:"1"`
	// ExpireEntities acknowledges that age, bytes or events deletes the state of the topic's entities. It does not change
	// what is deleted. Without it, such a policy causes a warning and the problem `entities_expiring`.
	ExpireEntities bool `json:"expire_entities,omitempty"`
	// Newest enables compaction by key: only the newest event of each key is retained.
	Newest bool `json:"newest,omitempty"`
	// State enables compaction by snapshot. The value is a state type and version, such as order/3. When an entity has
	// a snapshot of that type and version, the events before the snapshot can be deleted. The fields `states` and
	// `after` delay the deletion.
	State string `json:"state,omitempty"`
	// States is the number of newer snapshots that must exist before a snapshot is used for compaction. With 1, the
	// events before the second-newest snapshot can be deleted. Default: 1.
	States int `json:"states,omitempty" min:"1"`
	// After is the compaction delay. When a newer event or snapshot supersedes an event, the superseded event is kept
	// for this long before it is deleted. Default: 7d.
	After *Duration `json:"after,omitempty"`
}

const (
	// KeepNewest is the short form of a RetentionPolicy that sets only Newest.
	KeepNewest = "newest"
	// defaultCompactionDelay is the default of RetentionPolicy.After.
	defaultCompactionDelay = 7 * 24 * time.Hour
	// minAge and minBytes are the lowest limits. Below them, events could be deleted before they can be read.
	minAge   = Duration(time.Minute)
	minBytes = Size(1 << 20)
	// RetentionGracePeriod is the delay before a new or stricter policy takes effect, which leaves time to notice a
	// mistake.
	RetentionGracePeriod = time.Hour
)

// UnmarshalJSON accepts an object or the string "newest".
func (k *RetentionPolicy) UnmarshalJSON(b []byte) error {
	if *k = (RetentionPolicy{}); firstByte(b) == '"' {
		k.Newest = true
		return nil
	}
	type plain RetentionPolicy
	return json.Unmarshal(b, (*plain)(k))
}

// MarshalJSON uses the short form for a RetentionPolicy that sets only Newest.
func (k RetentionPolicy) MarshalJSON() ([]byte, error) {
	if k == (RetentionPolicy{Newest: true}) {
		return json.Marshal(KeepNewest)
	}
	type plain RetentionPolicy
	return json.Marshal(plain(k))
}

// Limited reports whether the policy has an age, size or count limit.
func (k *RetentionPolicy) Limited() bool { return k.Age > 0 || k.Bytes > 0 || k.Events > 0 }

// EndangersEntities reports whether the policy has limits whose effect on entities is not acknowledged. k may be nil.
func (k *RetentionPolicy) EndangersEntities() bool {
	return k != nil && k.Limited() && !k.ExpireEntities
}

// CompactionDelay returns After, or its default.
func (k *RetentionPolicy) CompactionDelay() time.Duration {
	if k.After == nil {
		return defaultCompactionDelay
	}
	return time.Duration(*k.After)
}

// StateType returns the snapshot type and version in State, or zero values if it is empty.
func (k *RetentionPolicy) StateType() (name string, version uint32) {
	name, number, _ := strings.CutLast(k.State, "/")
	n, _ := strconv.ParseUint(number, 10, 32) // already validated
	return name, uint32(n)
}

func (k *RetentionPolicy) check(report reportFunc) {
	if k == nil {
		return
	}
	name, version := k.StateType()
	switch {
	case *k == RetentionPolicy{} || k.After != nil && *k == RetentionPolicy{After: k.After}:
		report("keep", "has no limit; set age, bytes, events, newest or state, or omit keep to retain all events")
	case k.Age > 0 && k.Age < minAge:
		report("keep.age", "is %s; it must be at least %s, for example 30d", k.Age, minAge)
	case k.Bytes > 0 && k.Bytes < minBytes:
		report("keep.bytes", "is %s; it must be at least %s, for example 10GiB", k.Bytes, minBytes)
	case k.State != "" && (name == "" || !strings.HasSuffix(k.State, "/"+strconv.Itoa(int(version)))):
		report("keep.state", "is %.60q; it must be a snapshot type and version, for example order/3", k.State)
	case k.ExpireEntities && !k.Limited():
		report("keep.expire_entities", "requires age, bytes or events; without them, no entity expires, so remove it")
	case k.Newest && k.State != "":
		report("keep.newest", "cannot be combined with state; remove newest")
	case k.States > 0 && k.State == "":
		report("keep.states", "requires state, the snapshot type and version to compact by, for example order/3")
	case k.After != nil && !k.Newest && k.State == "":
		report("keep.after", "requires newest or state")
	}
}

// stricter reports whether k deletes any event that other retains. A nil policy retains everything.
func (k *RetentionPolicy) stricter(other *RetentionPolicy) bool {
	if k == nil {
		return false
	}
	if other == nil {
		other = &RetentionPolicy{}
	}
	less := func(now, was int64) bool { return now > 0 && (was == 0 || now < was) }
	return less(int64(k.Age), int64(other.Age)) || less(int64(k.Bytes), int64(other.Bytes)) || less(int64(k.Events), int64(other.Events)) ||
		k.Newest && !other.Newest || k.State != "" && (k.State != other.State || max(k.States, 1) < max(other.States, 1)) || (k.Newest || k.State != "") && k.CompactionDelay() < other.CompactionDelay()
}

// RetentionState records when a topic's retention policy takes effect.
type RetentionState struct {
	// From is when the current policy takes effect. Before is the policy until then, or nil if all events are retained.
	From   time.Time        `json:"from"`
	Before *RetentionPolicy `json:"before,omitempty"`
	// ForcedAt is when an operator last skipped the grace period.
	ForcedAt time.Time `json:"said,omitzero"`
	// Paused suspends the policy after a recovery or restore. Applying another policy does not change it.
	Paused bool `json:"paused,omitempty"`
}

// next returns the state after the retention policy changes, at the given time, from was to policy. A stricter
// policy takes effect after RetentionGracePeriod, unless immediately is set.
func (s *RetentionState) next(was, policy *RetentionPolicy, at time.Time, immediately bool) *RetentionState {
	if policy == nil {
		return nil
	}
	next := &RetentionState{From: at}
	if s != nil {
		if next.ForcedAt, next.Paused = s.ForcedAt, s.Paused; s.From.After(at) {
			was = s.Before
		}
	}
	switch {
	case immediately:
		next.ForcedAt = at
	case policy.stricter(was):
		next.From, next.Before = at.Add(RetentionGracePeriod), was
	}
	return next
}

// retentionPolicyOf returns the retention policy in a topic's spec, or nil if there is none. It omits ExpireEntities,
// so that a replay derives the same RetentionState as the releases that did not know the field.
func retentionPolicyOf(spec []byte) *RetentionPolicy {
	var t struct {
		Keep *RetentionPolicy `json:"keep"`
	}
	_ = json.Unmarshal(spec, &t) // already validated
	if t.Keep != nil {
		t.Keep.ExpireEntities = false
	}
	return t.Keep
}

// HadRetention reports whether a stored version of a topic has a retention policy.
func (r *Resource) HadRetention() bool {
	return slices.ContainsFunc(r.Versions, func(v Version) bool { return retentionPolicyOf(v.Spec) != nil })
}

// HadRetentionLimit is like HadRetention, but ignores the policies that only compact.
func (r *Resource) HadRetentionLimit() bool {
	return slices.ContainsFunc(r.Versions, func(v Version) bool {
		policy := retentionPolicyOf(v.Spec)
		return policy != nil && policy.Limited()
	})
}

// UpdateRetention updates r.Retention, which records when the retention policy takes effect, for a topic that was
// applied at the given time. was is the previous resource, if any. If immediately is set, a stricter policy has no
// grace period.
func (r *Resource) UpdateRetention(was *Resource, at time.Time, immediately bool) {
	if r.Kind != KindTopic {
		return
	}
	policy := retentionPolicyOf(r.Version().Spec)
	if policy == nil && r.Retention == nil {
		return
	}
	var before *RetentionPolicy
	if was != nil {
		before = retentionPolicyOf(was.Version().Spec)
	}
	r.Retention = r.Retention.next(before, policy, at, immediately)
}
