package subscription

import (
	"fmt"
	"maps"

	"github.com/gesta-db/gesta/api/position"
)

// Checkpoint is a lane's checkpoint. All events up to Position are complete, except those blocked by Holds. No later
// event is complete, except those in Ahead.
type Checkpoint struct {
	Position position.Position
	// Ahead lists the offsets of events that a TxSink has committed while earlier events are still being retried.
	// At-least-once sinks do not need it.
	Ahead []uint64
	// Restart is the time of the last restart or history change, in Unix milliseconds. See Event.Restart.
	Restart int64
	// Earlier holds the values that Restart had before each history change since the last restart, oldest first.
	Earlier []EarlierRestart
	// Rewound is the time of the last restart. It is set only in the mode lane.Commands; see Event.Rewound.
	Rewound int64
	// Repeated is the offset up to which events had been delivered before a rewind.
	Repeated uint64
	// Reached is the offset of the newest delivered event. For a TxSink, it counts only events whose effects are still
	// in the sink. For other sinks, it includes skipped events.
	Reached uint64
	// Applied is set only for custom statements.
	Applied Applied
	// Accepted is the newest expiry that preceded the lane's start or restart, if it deleted events after Position. The
	// lane skips those events; see event.ReadRequirements.
	Accepted uint64
	// SkippedDeletion is when a tombstone was last skipped, in Unix milliseconds.
	SkippedDeletion int64
	// StateVersions maps each entity kind to the highest state version that was delivered since the last restart, unless
	// that is 0. The map is shared between copies of a checkpoint, and is never modified.
	StateVersions map[string]uint32
	// HandlerVersions is a similar map of the highest version that was attached at the last delivery with a handler. Older
	// snapshots are not delivered, even while the handlers are restarting.
	HandlerVersions map[string]uint32
	// ClearsFields is set if the lane has been a copy of states ever since its first checkpoint. Releases up to 0.5 clear no
	// fields, and drop the flag when they write the checkpoint.
	ClearsFields bool
	// Synced is set once a rebuild has caught up with the log.
	Synced bool
	// Supersedes is set in addition if the live lane cannot continue from its checkpoint, which may lie beyond the log.
	Supersedes bool
	Holds      map[HoldKey]Hold
}

// Clone returns a copy whose holds can be modified independently.
func (c *Checkpoint) Clone() Checkpoint {
	d := *c
	d.Holds = maps.Clone(c.Holds)
	return d
}

// HoldKey identifies the target of a Hold: a stream, or a single event of a stream.
type HoldKey struct {
	Topic string `json:"topic"`
	Key   string `json:"key,omitempty"`
	// EventRevision is 0 for a hold on a whole stream, which blocks it from Hold.Revision onward. Otherwise, it is the
	// revision of the one event that is blocked, while the stream's later events continue.
	EventRevision uint64 `json:"alone,omitempty"`
}

// Stream returns the key of the whole stream.
func (p HoldKey) Stream() HoldKey { return HoldKey{Topic: p.Topic, Key: p.Key} }

// Event returns the key of the stream's event at a revision.
func (p HoldKey) Event(revision uint64) HoldKey {
	return HoldKey{Topic: p.Topic, Key: p.Key, EventRevision: revision}
}

// String returns the stream's name, followed by the revision if the key identifies a single event.
func (p HoldKey) String() string {
	if p.EventRevision != 0 {
		return fmt.Sprintf("%s/%s at revision %d", p.Topic, p.Key, p.EventRevision)
	}
	return p.Topic + "/" + p.Key
}

// Hold records that a stream or an event is blocked, and why. It holds a reference, not a copy: the events are read
// from the log again for each retry. A hold without a retry time is parked until an operator replays or skips it.
type Hold struct {
	// Revision is the revision of the blocked event. Offset is its offset, and Recorded its recorded time in Unix
	// nanoseconds. After a success, Offset and Recorded may be those of the preceding event.
	Revision uint64 `json:"revision"`
	Offset   uint64 `json:"offset"`
	Recorded int64  `json:"recorded,omitempty"`
	// FirstOffset is set only for a parked commit, whose hold is on its last event. It is the offset of its first
	// event.
	FirstOffset uint64 `json:"first,omitempty"`
	// Attempts counts how often this event has failed on its own, and Since is the time of the first failure.
	Attempts int   `json:"tries,omitempty"`
	Since    int64 `json:"since,omitempty"`
	// Attributed counts the failures that were attributed to the event rather than the sink.
	Attributed int `json:"proven,omitempty"`
	// RetryAt is the time of the next retry, or 0 if the hold is parked. RetryAt and Since are in Unix milliseconds.
	RetryAt int64 `json:"next,omitempty"`
	// Requested is set if the consumer asked for the delay until RetryAt.
	Requested bool `json:"requested,omitempty"`
	// Reason is the part of the failure that is safe to store.
	Reason string `json:"reason,omitempty"`
	// EncryptedReason is the reason that a consumer gave for parking the event, encrypted with the event as the key.
	EncryptedReason string `json:"sealed,omitempty"`
	// Deletion is set if the event is a tombstone, or if the parked commit contains one.
	Deletion bool `json:"deletion,omitempty"`
	// Skipped lists the later revisions of an individually parked event's stream that have been skipped, each followed by
	// a comma. It is set only for a sink with upsert.
	Skipped string `json:"skipped,omitempty"`
	// WasParked is set from when a stream is parked until it has caught up, if its replay must not overwrite newer rows.
	WasParked bool `json:"was_parked,omitempty"`
	// Newest is set only for a deferred stream. It is the stream's newest revision up to the checkpoint position.
	Newest uint64 `json:"newest,omitempty"`
	// Refused marks a change that its source could not capture, so that there is nothing to replay. If Unlisted is set,
	// the hold stands for that many such changes, of any stream.
	Refused  bool `json:"refused,omitempty"`
	Unlisted int  `json:"unlisted,omitempty"`
	// Source is the name of the source that refused the change, if it is known.
	Source string `json:"source,omitempty"`
}

// Parked reports whether the hold waits for an operator instead of a retry.
func (h Hold) Parked() bool { return h.RetryAt == 0 }

// Deferred reports whether the hold belongs to a stream that is behind, but is not blocked by a known bad event.
func (h Hold) Deferred() bool { return h.Newest != 0 }

// EarlierRestart is the restart number of the events up to a fork. They keep it, and therefore their idempotency keys,
// because the sink may have received them before the fork.
type EarlierRestart struct {
	UpTo    uint64 `json:"up_to"`
	Restart int64  `json:"restart"`
}

// Origin identifies a subscription with custom statements. Unlike the subscription's ID, it is the same after the
// subscription has been recreated.
type Origin struct {
	Cluster string `json:"cluster,omitempty"`
	Name    string `json:"name,omitempty"`
	// Digest is a hash of the statements and the filters.
	Digest string `json:"digest,omitempty"`
}

// Applied records the events for which a lane has run custom statements.
type Applied struct {
	Origin
	// Topics maps up to maxAppliedTopics topics to the offset of their newest applied event. The map is shared between
	// copies of a checkpoint, and is never modified.
	Topics map[string]uint64 `json:"topics,omitempty"`
}

// maxAppliedTopics limits the size of a checkpoint. One topic in common is enough to detect a repetition.
const maxAppliedTopics = 200

// Record notes an applied event. The caller must own a.Topics.
func (a *Applied) Record(topic string, offset uint64) {
	if newest, known := a.Topics[topic]; known || len(a.Topics) < maxAppliedTopics {
		a.Topics[topic] = max(newest, offset)
	}
}
