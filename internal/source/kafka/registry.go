package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// registryDecoder replaces keys and values in Confluent's wire format with JSON. It outlives feeds, so that its cache
// does too, and only one feed uses it at a time.
type registryDecoder struct {
	*confluent.Decoder
	keys          bool
	refuseUnknown bool // refuse a record whose schema is unusable, instead of waiting

	// awaited is the schema for lack of which the last feed ended, or nil.
	awaited *awaitedSchema
}

// awaitedSchema is a schema and the record that needs it.
type awaitedSchema struct {
	id        confluent.SchemaID
	partition int32
	offset    int64
}

// newRegistryDecoder returns nil if the source has no schema registry.
func newRegistryDecoder(of *resource.KafkaSource, text func(resource.Text) (string, error), limit int) (*registryDecoder, error) {
	if of.SchemaRegistry == nil {
		return nil, nil
	}
	d, err := confluent.NewDecoder(of.SchemaRegistry, text, limit)
	if err != nil {
		return nil, err
	}
	return &registryDecoder{Decoder: d, keys: of.DecodeKeys, refuseUnknown: of.SchemaRegistry.OnUnknownSchema == "continue"}, nil
}

// ready fails while the awaited schema is unavailable. Opening a feed clears the source's error, so the source would
// otherwise appear healthy during each attempt.
func (d *registryDecoder) ready(ctx context.Context) error {
	if d == nil || d.awaited == nil {
		return nil
	}
	if err := d.Load(ctx, d.awaited.id); err != nil && !d.refuses(err) {
		return d.awaited.failure(err)
	}
	d.awaited = nil
	return nil
}

// refuses reports whether an error causes the record to be replaced with a placeholder.
func (d *registryDecoder) refuses(err error) bool {
	return errors.Is(err, confluent.ErrData) || d.refuseUnknown && errors.Is(err, confluent.ErrSchema)
}

func (a *awaitedSchema) failure(err error) error {
	err = fmt.Errorf("waiting to decode the record at offset %d of partition %d: %w", a.offset, a.partition, err)
	if errors.Is(err, confluent.ErrSchema) {
		return stop("%s. Check that kafka.schema_registry.url is the producer's registry, or set "+
			"kafka.schema_registry.on_unknown_schema to continue to store a %s event in place of such records", err, tabledef.ChangeRefused)
	}
	return err
}

// event is like converter.event, but decodes the record. An error means that the record must be read again later.
func (f *feed) event(ctx context.Context, r *kgo.Record) (e source.Event, foreign bool, err error) {
	d, m := f.connector.registry, &f.converter
	if d == nil || f.connector.backed && headerOf(r, "ce_"+kafka.ExpectedRevisionName) != nil { // an append is restored unchanged
		e, foreign = m.event(r)
		return e, foreign, nil
	}
	if e, foreign = m.event(d.withoutSchemaHeaders(r)); !foreign {
		return e, false, nil
	}
	if d.keys {
		err = d.decodeKey(ctx, &e, r)
	}
	if err == nil {
		err = d.decodeValue(ctx, &e, r)
	}
	if d.refuses(err) {
		refuse(&e, r, err)
		err = nil
	}
	return e, true, err
}

// headerOf returns the value of the last header with the given name, or nil.
func headerOf(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}

// withoutSchemaHeaders returns the record without the headers that would misdescribe it once it is decoded.
func (d *registryDecoder) withoutSchemaHeaders(r *kgo.Record) *kgo.Record {
	describes := func(h kgo.RecordHeader) bool {
		return h.Key == confluent.ValueHeader || d.keys && h.Key == confluent.KeyHeader
	}
	if !slices.ContainsFunc(r.Headers, describes) {
		return r
	}
	plain := *r
	plain.Headers = slices.DeleteFunc(slices.Clone(r.Headers), describes)
	return &plain
}

func (d *registryDecoder) decodeKey(ctx context.Context, e *source.Event, r *kgo.Record) error {
	id, payload, framed := confluent.Identify(headerOf(r, confluent.KeyHeader), r.Key)
	if !framed || r.Key == nil {
		return nil
	}
	key, _, err := d.decode(ctx, r, "key", id, payload)
	if err != nil {
		return err
	}
	var text *string
	if json.Unmarshal(key, &text) == nil && text != nil {
		key = []byte(*text)
	}
	e.Key = kafka.StreamKey(key, r.Partition)
	return nil
}

func (d *registryDecoder) decodeValue(ctx context.Context, e *source.Event, r *kgo.Record) error {
	id, payload, framed := confluent.Identify(headerOf(r, confluent.ValueHeader), e.Data)
	if !framed || r.Value == nil {
		return nil
	}
	data, name, err := d.decode(ctx, r, "value", id, payload)
	if err != nil {
		return err
	}
	e.Data, e.ContentType = data, jsondata.TypeJSON
	setMetadata(e, kafka.SchemaIDName, id.String())
	if name != "" {
		setMetadata(e, kafka.SchemaTypeName, name)
	}
	return nil
}

// decode decodes a part of a record, and remembers the schema if the source must wait for it.
func (d *registryDecoder) decode(ctx context.Context, r *kgo.Record, part string, id confluent.SchemaID, payload []byte) ([]byte, string, error) {
	text, name, err := d.Decode(ctx, id, payload)
	switch {
	case err == nil:
		return text, name, nil
	case d.refuses(err):
		return nil, "", fmt.Errorf("the record's %s: %w", part, err)
	}
	d.awaited = &awaitedSchema{id, r.Partition, r.Offset}
	return nil, "", d.awaited.failure(err)
}

// maxRefusedValue is the size up to which a placeholder includes the record's value.
const maxRefusedValue = 16 << 10

// refuse turns an event into the placeholder for a record that cannot be decoded.
func refuse(e *source.Event, r *kgo.Record, reason error) {
	placeholder := struct {
		Topic  string `json:"topic"`
		Key    string `json:"key"`
		Type   string `json:"type"`
		Bytes  int    `json:"bytes"`
		Reason string `json:"reason"`
		Value  []byte `json:"value,omitempty"`
	}{Topic: e.Topic, Key: e.Key, Type: e.Type, Bytes: len(r.Value), Reason: reason.Error()}
	if len(r.Value) <= maxRefusedValue {
		placeholder.Value = r.Value
	}
	e.Type, e.SchemaVersion, e.ContentType = tabledef.ChangeRefused, 0, jsondata.TypeJSON
	e.Data, _ = json.Marshal(placeholder) // cannot fail: it contains only strings and numbers
}

// needsRegistry reports whether a record's value appears to be Avro or Protobuf in Confluent's wire format.
func needsRegistry(r *kgo.Record) bool {
	_, payload, framed := confluent.Identify(headerOf(r, confluent.ValueHeader), r.Value)
	return framed && len(payload) > 0 && !jsondata.Valid(payload)
}

// undecodedWarning describes the records that were stored although the source has no schema registry.
func undecodedWarning(records uint64) string {
	return fmt.Sprintf("%d records appear to be Avro or Protobuf in Confluent's wire format and were stored undecoded. Filters and SQL sinks "+
		"cannot read their fields, unless the topic has a matching Protobuf schema; set kafka.schema_registry to decode new records", records)
}
