package kafka

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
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
	// ExpectsName is the revision against which an append to a Kafka-backed topic was validated.
	ExpectsName = "gestaexpects"
)

// HasBeen reports whether an origin list, in the format of OriginName, contains the given entry.
func HasBeen(origin, place string) bool { return slices.Contains(strings.Fields(origin), place) }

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

// IsEvent reports whether a record is a CloudEvent in binary mode.
func IsEvent(r *kgo.Record) bool {
	for i := range r.Headers {
		if r.Headers[i].Key == specVersionHeader {
			return true
		}
	}
	return false
}

// Event decodes a record for which IsEvent is true. The key and revision are those of the log that the event came from,
// and the data aliases the record's value. An error means that the headers are not a valid CloudEvent.
func Event(r *kgo.Record) (eventwire.Recorded, error) {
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
