// Package commands sends events as commands to entities: what happened to one has another decide.
//
// An event may come again, so its command has an id that comes from the event and the subscription alone: while the id
// is known, a repeat does nothing, also when the declaration makes another command of the event by then.
package commands

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Execute has a command decided, wherever its entity lives.
type Execute func(ctx context.Context, c *entity.Call) error

// Sink is a subscription's way to entities. It may be used for several deliveries at once.
type Sink struct {
	subscription  string
	execute       Execute
	kind, command *filter.Name
	key, data     *filter.Value
	removals      bool // the declaration names the type of events that remove their streams
}

var _ subscription.Sink = (*Sink)(nil)

// Open makes the sink of a subscription, whose id is never another's. An error is one of the declaration.
func Open(id string, s *resource.Subscription, execute Execute) (*Sink, error) {
	to, language := s.To.Entity, filter.NewValues(s.WithState)
	o := &Sink{subscription: id, execute: execute, removals: slices.Contains(s.Types, event.Tombstone)}
	var err error
	if o.kind, err = language.Name("to.entity.kind", resource.Template(to.Kind).All()); err != nil {
		return nil, err
	}
	if o.command, err = language.Name("to.entity.command", resource.Template(to.Command).All()); err != nil {
		return nil, err
	}
	if o.key, err = language.Value(string(to.Key), "to.entity.key"); err != nil {
		return nil, err
	}
	if to.Data != "" {
		o.data, err = language.Value(string(to.Data), "to.entity.data")
	}
	return o, err
}

// Close has nothing to let go of.
func (o *Sink) Close() {}

// Deliver has each event's command decided, one after the other. What only removes a stream is no reason for a command, unless its type was asked for.
func (o *Sink) Deliver(ctx context.Context, events []subscription.Event) error {
	for i := range events {
		if events[i].Removes() && !o.removals {
			continue
		}
		c, err := o.call(&events[i])
		if err != nil {
			reason := "cannot build a command from the event"
			if field := errs.As(err).Details["field"]; field != "" {
				reason += ": " + field
			}
			f := subscription.EventFailure(err)
			f.Reason = reason
			return f
		}
		if err := o.execute(ctx, c); err != nil && !known(err) {
			return subscription.EntityFailure(err)
		}
	}
	return nil
}

// known reports whether the event's command was executed before, when the declaration made another one of it.
func known(err error) bool {
	e := errs.As(err)
	return e.Code == errs.Invalid && e.Details["field"] == "id"
}

// call makes the event's command.
func (o *Sink) call(e *subscription.Event) (*entity.Call, error) {
	var of eventwire.Recorded
	if err := eventwire.AliasRecorded(e.Recorded, &of); err != nil {
		return nil, err
	}
	var scope filter.Scope
	scope.Set(&e.View, e.StateData())
	name := sha256.Sum256(subscription.AppendName(nil, o.subscription, &of, e.Restart))
	c := &entity.Call{ID: hex.EncodeToString(name[:]), Metadata: metadata(&of.Event)}
	var err error
	if c.Kind, err = o.kind.Of(&scope); err != nil {
		return nil, err
	}
	if c.Command, err = o.command.Of(&scope); err != nil {
		return nil, err
	}
	if c.Key, err = o.key.Name(&scope); err != nil {
		return nil, err
	}
	c.Payload = event.Payload{ContentType: of.ContentType, Data: of.Data}
	if o.data == nil {
		return c, nil
	}
	data, err := o.data.Of(&scope)
	if err == nil && data.Kind == filter.None {
		err = o.data.Missing()
	}
	c.Payload = event.Payload{ContentType: jsondata.TypeJSON, Data: data.AppendJSON(nil)}
	return c, err
}

// metadata says where the command comes from, so that what it causes can be followed back.
func metadata(e *eventwire.Event) []event.Pair {
	pairs := []event.Pair{{Name: event.CausationID, Value: e.ID}}
	for _, name := range []string{"actor", "correlation_id", "traceparent"} {
		if value, ok := e.Metadata[name]; ok {
			pairs = append(pairs, event.Pair{Name: name, Value: value})
		}
	}
	slices.SortFunc(pairs, func(a, b event.Pair) int { return strings.Compare(a.Name, b.Name) })
	return pairs
}
