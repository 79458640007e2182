// Package eventwire is the hand-written codec for gesta.v1.Event and gesta.v1.RecordedEvent. It is several times faster
// than the generated code, and typically allocates once or not at all.
//
// Its output is identical to the deterministic Protobuf encoding of the generated messages: fields in ascending order,
// default values omitted, and map entries sorted by key. It accepts the same input as the generated code, with fields
// in any order and unknown fields skipped, and returns ErrMalformed for the rest. Fuzz tests compare both directions
// with the generated code.
//
// It does not check limits, required fields, or that the strings it writes are valid UTF-8; the server does.
//
// The package has no state and is safe for concurrent use.
package eventwire

import (
	"errors"
	"time"
)

// ErrMalformed is wrapped, with the byte offset, by the errors for invalid encodings.
var ErrMalformed = errors.New("malformed event encoding")

// Event is an event as submitted by its producer (gesta.v1.Event).
type Event struct {
	// ID is unique within the event's stream. If it is empty, one is assigned.
	ID string
	// Type is the event type, for example OrderPlaced.
	Type string
	// SchemaVersion is the version of the type's schema, or 0 if it is not versioned.
	SchemaVersion uint32
	// ContentType is the media type of Data. The default is application/json if Data is JSON, and
	// application/octet-stream otherwise.
	ContentType string
	Data        []byte
	// Time is when the event occurred according to its producer, with nanosecond precision. It is optional.
	Time time.Time
	// Source is a URI reference that identifies the producer.
	Source string
	// Metadata holds additional information about the event. The standard names are correlation_id, causation_id, actor
	// and traceparent.
	Metadata map[string]string
	Tags     []string
}

// Recorded is an event as stored in the log (gesta.v1.RecordedEvent).
type Recorded struct {
	Event
	// Offset is the event's number in its shard, starting at 1.
	Offset uint64
	// Revision is the event's number in its stream, starting at 1.
	Revision uint64
	Topic    string
	Key      string
	// RecordedTime is when the event was stored, in UTC with nanosecond precision.
	RecordedTime time.Time
	// Begins is true if this is the first event of its stream although Revision is above 1.
	Begins bool
	// EndsCommit is true if the read returns no further event of this event's commit. It is set only if the read
	// requested commit ends.
	EndsCommit bool
	// State is the snapshot that was stored with the event. It is nil unless the read requested states and there is
	// one.
	State *State
	// Caller is who wrote the event. It is zero unless the audit resource listed the topic at that time.
	Caller Caller `json:",omitzero"`
}

// State is a snapshot of a stream's state, as encoded by its writer (gesta.v1.CarriedState).
type State struct {
	// Type is the name of the state's type (for Protobuf, the full message name), and Version is its schema version.
	Type    string
	Version uint32
	// ContentType is the media type of Data. The default is JSON.
	ContentType string
	Data        []byte
}

// The tags (field number and wire type) of both messages, each one byte.
const (
	tagID            = 1<<3 | 2
	tagType          = 2<<3 | 2
	tagSchemaVersion = 3 << 3
	tagContentType   = 4<<3 | 2
	tagData          = 5<<3 | 2
	tagTime          = 6<<3 | 2
	tagSource        = 7<<3 | 2
	tagMetadata      = 8<<3 | 2
	tagTag           = 9<<3 | 2

	tagEvent    = 1<<3 | 2
	tagOffset   = 2 << 3
	tagRevision = 3 << 3
	tagTopic    = 4<<3 | 2
	tagKey      = 5<<3 | 2
	tagRecorded = 6<<3 | 1
	tagBegins   = 7 << 3
	tagState    = 8<<3 | 2
	tagEnds     = 9 << 3
	tagCaller   = 10<<3 | 2

	tagCallerSubject = 1<<3 | 2
	tagCallerVia     = 2<<3 | 2

	tagStateType        = 1<<3 | 2
	tagStateVersion     = 2 << 3
	tagStateContentType = 3<<3 | 2
	tagStateData        = 4<<3 | 2

	// Tags of google.protobuf.Timestamp and of a map entry.
	tagSeconds = 1 << 3
	tagNanos   = 2 << 3
	tagName    = 1<<3 | 2
	tagValue   = 2<<3 | 2
)
