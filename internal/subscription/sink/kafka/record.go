package kafka

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// recordBuilder converts events to Kafka records.
type recordBuilder struct {
	topic                string // the Kafka topic; empty if its name contains expressions
	name                 []namePart
	key, data, timestamp *filter.Value
}

// namePart is one part of a topic name template: literal text or an expression.
type namePart struct {
	text  string
	value *filter.Value
}

func newRecordBuilder(to *resource.Kafka, withState bool) (*recordBuilder, error) {
	const at = "to.kafka."
	language := filter.NewValues(withState)
	m := &recordBuilder{}
	var plain bool
	if m.topic, plain = to.Name(); !plain {
		for text, expression := range resource.Template(to.Topic).All() {
			p := namePart{text: text}
			if expression != "" {
				var err error
				if p.value, err = language.Value(expression, at+"topic"); err != nil {
					return nil, err
				}
			}
			m.name = append(m.name, p)
		}
	}
	for _, one := range []struct {
		field string
		text  resource.Expression
		value **filter.Value
	}{{"key", to.Key, &m.key}, {"data", to.Data, &m.data}, {"timestamp", to.Timestamp, &m.timestamp}} {
		if one.text == "" || one.field == "key" && strings.TrimSpace(string(one.text)) == "key" {
			continue
		}
		var err error
		if *one.value, err = language.Value(string(one.text), at+one.field); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// The metadata entries of an event that was ingested from a Kafka record.
const (
	metaPartition = "kafka_partition"
	metaOffset    = "kafka_offset"
)

// The delivery attributes, which are the same as for webhooks.
const (
	nameRestart  = "gestarestart"
	nameRepeated = "gestarepeated"
	nameLate     = "gestalate"
)

// droppedMetadata lists the metadata that describes where an event came from. The new record has its own values.
var droppedMetadata = []string{metaPartition, metaOffset, kafka.OriginName, nameRestart, nameRepeated, nameLate}

// records returns one record per event, in order, with spare capacity for more records. It omits a tombstone if the
// expressions need data that it lacks. It fails on the first other event that cannot be converted.
func (m *recordBuilder) records(events []subscription.Event, more int, now time.Time) ([]*kgo.Record, error) {
	room := make([]kgo.Record, len(events))
	all := make([]*kgo.Record, 0, len(events)+more)
	headers := kafka.NewHeaderArena(len(events))
	var scope filter.Scope
	for i := range events {
		room[i].Timestamp = now
		err := m.fill(&room[i], &events[i], &scope, headers)
		if err == nil {
			all = append(all, &room[i])
			continue
		}
		// A tombstone has no data to build a record from, so it is dropped if the conversion fails.
		if !events[i].Removes() || errs.AsPanic(err) != nil {
			var f *subscription.Failure
			if !errors.As(err, &f) {
				f = subscription.EventFailure(err)
			}
			return nil, f
		}
	}
	return all, nil
}

func (m *recordBuilder) fill(r *kgo.Record, e *subscription.Event, scope *filter.Scope, headers *kafka.HeaderArena) error {
	var of eventwire.Recorded
	if err := eventwire.AliasRecorded(e.Recorded, &of); err != nil {
		return err
	}
	scope.Set(&e.View, e.StateData())
	var err error
	if r.Topic, err = m.topicOf(scope); err != nil {
		return err
	}
	if err := m.fillKey(r, &of, scope); err != nil {
		return err
	}
	if e.Removes() {
		r.Value = nil // deletes the key in a compacted topic
	} else if err := m.fillValue(r, &of, scope); err != nil {
		return err
	}
	if m.timestamp != nil && !e.Removes() {
		if r.Timestamp, err = timeOf(m.timestamp, scope); err != nil {
			return err
		}
	}
	return fillHeaders(r, &of, e, headers)
}

var errNone = errors.New("the expression reads a field that the event does not have")

// valueOf evaluates an expression that must have a value.
func valueOf(x *filter.Value, scope *filter.Scope) (filter.Result, error) {
	result, err := x.Eval(scope)
	if err == nil && result.Kind == filter.None {
		err = errors.New(x.Field() + ": " + errNone.Error())
	}
	return result, err
}

func (m *recordBuilder) topicOf(scope *filter.Scope) (string, error) {
	if m.topic != "" {
		return m.topic, nil
	}
	var name strings.Builder
	for _, p := range m.name {
		if p.value == nil {
			name.WriteString(p.text)
			continue
		}
		result, err := valueOf(p.value, scope)
		if err != nil {
			return "", err
		}
		name.WriteString(textOf(result))
	}
	if err := resource.CheckKafkaTopic(name.String()); err != nil {
		return "", errors.New("to.kafka.topic " + err.Error())
	}
	return name.String(), nil
}

// textOf returns a value as an unquoted string.
func textOf(r filter.Result) string {
	switch r.Kind {
	case filter.Text, filter.Time, filter.Bytes:
		return r.Text
	}
	return string(r.AppendJSON(nil))
}

func (m *recordBuilder) fillKey(r *kgo.Record, of *eventwire.Recorded, scope *filter.Scope) error {
	if m.key == nil {
		partition := int32(-1)
		if r.Key, partition = kafka.Bytes(of.Key); partition >= 0 {
			r.Partition = kafka.In(partition)
		}
		return nil
	}
	result, err := valueOf(m.key, scope)
	if err == nil && result.Kind != filter.Null {
		r.Key = []byte(textOf(result))
	}
	return err
}

// fillValue sets the record's value to the event's payload, or to the result of the data expression.
func (m *recordBuilder) fillValue(r *kgo.Record, of *eventwire.Recorded, scope *filter.Scope) error {
	if m.data == nil {
		if r.Value = of.Data; of.Data == nil && of.Type != kafka.TombstoneType {
			r.Value = []byte{} // a null value would delete the key in a compacted topic
		}
		return nil
	}
	result, err := valueOf(m.data, scope)
	switch {
	case err != nil || result.Kind == filter.Null:
		return err
	case isPayload(result, of.Data):
		r.Value = of.Data
	case result.Kind == filter.Bytes:
		r.Value, of.ContentType = []byte(result.Text), "application/octet-stream"
	default:
		r.Value, of.ContentType = result.AppendJSON(nil), "application/json"
	}
	return nil
}

// registryPrefix is the length of the schema registry header that precedes a value. Expressions do not see it.
const registryPrefix = 5

// isPayload reports whether an expression returned the payload itself, which is then written byte for byte.
func isPayload(r filter.Result, data []byte) bool {
	whole := bytes.TrimSpace(data)
	return len(data) > 0 && r.Text != "" && (string(whole) == r.Text ||
		data[0] == 0 && len(data) > registryPrefix && string(bytes.TrimSpace(data[registryPrefix:])) == r.Text)
}

// timeOf evaluates an expression that returns a time or Unix milliseconds.
func timeOf(x *filter.Value, scope *filter.Scope) (time.Time, error) {
	result, err := valueOf(x, scope)
	if err != nil {
		return time.Time{}, err
	}
	switch result.Kind {
	case filter.Time, filter.Text:
		if t, err := time.Parse(time.RFC3339Nano, result.Text); err == nil {
			return t, nil
		}
	case filter.Number:
		if ms, err := strconv.ParseInt(result.Text, 10, 64); err == nil {
			return time.UnixMilli(ms), nil
		}
	}
	return time.Time{}, errors.New(x.Field() + ": " + strconv.Quote(result.Text) + " is not a valid time; use RFC 3339 or Unix milliseconds")
}

// fillHeaders writes the event's CloudEvents attributes, followed by the headers of the Kafka record that it was
// ingested from, if any.
func fillHeaders(r *kgo.Record, of *eventwire.Recorded, e *subscription.Event, room *kafka.HeaderArena) error {
	origin := of.Metadata[kafka.OriginName]
	others, broken := []kgo.RecordHeader(nil), error(nil)
	if list := of.Metadata[kafka.HeadersName]; list != "" {
		others, broken = kafka.ParseHeaders(nil, list)
	}
	if broken == nil { // otherwise, the entry is ordinary user metadata
		delete(of.Metadata, kafka.HeadersName)
	}
	for _, name := range droppedMetadata {
		delete(of.Metadata, name)
	}
	if err := room.Headers(of); err != nil {
		return err
	}
	if here := e.Cluster + "/" + of.Topic; origin == "" {
		origin = here
	} else if !kafka.HasBeen(origin, here) {
		origin += " " + here
	}
	room.Attribute(kafka.OriginName, origin)
	if e.Restart != 0 {
		room.Attribute(nameRestart, strconv.FormatInt(e.Restart, 10))
	}
	if e.Repeated {
		room.Attribute(nameRepeated, "true")
	}
	if e.Late {
		room.Attribute(nameLate, "true")
	}
	// these described the original record
	room.Append(slices.DeleteFunc(others, func(h kgo.RecordHeader) bool { return kafka.IsAttribute(&h) })...)
	r.Headers = room.Take()
	return nil
}
