package kafka

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/timetext"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// recordBuilder converts events to Kafka records.
type recordBuilder struct {
	topic                string // the Kafka topic; empty if its name contains expressions
	name                 []namePart
	key, data, timestamp *filter.Value
	cursors              string // the checkpoint topic
	structured           bool   // write CloudEvents in structured mode
	asJSON               bool   // values are converted to JSON, to be encoded through a schema registry
}

// namePart is one part of a topic name template: literal text or an expression.
type namePart struct {
	text  string
	value *filter.Value
}

func newRecordBuilder(to *resource.Kafka, withState bool) (*recordBuilder, error) {
	const at = "to.kafka."
	language := filter.NewValues(withState)
	m := &recordBuilder{cursors: to.Cursors, structured: to.CloudEvents == "structured", asJSON: to.SchemaRegistry != nil}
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

// The delivery attributes, which are the same as for webhooks.
const (
	nameRestart  = "gestarestart"
	nameRepeated = "gestarepeated"
	nameLate     = "gestalate"
)

// droppedMetadata lists the metadata that describes where an event came from. The new record has its own values.
var droppedMetadata = []string{
	kafka.PartitionName, kafka.OffsetName, kafka.SchemaIDName, kafka.SchemaTypeName, kafka.TombstoneName, kafka.OriginName,
	nameRestart, nameRepeated, nameLate,
}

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
		if t, err := timeOf(m.timestamp, scope); err == nil {
			r.Timestamp = t
		} else if !lacksData(&of, err) {
			return err
		}
	}
	return m.fillAttributes(r, &of, e, headers)
}

var errMissingField = errors.New("the expression reads a field that the event does not have")

// lacksData reports whether an expression failed only because the event is a tombstone, which has no data.
func lacksData(of *eventwire.Recorded, err error) bool {
	return errors.Is(err, errMissingField) && kafka.IsTombstone(&of.Event)
}

// valueOf evaluates an expression that must have a value.
func valueOf(x *filter.Value, scope *filter.Scope) (filter.Result, error) {
	result, err := x.Eval(scope)
	if err == nil && result.Kind == filter.None {
		err = fmt.Errorf("%s: %w", x.Field(), errMissingField)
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
	if name.String() == m.cursors || slices.Contains(reservedTopics, name.String()) {
		return "", fmt.Errorf("to.kafka.topic is %q, which is reserved for checkpoints or for Kafka's own use", name.String())
	}
	return name.String(), nil
}

// reservedTopics lists the topics that a computed name must not select: the default checkpoint topic, which other
// subscriptions may use, and the internal topics of Kafka and the schema registry.
var reservedTopics = []string{"gesta-cursors", "__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata", "_schemas"}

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
		if r.Key, partition = kafka.RecordKey(of.Key); partition >= 0 {
			r.Partition = kafka.ForcePartition(partition)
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
		if r.Value = kafka.Value(&of.Event); m.asJSON {
			r.Value = payloadAsJSON(scope, r.Value)
		}
		return nil
	}
	if kafka.IsTombstone(&of.Event) && m.data.Reads("data") && !m.data.Reads("type") && !m.data.Reads("state") {
		return nil // the expression only reshapes data, and would turn the deletion into an empty object
	}
	result, err := valueOf(m.data, scope)
	switch {
	case lacksData(of, err):
		return nil
	case err != nil || result.Kind == filter.Null:
		return err
	case m.asJSON:
		r.Value = result.AppendJSON(nil)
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
		t, err := time.Parse(time.RFC3339Nano, timetext.WithoutZoneName(result.Text))
		if err == nil && kafka.ValidTimestamp(t) {
			return t, nil
		}
	case filter.Number:
		if ms, err := strconv.ParseInt(result.Text, 10, 64); err == nil && kafka.ValidTimestamp(time.UnixMilli(ms)) {
			return time.UnixMilli(ms), nil
		}
	}
	return time.Time{}, errors.New(x.Field() + ": " + strconv.Quote(result.Text) + " is not a valid time; use RFC 3339 or Unix milliseconds, between 1970 and 2262")
}
