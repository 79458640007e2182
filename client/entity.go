package client

import (
	"time"
)

// Entity defines an entity kind: how commands produce events, and how events change the state. S is the state type, C
// the command type and E the event type. C and E are usually interfaces that the concrete command and event types
// implement.
//
// Decide and Fold must be pure: their results depend only on their arguments, and they have no side effects. They may
// be called again with the same arguments, on any machine. Decide must not modify the state. Fold may modify its
// argument and return it. Calls for one entity are sequential, and calls for different entities may be concurrent. If
// either function panics, the panic is logged and the command fails with [CodeInternal]; earlier decisions are
// unaffected. If Decide does modify the state and then returns an error or panics, the change is undone. With [Start],
// it is also undone after an accepted command, at the latest before the state is next stored or returned.
//
// Protobuf messages are encoded as Protobuf, byte slices are stored as is, and all other values are encoded as JSON.
// A value that JSON would change causes a warning, or with Strict an error; see "Values" in the package
// documentation.
//
// Use an Entity through a pointer, and do not modify it after its first use.
type Entity[S, C, E any] struct {
	// Kind names the entity kind and the topic of its streams. It has 1 to 128 bytes of [a-z0-9._-].
	Kind string

	// Decide returns the events and the reply for a command. It can instead return a [Rejection] (see [Reject]) or a
	// [Retry] (see [RetryAfter]). Any other error is a handler failure, which the caller receives as [CodeInternal].
	// about is valid only during the call.
	Decide func(state S, command C, about *About) (Decision[E], error)

	// Fold returns the state after an event.
	Fold func(state S, event E) S

	// New returns the state of an entity without events. The default is the zero S, or a pointer to a zero value if S
	// is a pointer type. The handler copies the stored maps and slices that its results share, unless a marshaler
	// encodes them. Decide and Fold must not modify anything else that they share, such as the target of a pointer,
	// because other entities use it concurrently.
	// For a JSON state, a rejection restores such a target if it is a big.Int or up to 4 KiB of exported data without a
	// marshaler. The handler looks for other changes on a sample of its rejections and snapshots, and logs a warning.
	New func() S

	// Commands registers the commands that the entity accepts.
	Commands Commands[C]

	// Events registers the events that the entity emits and reads. An emitted event gets the highest schema version
	// that is registered for its Go type.
	Events Events[E]

	// Sends lists the kinds that the entity's actions may address, including its own kind if it sets timers for itself.
	// The handler needs the execute permission on each other kind.
	Sends []string

	// Ignored maps event types to the schema versions that are not passed to Fold, for example because they were
	// appended by mistake. An empty list ignores all versions that are not in Events. An entity is unavailable if its
	// stream has an event that is in neither Events nor Ignored.
	Ignored map[string][]uint32

	// Replies maps command names to the Protobuf messages of their replies, so that the HTTP API can return them as
	// JSON.
	Replies map[string]any

	// Envelope, if set, is called for each emitted event to set fields other than its type, version and data, such as
	// tags, metadata or the ID. It must be pure.
	Envelope func(event E, about *About, e *Event)

	// StateType is the type name stored with snapshots. The default is the full name of the Protobuf message, or Kind.
	// Snapshots of another type are ignored.
	StateType string
	// StateVersion is the version of S. Increase it when older snapshots no longer decode or have a different meaning.
	// Older snapshots without an entry in OldStates are ignored, and the events are folded instead.
	StateVersion uint32
	// OldStates maps older state versions to functions that decode them.
	OldStates map[uint32]func(data []byte) (S, error)

	// SnapshotEvery is the number of events between snapshots, which limits the events to fold when loading an entity.
	// 1 stores the state after each event, for subscriptions that deliver states. 0 selects the server's default of
	// 100, and a negative value disables snapshots.
	SnapshotEvery int
	// Idle is how long an entity stays in memory without commands. 0 selects the server's default of 2 minutes.
	Idle time.Duration
	// NewLife allows a deleted entity to be recreated.
	NewLife bool
	// CheckReplay verifies each loaded snapshot of version StateVersion against the state folded from the events. An
	// entity whose states differ is not served.
	CheckReplay bool
	// Timeout limits the duration of a decision. 0 selects the server's default of 10 seconds.
	Timeout time.Duration
	// Concurrency limits the entities in progress, Queue the waiting commands, and EntityQueue the waiting commands for
	// one entity. The limits apply per node. 0 selects the server's defaults of 1,024, 65,536 and 4,096.
	Concurrency, Queue, EntityQueue uint32

	// Strict refuses a value that would not be read back identically, and a command with a field that no attached build
	// declares, instead of warning. [Start], [Options.Strict] and [Service.Strict] have the same effect.
	Strict bool
	// AllowUnreadable lets this build attach although it cannot read some stored events, as after a rollback. Only the
	// entities with such events fail.
	AllowUnreadable bool

	lazy lazyModel[S, C, E]
}

// Commands maps command names to sample values. A command's data is decoded into the type of its value.
type Commands[C any] map[string]C

// Events maps event types to their schema versions.
type Events[E any] map[string]Versions[E]

// Versions maps the schema versions of an event to sample values. An event's data is decoded into the type of its
// value, so Fold can distinguish versions by Go type.
type Versions[E any] map[uint32]E

// Decision is the result of a command. It is written atomically. The zero value is a success that changes nothing.
type Decision[E any] struct {
	// Events are appended in this order.
	Events []E
	// Reply is returned to the caller, unless it is nil. It is encoded in the same way as a command.
	Reply any
	// Delete deletes the entity after the events are appended.
	Delete bool
	// Actions send commands, and set or cancel timers. A decision can have up to 100. They require at least one event
	// or Delete, and a decision that deletes the entity cannot set timers.
	Actions []Action
}

// About describes a command, apart from its data.
type About struct {
	Kind, Key string
	Command   string
	ID        string // assigned by the caller or the server
	// Revision is the revision of the state on which the command is decided.
	Revision uint64
	Metadata map[string]string
	// Received is the time at which the server received the command. Decide should use it as the current time.
	Received time.Time
}
