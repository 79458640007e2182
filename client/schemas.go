package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// SchemaStatus is a schema that is declared, and how events fit it.
type SchemaStatus struct {
	// Name is the schema's; empty: what no schema describes in a topic that requires schemas.
	Name  string `json:"name"`
	Topic string `json:"topic"`
	Type  string `json:"type"`
	// Mode is observe, which counts what does not fit, or enforce, which refuses it.
	Mode     string            `json:"mode,omitempty"`
	Versions []uint32          `json:"versions,omitempty"`
	Misfits  []SchemaViolation `json:"misfits,omitempty"`
}

// SchemaViolation counts the events that violated a schema in one field. It contains no event data. Shard leaders
// keep the counts in memory.
type SchemaViolation struct {
	Version uint32 `json:"version"`
	// Field is the place, from data on: data.items[].price. Rule is what was wrong with the last one.
	Field string `json:"field"`
	Rule  string `json:"rule,omitempty"`
	// Written counts events that were written all the same, Refused those that were not.
	Written uint64 `json:"written"`
	Refused uint64 `json:"refused"`
	// LastPosition is where the last one is that was written, and LastTime when any came.
	LastPosition string    `json:"last_position,omitempty"`
	LastTime     time.Time `json:"last_time,omitzero"`
	// FirstKey and FirstRevision name the first event, where CheckSchema has asked those that there are.
	FirstKey      string `json:"first_key,omitempty"`
	FirstRevision uint64 `json:"first_revision,omitempty"`
}

// CheckSchema holds events that there are against their schema: for some seconds, from the start or behind a position
// that a call before has given as next. It gives how many there were, and what does not fit; an empty next says that
// there are no more. Errors: CodeNotFound.
func (c *Client) CheckSchema(ctx context.Context, name, from string) (events uint64, misfits []SchemaViolation,
	next string, err error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.CheckSchemaResponse, error) {
		return gestav1.NewSchemasClient(conn).CheckSchema(ctx, &gestav1.CheckSchemaRequest{Name: name, From: from})
	})
	return m.GetEvents(), misfitsOf(m.GetMisfits()), m.GetNext(), err
}

// DescribedEvent is a type of event whose data are a Protobuf message.
type DescribedEvent struct {
	Type string `json:"type"`
	// Versions are the schema versions that the handler reads.
	Versions []uint32 `json:"versions,omitempty"`
	// Message is the message's full name, and Descriptors a google.protobuf.FileDescriptorSet with it.
	Message     string `json:"message"`
	Descriptors []byte `json:"descriptors,omitempty"`
}

// DescribedEvents gives the Protobuf messages of a topic's events, as its handlers describe them.
func (c *Client) DescribedEvents(ctx context.Context, topic string) (all []DescribedEvent, err error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.DescribeEventsResponse, error) {
		return gestav1.NewSchemasClient(conn).DescribeEvents(ctx, &gestav1.DescribeEventsRequest{Topic: topic})
	})
	for _, e := range m.GetEvents() {
		all = append(all, DescribedEvent{e.GetType(), e.GetVersions(), e.GetMessage(), e.GetDescriptors()})
	}
	return all, err
}

func misfitsOf(ms []*gestav1.SchemaMisfit) (all []SchemaViolation) {
	for _, f := range ms {
		all = append(all, SchemaViolation{
			Version: f.GetVersion(), Field: f.GetField(), Rule: f.GetRule(), Written: f.GetWritten(), Refused: f.GetRefused(),
			LastPosition: f.GetLastPosition(), LastTime: timeOf(f.GetLastTime()), FirstKey: f.GetFirstKey(), FirstRevision: f.GetFirstRevision(),
		})
	}
	return all
}

// Schemas says how events fit the schemas that are declared; an empty name stands for all. Errors: CodeNotFound.
func (c *Client) Schemas(ctx context.Context, name string) ([]SchemaStatus, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.ListSchemasResponse, error) {
		return gestav1.NewSchemasClient(conn).ListSchemas(ctx, &gestav1.ListSchemasRequest{Name: name})
	})
	if err != nil {
		return nil, err
	}
	all := make([]SchemaStatus, len(m.GetSchemas()))
	for i, s := range m.GetSchemas() {
		all[i] = SchemaStatus{Name: s.GetName(), Topic: s.GetTopic(), Type: s.GetType(), Mode: s.GetMode(),
			Versions: s.GetVersions()}
		all[i].Misfits = misfitsOf(s.GetMisfits())
	}
	return all, nil
}
