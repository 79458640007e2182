package kafka

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// Events map to records as in the binary mode of the CloudEvents Kafka binding: the value is the unmodified data, and
// each attribute is a header.
const (
	attributePrefix   = "ce_"
	contentTypeHeader = "content-type"
	contentTypeName   = "datacontenttype"
	specVersionHeader = attributePrefix + "specversion"
)

// The metadata names of Gesta's extension attributes.
const (
	// OriginName lists the topics that an event has passed through, as space-separated CLUSTER/TOPIC entries. A sink
	// appends the topic that the event comes from. A source drops a record whose origin includes its destination, which
	// prevents loops.
	OriginName = "gestaorigin"
	// ExpectedRevisionName is the revision against which an append to a Kafka-backed topic was validated.
	ExpectedRevisionName = "gestaexpects"
)

// The metadata entries for the parts of a CloudEvents record that an event has no field for.
const (
	// SubjectName is the CloudEvent's subject, if that differs from the stream key.
	SubjectName = "ce_subject"
	// TombstoneName is "true" if the record's value is null rather than empty.
	TombstoneName = "kafka_tombstone"
)

// The metadata entries that a source adds: a record's position, and the schema with which a registry decoded its value.
const (
	PartitionName, OffsetName    = "kafka_partition", "kafka_offset"
	SchemaIDName, SchemaTypeName = "kafka_schema_id", "kafka_schema_name"
)

// OriginContains reports whether an origin list, in the format of OriginName, contains the given entry.
func OriginContains(origin, entry string) bool { return slices.Contains(strings.Fields(origin), entry) }

// Headers appends the event's CloudEvents attributes to dst.
func Headers(dst []kgo.RecordHeader, r *eventwire.Recorded) ([]kgo.RecordHeader, error) {
	arena := HeaderArena{headers: dst}
	err := arena.Headers(r)
	return arena.headers, err
}

// IsAttribute reports whether a header is a CloudEvents attribute rather than an application header.
func IsAttribute(h *kgo.RecordHeader) bool {
	return h.Value != nil && (strings.HasPrefix(h.Key, attributePrefix) || IsContentType(h))
}

// IsContentType reports whether a header holds the value's media type.
func IsContentType(h *kgo.RecordHeader) bool { return strings.EqualFold(h.Key, contentTypeHeader) }

// TombstoneType is the event type for a record with a null value.
const TombstoneType = "KafkaTombstone"

// IsTombstone reports whether an event stands for a record with a null value, which deletes its key in a compacted
// topic.
func IsTombstone(e *eventwire.Event) bool {
	return len(e.Data) == 0 && (e.Type == TombstoneType || e.Type == event.Tombstone || e.Metadata[TombstoneName] == "true")
}

// Value returns the record value for an event. It is nil only for a tombstone.
func Value(e *eventwire.Event) []byte {
	switch {
	case IsTombstone(e):
		return nil
	case e.Data == nil:
		return []byte{}
	}
	return e.Data
}

// IsEvent reports whether a record's headers declare it to be a CloudEvent, in either content mode.
func IsEvent(r *kgo.Record) bool { return hasHeader(r, specVersionHeader) || IsStructured(r) }

func hasHeader(r *kgo.Record, name string) bool {
	return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == name })
}

// Event decodes a record for which IsEvent is true. The result's key is the CloudEvent's subject, and its data may
// alias the record's value. An error means that the record is not a valid CloudEvent.
func Event(r *kgo.Record) (eventwire.Recorded, error) {
	if IsStructured(r) {
		if key, e, err := cloudevents.ParseJSON(r.Value); err == nil {
			return eventwire.Recorded{Key: key, Event: e}, nil
		} // otherwise, the headers may still describe an event
	}
	return BinaryEvent(r)
}

// BinaryEvent is like Event, but does not unwrap a CloudEvent in structured mode.
func BinaryEvent(r *kgo.Record) (eventwire.Recorded, error) {
	return cloudevents.ParseAttributes(func(yield func(string, string) bool) {
		for i := range r.Headers {
			h := &r.Headers[i]
			name, is := strings.CutPrefix(h.Key, attributePrefix)
			if strings.EqualFold(h.Key, contentTypeHeader) {
				name, is = contentTypeName, true
			}
			if is && h.Value != nil && !yield(name, string(h.Value)) {
				return
			}
		}
	}, r.Value)
}
