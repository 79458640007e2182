package registry

import (
	"context"
	"iter"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// checkTimeSlice limits the duration of one CheckSchema call. The client continues from the returned position.
const checkTimeSlice = 5 * time.Second

// CheckSchema validates stored events against their schema, starting at a position, for up to checkTimeSlice.
func (s *Server) CheckSchema(ctx context.Context, q *gestav1.CheckSchemaRequest) (*gestav1.CheckSchemaResponse, error) {
	if err := s.registry.store.Refresh(ctx); err != nil {
		return nil, err
	}
	c, err := s.registry.schemaByName(q.GetName())
	if err != nil {
		return nil, err
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(c.Spec.Topic), Types: c.names()}
	if q.GetFrom() != "" {
		if spec.From, err = event.ParsePoint("pos:"+q.GetFrom(), false); err != nil {
			return nil, err
		}
	}
	var f Findings
	batches := logscan.Batches(ctx, logscan.IfExists(s.log.Read), spec)
	next, err := f.scanUntil(time.Now().Add(checkTimeSlice), batches, c)
	resp := &gestav1.CheckSchemaResponse{Events: f.Events, Next: next}
	for _, one := range f.Sorted() {
		resp.Misfits = append(resp.Misfits, &gestav1.SchemaMisfit{
			Version: one.Version, Field: one.Field, Rule: one.Rule, Written: one.Count, FirstKey: one.Key, FirstRevision: one.Revision,
		})
	}
	markFields(c, c.Spec.Topic, resp.GetMisfits())
	return resp, err
}

// scanUntil validates batches of events until the given time. It returns the position at which it stopped, or "" if it
// reached the end.
func (f *Findings) scanUntil(end time.Time, batches iter.Seq2[event.Batch, error], c *Schema) (next string, err error) {
	for batch, err := range batches {
		if err != nil {
			return "", err
		}
		for e, err := range logscan.EventsOf(batch) {
			if err != nil {
				return "", err
			}
			f.add(c, &e.View)
		}
		if time.Now().After(end) {
			return string(batch.Position.AppendAmong(nil, batch.Others)), nil
		}
	}
	return "", nil
}

// schemaByName returns the schema with the given resource name.
func (b *Registry) schemaByName(name string) (*Schema, error) {
	for _, c := range b.Schemas() {
		if c.Name == name {
			return c, nil
		}
	}
	return nil, errs.New(errs.NotFound, "schema %.80q not found; see `gesta get schema`", name).With("field",
		"name")
}
