package registry

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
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
	r, err := s.log.Read(ctx, spec)
	if errs.CodeOf(err) == errs.NotFound {
		return &gestav1.CheckSchemaResponse{}, nil
	}
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var f Findings
	next, err := f.scanUntil(ctx, time.Now().Add(checkTimeSlice), r, c)
	resp := &gestav1.CheckSchemaResponse{Events: f.Events, Next: next}
	for _, one := range f.Sorted() {
		resp.Misfits = append(resp.Misfits, &gestav1.SchemaMisfit{
			Version: one.Version, Field: one.Field, Rule: one.Rule, Written: one.Count, FirstKey: one.Key, FirstRevision: one.Revision,
		})
	}
	markFields(c, c.Spec.Topic, resp.GetMisfits())
	return resp, err
}

// scanUntil validates the events of r until the given time. It returns the position at which it stopped, or "" if it
// reached the end.
func (f *Findings) scanUntil(ctx context.Context, end time.Time, r event.Reader, c *Schema) (next string, err error) {
	for {
		batch, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return "", nil
		}
		if err != nil {
			return "", err
		}
		for _, recorded := range batch.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(recorded, &v); err != nil {
				return "", err
			}
			f.add(c, &v)
		}
		if time.Now().After(end) {
			return string(batch.Position.AppendAmong(nil, batch.Others)), nil
		}
	}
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
