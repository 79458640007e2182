package kafka

import (
	"bytes"
	"cmp"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// typeRecord is the type of events of records that do not say what event they are.
const typeRecord = "KafkaRecord"

// The names of metadata that say where a record was, and what its other headers are.
const (
	metaPartition = "kafka_partition"
	metaOffset    = "kafka_offset"
	metaTrace     = "traceparent"
)

const (
	typeJSON  = "application/json"
	typeBytes = "application/octet-stream"
)

// maker makes events of records.
type maker struct {
	into string // the topic here
	from string // the topic's id in Kafka, or its name, for the ids of events
	own  string // where events have been that come back: nothing is made of them; empty: of all
}

// event makes the event of a record. It reports false for one that has been in the topic that the source writes to.
func (m *maker) event(r *kgo.Record) (e source.Event, foreign bool) {
	e.Topic, e.Key = m.into, kafka.Key(r.Key, r.Partition)
	if said, is := stated(r); is {
		if kafka.HasBeen(said.Metadata[kafka.OriginName], m.own) {
			return e, false
		}
		m.takeOver(&e, &said, r)
	} else {
		m.wrap(&e, r)
	}
	return e, true
}

// nameOf gives the id of an event that has none: the topic's, the partition and the offset. These are parts of it.
func (m *maker) nameOf(r *kgo.Record) (id, partition, offset string) {
	var room [64]byte
	text := strconv.AppendInt(append(append(room[:0], m.from...), '/'), int64(r.Partition), 10)
	first, last := len(m.from)+1, len(text)
	id = string(strconv.AppendInt(append(text, '/'), r.Offset, 10))
	return id, id[first:last], id[last+1:]
}

// stated is the event that a record says it is. Headers that only look like those of one are like any others.
func stated(r *kgo.Record) (said eventwire.Recorded, is bool) {
	if !kafka.IsEvent(r) {
		return said, false
	}
	said, err := kafka.Event(r)
	return said, err == nil
}

// takeOver has the event as the record states it. One that was appended by way of Gesta comes back as it was; if it has metadata for its place in
// Kafka, that is filled in.
func (m *maker) takeOver(e *source.Event, said *eventwire.Recorded, r *kgo.Record) {
	e.ID, e.Source, e.Type, e.SchemaVersion, e.ContentType = said.ID, said.Source, said.Type, said.SchemaVersion, said.ContentType
	e.Data, e.Time, e.Metadata, e.Tags = said.Data, said.Time, said.Metadata, said.Tags
	if _, ours := said.Metadata[kafka.ExpectsName]; ours {
		delete(e.Metadata, kafka.ExpectsName)
		id, partition, offset := m.nameOf(r)
		e.ID = cmp.Or(e.ID, id)
		if _, asks := e.Metadata[metaOffset]; asks {
			e.Metadata[metaPartition], e.Metadata[metaOffset] = partition, offset
		}
		return
	}
	if e.Time.IsZero() {
		e.Time = timeOf(r)
	}
	m.place(e, r, kafka.IsAttribute)
}

// wrap makes an event of a record that does not say what it is.
func (m *maker) wrap(e *source.Event, r *kgo.Record) {
	e.Type, e.Data, e.Time = typeRecord, r.Value, timeOf(r)
	declared := ""
	m.place(e, r, func(h *kgo.RecordHeader) bool {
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
	case isJSON(r.Value):
		e.ContentType = typeJSON
	default:
		e.ContentType = typeBytes
	}
}

// mostMediaType is more than any media type has.
const mostMediaType = 200

// isMediaType reports whether a header's value can be an event's content type: printable, with a slash inside.
func isMediaType(value []byte) bool {
	slash := bytes.IndexByte(value, '/')
	return slash > 0 && slash < len(value)-1 && len(value) <= mostMediaType &&
		!bytes.ContainsFunc(value, func(c rune) bool { return c < ' ' || c > '~' })
}

// place says where the record was, and which headers it has beside those that the event has in another way.
func (m *maker) place(e *source.Event, r *kgo.Record, taken func(*kgo.RecordHeader) bool) {
	id, partition, offset := m.nameOf(r)
	e.ID, e.Further = cmp.Or(e.ID, id), []source.Pair{{Name: metaOffset, Value: offset}, {Name: metaPartition, Value: partition}}
	var list []byte
	traced := e.Metadata[metaTrace] != ""
	for i := range r.Headers {
		h := &r.Headers[i]
		if taken(h) {
			continue
		}
		list = kafka.AppendHeader(list, h)
		if h.Key == metaTrace && !traced && eventwire.CheckTraceparent(string(h.Value)) != "" {
			e.Further, traced = append(e.Further, source.Pair{Name: metaTrace, Value: string(h.Value)}), true
		}
	}
	if list != nil {
		e.Further = append(e.Further, source.Pair{Name: kafka.HeadersName, Value: string(append(list, ']'))})
	}
	delete(e.Metadata, kafka.HeadersName)
	for _, p := range e.Further {
		delete(e.Metadata, p.Name)
	}
}

// The years that an event's time can have.
const firstYear, lastYear = 1, 9999

// timeOf is a record's timestamp; the zero time where it has none, or one that is none, such as microseconds for milliseconds.
func timeOf(r *kgo.Record) time.Time {
	t := r.Timestamp.UTC()
	if r.Timestamp.UnixMilli() < 0 || t.Year() < firstYear || t.Year() > lastYear {
		return time.Time{}
	}
	return t
}
