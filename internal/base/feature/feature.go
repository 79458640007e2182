// Package feature defines the feature levels of a cluster. The data that a level introduces is written only once every
// member supports the level. From then on, releases that do not support it are rejected, because they would derive a
// different state from the same log.
//
// Resource kinds and metadata commands declare their requirements, and the meta group enforces them before it proposes
// a command.
package feature

// The feature levels.
const (
	// Cluster is the first level: members, shards, cursors, and topics on the first shard.
	Cluster = 1
	// Layouts adds topics on other shards (an older member would look for their events on the first), expected
	// nodes, marking topics before their first event, conditional placement changes, recovery of a shard from a
	// surviving replica, and changing an existing shard's replication factor.
	Layouts = 2
	// Resources adds resources, access control, topics reserved for their entity handler, commits with a
	// snapshot after each event, and streams that start above revision 1.
	Resources = 3
	// KafkaBacked adds Kafka-backed topics.
	KafkaBacked = 4
	// Removals adds retention policies and removal records in shard logs.
	Removals = 5
	// Mirrors adds mirrors, backups, command receipts, the expiry of one topic in shared segments, and several
	// resource fields. An older member would ignore or misread them.
	Mirrors = 6
	// Actions adds the actions of entities: commands to other entities, and timers. An older member would delete
	// them before they are delivered.
	Actions = 7
	// Views adds views, transaction records in shard logs, token rotation and several resource fields.
	// An older member would ignore them, or stop at them.
	Views = 8
	// Deployments adds views and subscriptions that are pinned to a state version, and views with rules,
	// captured or history. An older member would ignore those fields.
	Deployments = 9
	// DeclaredTypes adds the recorded types of started builds, and a table for each of their definitions of a view. An
	// older member would drop the types, and reject the names of the tables.
	DeclaredTypes = 10
	// Summaries adds the summaries of views. An older member would ignore the field.
	Summaries = 11
)

// The range of levels at which this release serves clients.
const (
	// MinLevel is the level of release 0.7, the oldest from which a rolling upgrade can start.
	MinLevel = 11
	// MaxLevel is the level of this release.
	MaxLevel = 12
)

// Requirement is a feature with the level that introduced it.
type Requirement struct {
	Level uint32
	// What names the feature in errors, as the subject of "requires".
	What string
}

// None is the requirement that every cluster meets.
var None = Requirement{Level: Cluster}

// Requires returns a Requirement.
func Requires(level uint32, what string) Requirement { return Requirement{level, what} }

// Max returns the requirement with the higher level. Their names break a tie, so the order of the arguments does not
// matter.
func Max(a, b Requirement) Requirement {
	if a.Level > b.Level || a.Level == b.Level && a.What < b.What {
		return a
	}
	return b
}
