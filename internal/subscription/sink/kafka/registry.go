package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// newEncoder returns nil if the sink has no schema registry.
func newEncoder(to *resource.Kafka, text func(resource.Text) (string, error)) (*confluent.Encoder, error) {
	if to.SchemaRegistry == nil {
		return nil, nil
	}
	e, err := confluent.NewEncoder(to.SchemaRegistry, to.ValueSchema, text)
	if err != nil { // a TLS file on this node is unreadable
		return nil, errs.New(errs.Unavailable, "to.kafka.%w", err).With("field", "to.kafka.schema_registry.tls")
	}
	return e, nil
}

// payloadAsJSON returns an event's payload as expressions see it, which converts Protobuf that has a schema. A payload
// without a JSON form is returned unchanged, and the encoder rejects it.
func payloadAsJSON(scope *filter.Scope, payload []byte) []byte {
	if len(payload) == 0 {
		return payload
	}
	if result := scope.Payload(); result.Kind != filter.Bytes {
		return result.AppendJSON(nil)
	}
	return payload
}

// encode replaces the JSON values of records with Confluent's wire format, if the sink has a schema registry.
func (c *baseSink) encode(ctx context.Context, records []*kgo.Record) error {
	if c.encoder == nil {
		return nil
	}
	for _, r := range records {
		if r.Value == nil { // a tombstone has no schema
			continue
		}
		value, err := c.encoder.Encode(ctx, r.Topic, r.Value)
		if err != nil {
			return c.encodingFailure(err)
		}
		// Consumers would prefer the original record's schema header to the new prefix.
		r.Value, r.Headers = value, slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == confluent.ValueHeader })
		for i := range r.Headers {
			if h := &r.Headers[i]; kafka.IsContentType(h) {
				h.Value = []byte(jsondata.TypeBytes)
			}
		}
	}
	return nil
}

// encodingFailure blames the event if it does not match the schema, or if it selected a subject that cannot be used.
// For any other error, delivery waits.
func (c *baseSink) encodingFailure(err error) error {
	fixedSubject := c.builder.topic != "" || c.config.ValueSchema != nil && c.config.ValueSchema.Subject != ""
	if errors.Is(err, confluent.ErrData) || errors.Is(err, confluent.ErrSchema) && !fixedSubject {
		return subscription.EventFailure(err)
	}
	return &subscription.Failure{Fault: subscription.FaultSink, Message: err.Error()}
}
