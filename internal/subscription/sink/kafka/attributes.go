package kafka

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// fillAttributes writes the event's CloudEvents attributes, followed by the headers of the Kafka record that it was
// ingested from, if any. In structured mode, it wraps the record's value, which must already be set.
func (m *recordBuilder) fillAttributes(r *kgo.Record, of *eventwire.Recorded, e *subscription.Event, room *kafka.HeaderArena) error {
	origin := of.Metadata[kafka.OriginName]
	if self := e.Cluster + "/" + of.Topic; origin == "" {
		origin = self
	} else if !kafka.OriginContains(origin, self) {
		origin += " " + self
	}
	others := restoreRecord(of)
	if m.structured && r.Value != nil { // a tombstone must keep its null value, so it is always in binary mode
		if of.Data = r.Value; of.Metadata == nil {
			of.Metadata = map[string]string{}
		}
		eachDeliveryAttribute(e, origin, func(name, value string) { of.Metadata[name] = value })
		var err error
		if r.Value, err = room.Structured(of); err != nil {
			return err
		}
	} else {
		if err := room.Headers(of); err != nil {
			return err
		}
		eachDeliveryAttribute(e, origin, room.Attribute)
	}
	room.Append(others...)
	r.Headers = room.Take()
	return nil
}

// restoreRecord removes the metadata that a Kafka source added to an event. It restores the original subject and
// returns the original headers.
func restoreRecord(of *eventwire.Recorded) (headers []kgo.RecordHeader) {
	var broken error
	if list := of.Metadata[kafka.HeadersName]; list != "" {
		headers, broken = kafka.ParseHeaders(nil, list)
	}
	if broken == nil { // otherwise, the entry is ordinary user metadata
		delete(of.Metadata, kafka.HeadersName)
	}
	// An event without a source keeps its key as the subject, because its placeholder source is derived from the key.
	if subject := of.Metadata[kafka.SubjectName]; subject != "" && of.Source != "" {
		of.Key = subject
		delete(of.Metadata, kafka.SubjectName)
	}
	for _, name := range droppedMetadata {
		delete(of.Metadata, name)
	}
	// these described the original record
	return slices.DeleteFunc(headers, func(h kgo.RecordHeader) bool { return kafka.IsAttribute(&h) })
}

// eachDeliveryAttribute calls add for each attribute that describes this delivery of the event.
func eachDeliveryAttribute(e *subscription.Event, origin string, add func(name, value string)) {
	add(kafka.OriginName, origin)
	if e.Restart != 0 {
		add(nameRestart, strconv.FormatInt(e.Restart, 10))
	}
	if e.Repeated {
		add(nameRepeated, "true")
	}
	if e.Late {
		add(nameLate, "true")
	}
}
