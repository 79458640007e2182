package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// SchemaStatus describes a schema and its violations.
type SchemaStatus struct {
	// Name is the name of the schema. It is empty for events without a schema in a topic that requires one.
	Name  string `json:"name"`
	Topic string `json:"topic"`
	Type  string `json:"type"`
	// Mode is "observe", which counts violations, or "enforce", which rejects them.
	Mode     string            `json:"mode,omitempty"`
	Versions []uint32          `json:"versions,omitempty"`
	Misfits  []SchemaViolation `json:"misfits,omitempty"`
}

// SchemaViolation counts the events that violated a schema in one field. It contains no event data. Shard leaders
// keep the counts in memory.
type SchemaViolation struct {
	Version uint32 `json:"version"`
	// Field is the path of the field, for example data.items[].price. Rule describes the most recent violation.
	Field string `json:"field"`
	Rule  string `json:"rule,omitempty"`
	// Written counts the violating events that were written, and Refused counts those that were rejected.
	Written uint64 `json:"written"`
	Refused uint64 `json:"refused"`
	// LastPosition is the position of the last written violation. LastTime is the time of the last violation, written
	// or not.
	LastPosition string    `json:"last_position,omitempty"`
	LastTime     time.Time `json:"last_time,omitzero"`
	// FirstKey and FirstRevision identify the first violating event. Only CheckSchema sets them.
	FirstKey      string `json:"first_key,omitempty"`
	FirstRevision uint64 `json:"first_revision,omitempty"`
}

// CheckSchema validates stored events against a schema for a few seconds. Pass an empty from to begin at the start, or
// the next position of the previous call to continue. It returns the number of events checked and their violations.
// next is empty when all events have been checked. Errors: CodeNotFound.
func (c *Client) CheckSchema(ctx context.Context, name, from string) (events uint64, violations []SchemaViolation,
	next string, err error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.CheckSchemaResponse, error) {
		return gestav1.NewSchemasClient(conn).CheckSchema(ctx, &gestav1.CheckSchemaRequest{Name: name, From: from})
	})
	return m.GetEvents(), violationsOf(m.GetMisfits()), m.GetNext(), err
}

// DescribedEvent describes an event type whose data is a Protobuf message.
type DescribedEvent struct {
	Type string `json:"type"`
	// Versions are the schema versions that the handler reads.
	Versions []uint32 `json:"versions,omitempty"`
	// Message is the full name of the message, and Descriptors is a google.protobuf.FileDescriptorSet that contains it.
	Message     string `json:"message"`
	Descriptors []byte `json:"descriptors,omitempty"`
}

// DescribedEvents returns the Protobuf messages of a topic's events, as described by its handlers.
func (c *Client) DescribedEvents(ctx context.Context, topic string) (all []DescribedEvent, err error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.DescribeEventsResponse, error) {
		return gestav1.NewSchemasClient(conn).DescribeEvents(ctx, &gestav1.DescribeEventsRequest{Topic: topic})
	})
	for _, e := range m.GetEvents() {
		all = append(all, DescribedEvent{e.GetType(), e.GetVersions(), e.GetMessage(), e.GetDescriptors()})
	}
	return all, err
}

func violationsOf(ms []*gestav1.SchemaMisfit) (all []SchemaViolation) {
	for _, f := range ms {
		all = append(all, SchemaViolation{
			Version: f.GetVersion(), Field: f.GetField(), Rule: f.GetRule(), Written: f.GetWritten(), Refused: f.GetRefused(),
			LastPosition: f.GetLastPosition(), LastTime: timeOf(f.GetLastTime()), FirstKey: f.GetFirstKey(), FirstRevision: f.GetFirstRevision(),
		})
	}
	return all
}

// Schemas returns the status of the named schema, or of all schemas if name is empty. Errors: CodeNotFound.
func (c *Client) Schemas(ctx context.Context, name string) ([]SchemaStatus, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListSchemasResponse, error) {
		return gestav1.NewSchemasClient(conn).ListSchemas(ctx, &gestav1.ListSchemasRequest{Name: name})
	})
	if err != nil {
		return nil, err
	}
	all := make([]SchemaStatus, len(m.GetSchemas()))
	for i, s := range m.GetSchemas() {
		all[i] = SchemaStatus{Name: s.GetName(), Topic: s.GetTopic(), Type: s.GetType(), Mode: s.GetMode(),
			Versions: s.GetVersions()}
		all[i].Misfits = violationsOf(s.GetMisfits())
	}
	return all, nil
}
