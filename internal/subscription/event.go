package subscription

import (
	"encoding/binary"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Event is an event that is being delivered.
type Event struct {
	// Recorded is the encoded gesta.v1.RecordedEvent, as stored in the log. View provides access to its fields.
	Recorded []byte
	View     eventwire.View
	// Subscription is the permanent ID of the delivering subscription.
	Subscription string
	// Cluster is the bootstrap ID of the cluster that recorded the event.
	Cluster string
	// State is the entity's state after the event, if the subscription requests it. It is nil after a deletion.
	State *event.State
	// StateCopy is set together with State if the sink must hold the current state. Its values are comparable.
	StateCopy StateCopy
	// Restart is the time of the last restart, or of the last history change that precedes the event in the log, in
	// Unix milliseconds. A sink can discard stale deliveries by tracking the highest pair of restart and revision.
	Restart int64
	// Epoch is like Restart, but includes the history changes that follow the event.
	Epoch int64
	// Rewound is like Restart, but a history change does not affect it. It is set only for commands to entities, which
	// are executed again after a restart, but not after a restore.
	Rewound int64
	// Repeated is set if the event was already delivered before a rewind.
	Repeated bool
	// Late is set if the event was parked individually, so that later events of its stream may have preceded it.
	Late bool
	// Failures is how often the event has already failed on its own.
	Failures int
	// LastFailure is the stored reason of the event's last failure, if its stream is held at it. See Hold.Reason.
	LastFailure string
	// Table is the definition in force for a row event of a captured table, or nil. It is set only for SQL sinks. In an
	// event of type tabledef.EventType, which only a mirror receives, it is the new definition.
	Table *tabledef.Table
	// Commit identifies the commit that contains the event. It is set only for SQL sinks and webhooks, and is equal for
	// two events exactly if they were committed together. A definition has a value of its own.
	Commit uint64
	// EndsCommit is set only for webhooks. It marks the lane's last event of a commit in strict order, and otherwise
	// each stream's last event of a commit.
	EndsCommit bool

	// The remaining fields are the lane's bookkeeping. A sink must ignore them.
	Stored     []byte    // the event as stored, if it may have been migrated
	MigrateErr error     // set if the event could not be migrated
	ReadAt     time.Time // when the event was read from the log
	Removal    uint64    // the log's last removal before the event was read
	Joined     bool      // the event belongs to the same unit as the preceding one
	Initial    bool      // the event is a definition that a mirror receives before the events after its checkpoint
}

// StateData returns the state for use in expressions. It is nil only if State is nil, as after a deletion.
func (e *Event) StateData() []byte {
	switch {
	case e.State == nil:
		return nil
	case e.State.Data == nil:
		return []byte{}
	}
	return e.State.Data
}

// Removes reports whether the event is a tombstone that deletes its stream's history. Such an event has no data, and is
// delivered regardless of the subscription's types, tags and filter.
func (e *Event) Removes() bool { return DeletesHistory(&e.View) }

// DeletesHistory reports whether an event is a tombstone that deletes its stream's history.
func DeletesHistory(v *eventwire.View) bool {
	return string(v.Type) == event.Tombstone && event.RemovesHistory(v.Event)
}

// IsDefinition reports whether the event holds the definition of a table.
func (e *Event) IsDefinition() bool { return string(e.View.Topic) == event.Tables }

// Data returns the event's payload.
func (e *Event) Data() []byte {
	_, _, data := eventwire.ViewPayload(e.View.Event)
	return data
}

// AppendName appends an event's idempotency key to dst, for sinks that deduplicate. The parts are length-prefixed, so
// that different events have different keys. The key includes the restart number, because a rewind is meant to repeat
// the effects.
func AppendName(dst []byte, subscription string, e *eventwire.Recorded, restart int64) []byte {
	dst = append(append(dst, subscription...), 0)
	for _, part := range []string{e.Topic, e.Key, e.Source, e.ID} {
		dst = append(binary.AppendUvarint(dst, uint64(len(part))), part...)
	}
	return binary.AppendVarint(dst, restart)
}
