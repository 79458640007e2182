package kafka

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// typeRecord is the event type for records without CloudEvents headers.
const typeRecord = "KafkaRecord"

// metaTrace is the metadata key for a record's trace context.
const metaTrace = "traceparent"

// converter converts records into events.
type converter struct {
	target     string // the target topic in Gesta
	from       string // the Kafka topic's ID, or else its name; used in event IDs
	loopOrigin string // records that passed through this topic are skipped; empty to skip none
	keep       bool   // structured CloudEvents are not unwrapped
}

// event converts a record. It returns false if the record originated in the source's target topic, which would create a
// loop.
func (m *converter) event(r *kgo.Record) (e source.Event, foreign bool) {
	e.Topic, e.Key = m.target, kafka.StreamKey(r.Key, r.Partition)
	if ce, is := m.cloudEvent(r); is {
		if kafka.OriginContains(ce.Metadata[kafka.OriginName], m.loopOrigin) {
			return e, false
		}
		m.fromCloudEvent(&e, &ce, r)
	} else {
		m.wrap(&e, r)
	}
	return e, true
}

// defaultID returns the ID for an event that has none, in the form TOPIC/PARTITION/OFFSET. The partition and offset
// results are substrings of it.
func (m *converter) defaultID(r *kgo.Record) (id, partition, offset string) {
	var room [64]byte
	text := strconv.AppendInt(append(append(room[:0], m.from...), '/'), int64(r.Partition), 10)
	first, last := len(m.from)+1, len(text)
	id = string(strconv.AppendInt(append(text, '/'), r.Offset, 10))
	return id, id[first:last], id[last+1:]
}

// cloudEvent returns the event that a record describes as a CloudEvent. A malformed one is treated as an ordinary
// record.
func (m *converter) cloudEvent(r *kgo.Record) (ce eventwire.Recorded, is bool) {
	if !kafka.IsEvent(r) {
		return ce, false
	}
	decode := kafka.Event
	if m.keep {
		decode = kafka.BinaryEvent
	}
	ce, err := decode(r)
	return ce, err == nil
}

// fromCloudEvent fills e from a CloudEvents record. An event that was appended through Gesta is restored unchanged,
// except that its partition and offset metadata are filled in if it has those keys.
func (m *converter) fromCloudEvent(e *source.Event, ce *eventwire.Recorded, r *kgo.Record) {
	e.ID, e.Source, e.Type, e.SchemaVersion, e.ContentType = ce.ID, ce.Source, ce.Type, ce.SchemaVersion, ce.ContentType
	e.Data, e.Time, e.Metadata, e.Tags = ce.Data, ce.Time, ce.Metadata, ce.Tags
	if _, ok := ce.Metadata[kafka.ExpectedRevisionName]; ok {
		delete(e.Metadata, kafka.ExpectedRevisionName)
		id, partition, offset := m.defaultID(r)
		e.ID = cmp.Or(e.ID, id)
		if _, ok := e.Metadata[kafka.OffsetName]; ok {
			e.Metadata[kafka.PartitionName], e.Metadata[kafka.OffsetName] = partition, offset
		}
		return
	}
	if e.Time.IsZero() {
		e.Time = kafka.Timestamp(r)
	}
	m.addMetadata(e, r, kafka.IsAttribute)
	if ce.Key != "" && ce.Key != e.Key {
		setMetadata(e, kafka.SubjectName, ce.Key)
	}
	if r.Value == nil && !kafka.IsTombstone(&ce.Event) {
		setMetadata(e, kafka.TombstoneName, "true")
	}
}

// setMetadata sets a metadata entry, replacing one that the record supplied.
func setMetadata(e *source.Event, name, value string) {
	delete(e.Metadata, name)
	e.ExtraMetadata = append(e.ExtraMetadata, source.Pair{Name: name, Value: value})
}

// wrap fills e from a record without CloudEvents headers.
func (m *converter) wrap(e *source.Event, r *kgo.Record) {
	e.Type, e.Data, e.Time = typeRecord, r.Value, kafka.Timestamp(r)
	declared := ""
	m.addMetadata(e, r, func(h *kgo.RecordHeader) bool {
		if declared != "" || !kafka.IsContentType(h) || !isMediaType(h.Value) {
			return false
		}
		declared = string(h.Value)
		return true
	})
	switch {
	case r.Value == nil:
		e.Type, e.ContentType = kafka.TombstoneType, declared
	case declared != "":
		e.ContentType = declared
	case len(r.Value) == 0:
	case jsondata.Valid(r.Value):
		e.ContentType = jsondata.TypeJSON
	default:
		e.ContentType = jsondata.TypeBytes
	}
}

// maxMediaType is longer than any real media type.
const maxMediaType = 200

// isMediaType reports whether a header value is usable as a content type: printable ASCII with an interior slash.
func isMediaType(value []byte) bool {
	slash := bytes.IndexByte(value, '/')
	return slash > 0 && slash < len(value)-1 && len(value) <= maxMediaType &&
		!bytes.ContainsFunc(value, func(c rune) bool { return c < ' ' || c > '~' })
}

// addMetadata adds the record's partition and offset to e, along with the headers that are not already represented in
// the event, as reported by taken.
func (m *converter) addMetadata(e *source.Event, r *kgo.Record, taken func(*kgo.RecordHeader) bool) {
	id, partition, offset := m.defaultID(r)
	e.ID, e.ExtraMetadata = cmp.Or(e.ID, id), []source.Pair{{Name: kafka.OffsetName, Value: offset}, {Name: kafka.PartitionName, Value: partition}}
	var list []byte
	traced := e.Metadata[metaTrace] != ""
	for i := range r.Headers {
		h := &r.Headers[i]
		if taken(h) {
			continue
		}
		list = kafka.AppendHeader(list, h)
		if h.Key == metaTrace && !traced && eventwire.CheckTraceparent(string(h.Value)) != "" {
			e.ExtraMetadata, traced = append(e.ExtraMetadata, source.Pair{Name: metaTrace, Value: string(h.Value)}), true
		}
	}
	if list != nil {
		e.ExtraMetadata = append(e.ExtraMetadata, source.Pair{Name: kafka.HeadersName, Value: string(append(list, ']'))})
	}
	delete(e.Metadata, kafka.HeadersName)
	for _, p := range e.ExtraMetadata {
		delete(e.Metadata, p.Name)
	}
}
