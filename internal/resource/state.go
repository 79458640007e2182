package resource

import (
	"encoding/json"
	"time"
)

// Resource is the stored form of a resource: its versions and its runtime state.
type Resource struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// ID is the name under which related state, such as checkpoints, is stored. It has at most 63 bytes from a-z, 0-9
	// and _. It is generated when the resource is created, survives a rename and is never reused.
	ID string `json:"id"`
	// FormerNames holds the latest names that renames have replaced since feature level 10.
	FormerNames []string `json:"former_names,omitempty"`
	// Versions holds the retained versions, newest last. There is at least one.
	Versions []Version `json:"versions"`
	// From is a subscription's starting position, as a token with a position in each shard that existed then. Shards
	// that it omits are read from the start, so an empty token starts all of them there.
	From string `json:"from,omitempty"`
	// Shard is the shard that a source writes to, if it uses only one. Otherwise, it writes to every shard of its
	// topic.
	Shard uint32 `json:"shard,omitempty"`
	// Scopes groups a subscription's topics by when they were added, because each group has its own starting position.
	// It is empty until topics are added to an existing subscription. Until then, all topics start at From.
	Scopes []Scope `json:"scopes,omitempty"`
	// Paused stops delivery or ingestion. Applying a new version does not change it.
	Paused bool `json:"paused,omitempty"`
	// AutoPaused is set if the cause of the pause is a recovery, a restore or the flag --paused.
	AutoPaused bool `json:"auto_paused,omitempty"`
	// PausedLanes lists a subscription's individually paused lanes.
	PausedLanes []int `json:"paused_lanes,omitempty"`
	// RetryForever suspends a subscription's OnError policy, so that failures are retried indefinitely.
	RetryForever bool `json:"patient,omitempty"`
	// Timeline is a random string that is set when an operator starts a new timeline of a backup. The timeline's ID
	// derives from it and from the cluster ID. For a view, it is set when an operator requests a rebuild.
	Timeline string `json:"timeline,omitempty"`
	// Retention records when a topic's retention policy takes effect.
	Retention *RetentionState `json:"keeping,omitempty"`
	// Started is set once the start of a build has declared the subscription. Later versions keep it.
	Started bool `json:"started,omitempty"`
	// Use records the services of a started view.
	Use ViewUse `json:"use,omitzero"`
}

// Version is one version of a resource's definition.
type Version struct {
	// Change is the resource version, a counter of changes to all resources.
	Change uint64    `json:"change"`
	Time   time.Time `json:"time"`
	Actor  string    `json:"actor,omitempty"`
	// Service is the service whose start has applied the version, if any.
	Service string `json:"service,omitempty"`
	// Pending is empty unless the version can be withdrawn.
	Pending Pending `json:"pending,omitempty"`
	// Locks is set if a start has locked the topic for a constraint in the same change.
	Locks bool `json:"locks,omitempty"`
	// Spec is the Declaration's Spec. Parse decodes it.
	Spec json.RawMessage `json:"spec"`
}

// Pending marks a version of a unique constraint that a start has applied, until a build becomes ready with it.
type Pending string

// The values of Pending, which are stored.
const (
	PendingCreation Pending = "creation"
	PendingChange   Pending = "change"
)

// Version returns the current version.
func (r *Resource) Version() *Version { return &r.Versions[len(r.Versions)-1] }

// RollbackTarget returns the version with the given number, or the previous version if change is 0. It returns nil if
// there is no such version.
func (r *Resource) RollbackTarget(change uint64) *Version {
	if change == 0 && len(r.Versions) > 1 {
		return &r.Versions[len(r.Versions)-2]
	}
	for i := range r.Versions {
		if r.Versions[i].Change == change {
			return &r.Versions[i]
		}
	}
	return nil
}

// Subscription parses the current version of a subscription, with defaults applied.
func (r *Resource) Subscription() (*Subscription, error) {
	body, err := Parse(KindSubscription, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*Subscription), nil
}

// Topic parses the current version of a topic.
func (r *Resource) Topic() (*Topic, error) {
	body, err := Parse(KindTopic, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*Topic), nil
}

// Source parses the current version of a source, with defaults applied.
func (r *Resource) Source() (*Source, error) {
	body, err := Parse(KindSource, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*Source), nil
}

// ChangeSet is an atomic change to several resources.
type ChangeSet struct {
	Items []Item `json:"items,omitempty"`
	// Expect, if not nil, is the resource version that must be current.
	Expect *uint64   `json:"expect,omitempty"`
	Actor  string    `json:"actor,omitempty"`
	Time   time.Time `json:"time"`
	// Service sets Version.Service.
	Service string `json:"service,omitempty"`
	// Salt makes the generated IDs unique across clusters. It has at most 10 bytes from a-z and 0-9.
	Salt string `json:"salt,omitempty"`
	// MaxTopics is the maximum number of topics in the cluster, or 0 for no limit.
	MaxTopics int `json:"topics,omitempty"`
}

// Item is the desired state of one resource.
type Item struct {
	Kind         string          `json:"kind"`
	Name         string          `json:"name"`
	PreviousName string          `json:"was,omitempty"`
	Spec         json.RawMessage `json:"spec"`
	// From sets Resource.From for a new or restarted resource.
	From string `json:"from,omitempty"`
	// Topics lists the known destination topics of a source. Missing ones are created.
	Topics []string `json:"topics,omitempty"`
	// SingleShard requires all topics that the source writes to be on one shard.
	SingleShard bool `json:"together,omitempty"`
	// Scopes sets Resource.Scopes. Nil leaves them unchanged.
	Scopes []Scope `json:"scopes,omitempty"`
	// Paused creates a new resource in the paused state.
	Paused bool `json:"paused,omitempty"`
	// Started sets Resource.Started, as ChangeSet.Service does. It is for the rebuild of such a subscription.
	Started bool `json:"started,omitempty"`
	// Locks sets Version.Locks.
	Locks bool `json:"locks,omitempty"`
	// Recreate restarts the resource with a new ID, because its checkpoints do not apply to the new definition.
	Recreate bool `json:"anew,omitempty"`
	// SkipGracePeriod skips the grace period of a topic's retention policy.
	SkipGracePeriod bool `json:"now,omitempty"`
}

// Effect is the effect of a ChangeSet on one resource.
type Effect struct {
	Action string
	// Old is the previous state, or nil for a new resource.
	Old *Resource
	New Resource
}

// The actions of an Effect.
const (
	Created   = "created"
	Changed   = "changed"
	Renamed   = "renamed"
	Unchanged = "unchanged"
)

// HasChanges reports whether any of the effects modifies a resource.
func HasChanges(effects []Effect) bool {
	for i := range effects {
		if effects[i].Action != Unchanged {
			return true
		}
	}
	return false
}
