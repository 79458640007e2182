// Package coverage defines the records in which a shard states which parts of its past the log does not cover.
//
// # Storage
//
// The records are events of the system topic event.Tables, under keys that start with @ and therefore name no topic.
// Each repeats the whole state of its stream, because a trim copies only the newest one.
//
//	key                        contents
//	@removals                  the term up to which the causes of removals are recorded
//	@removals/TOPIC            the causes of a topic's removals
//	@spans/source/ID           the spans of all of a source's tables, such as an outage
//	@spans/capture/TOPIC/ID    the spans and collations of the table that a source captures into a topic
//	@spans/import/TOPIC        the spans of imports
//	@resyncs/TOPIC/[TABLE/]ID  the rows of a table whose changes a source may have missed
//
// A record lists its stream's open spans and the latest closed ones, and has one span that encloses all earlier ones. An
// [Index] that has read every record knows each span exactly. After a trim, it reports the enclosing span instead.
//
// The payload has one member, which no table definition has.
package coverage

import (
	"crypto/rand"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// EventType is the type of the records.
	EventType = "gesta.coverage"
	// KeyPrefix starts the key of every record.
	KeyPrefix = "@"
	// RemovalsKey is the key of the stream that has Record.Term, and starts the results of TopicKey.
	RemovalsKey = KeyPrefix + "removals"
)

// TopicKey returns the key of the stream that has a topic's Record.Removals.
func TopicKey(topic string) string { return RemovalsKey + "/" + topic }

// Cause is the way in which a retention policy has removed events.
type Cause string

// The causes of removals. An expiry has none, because event.TopicRemoval records it.
const (
	Compaction Cause = "compaction"
	Trim       Cause = "trim"
	// Inferred marks the removals of an earlier release that a policy may have caused.
	Inferred Cause = "inferred"
)

// Record is the state of one stream.
type Record struct {
	// Sequence counts the changes of the stream. A copy that a trim appends repeats it.
	Sequence uint64 `json:"sequence"`
	// Term is the Raft term up to which the causes of all of the shard's removals are recorded.
	Term uint64 `json:"term,omitempty"`
	// Removals has the highest offset of a topic that each cause has removed, or was about to remove.
	Removals map[Cause]uint64 `json:"removals,omitempty"`
	// Unread has the readers that were behind when a topic was deleted.
	Unread []Unread `json:"unread,omitempty"`

	// Spans has the open spans, the Initial span and the latest closed spans. Earlier encloses all others.
	Spans   []Span `json:"spans,omitempty"`
	Earlier *Span  `json:"earlier,omitempty"`
	// LastSpan is the highest Span.Number that the stream has used.
	LastSpan uint64 `json:"last_span,omitempty"`
	// Source is the name of the source that wrote the record.
	Source string `json:"source,omitempty"`
	// Since is when the source took over the topic, in Unix nanoseconds.
	Since int64 `json:"since,omitempty"`
	// SnapshotAfter is an offset that precedes all rows of the table's latest snapshot, or 0.
	SnapshotAfter uint64 `json:"snapshot_after,omitempty"`
	// Resolved is a copy of Heartbeat.Resolved, which outlives the checkpoint of a deleted source.
	Resolved int64 `json:"resolved,omitempty"`
	// KeyLinksFrom is set in the record of a SourceKey. From this offset on, the key updates that Source has captured are
	// in event.KeyLinks.
	KeyLinksFrom uint64 `json:"key_links_from,omitempty"`
	// Resync is set in the record of a ResyncKey.
	Resync Resync `json:"resync,omitzero"`
	// Collations has the columns of a PostgreSQL table that do not use the database's default collation, which is
	// deterministic, or those of a MySQL table with one of the flags. It is nil if they are unknown.
	Collations map[string]Collation `json:"collations,omitzero"`
	// TimeZone is the default time zone of the database when the source connected. It is empty for UTC.
	TimeZone string `json:"time_zone,omitempty"`
}

// HasCausesOf reports whether the record of RemovalsKey includes the removals of a term, which is 0 if it is unknown.
func (r Record) HasCausesOf(term uint64) bool { return term != 0 && term <= r.Term }

// Collation describes how a column behaves as text, which the table's definition does not show.
type Collation struct {
	Name string `json:"name"`
	// Nondeterministic is set if strings with different bytes can be equal.
	Nondeterministic bool `json:"nondeterministic,omitempty"`
	// Zerofill is set for a MySQL number whose text has leading zeros.
	Zerofill bool `json:"zerofill,omitempty"`
	// Enum is set for a MySQL enum or set, which the definition may describe as text.
	Enum bool `json:"enum,omitempty"`
}

// Unread is the range of offsets in which a subscription or a source may have missed a topic's events.
type Unread struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	After uint64 `json:"after"`
	UpTo  uint64 `json:"up_to"`
}

type payload struct {
	Coverage Record `json:"coverage"`
}

// NewCommit returns the commit that stores a changed record with its next sequence number.
func NewCommit(key string, r Record) *event.Commit {
	r.Sequence++
	data, _ := json.Marshal(payload{r}) // cannot fail for strings and numbers
	e := &event.Event{ID: rand.Text(), Type: EventType, ContentType: "application/json", Data: data}
	return event.NewSystem(event.Tables, key, event.Expect{}, e, nil)
}

// Parse decodes the data of an event that NewCommit has created for a key.
func Parse(key string, data []byte) (Record, error) {
	var p payload
	if err := json.Unmarshal(data, &p); err != nil {
		return Record{}, errs.New(errs.Corrupt, "cannot decode the internal stream %s/%s: %w", event.Tables, key, err)
	}
	return p.Coverage, nil
}
