// Package commands implements the subscription sink that sends events as commands to entities.
//
// An event can be redelivered, so each command's outcome is recorded as a receipt; see package inbox. The sender is the
// event's stream in one subscription, until an operator restarts that. A refused command is decided again on each
// retry, and the refusal becomes final when the lane stores that it has skipped or parked the event.
//
// If receipts are not available, only the command ID detects a duplicate, within the deduplication window. It is
// derived only from the event and the subscription, so it stays the same if the subscription is changed to build
// another command.
package commands

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Execute runs a command on the node that hosts its entity.
type Execute func(ctx context.Context, c *entity.Call) (entity.Outcome, error)

// Receipts stores the receipts of commands.
type Receipts interface {
	inbox.Store
	// Supports reports whether commands to an entity kind can have receipts.
	Supports(ctx context.Context, kind string) (bool, error)
}

// Options holds the dependencies of a Sink.
type Options struct {
	Execute  Execute
	Receipts Receipts
	// Caller is the caller of the commands.
	Caller event.Caller
	// Term is the Raft term in which the lane runs.
	Term uint64
}

// Sink sends a subscription's events to entities. It is safe for concurrent use.
type Sink struct {
	subscription  string
	options       Options
	kind, command *filter.Name
	key, data     *filter.Value
	removals      bool // the subscription explicitly selects tombstones
	placeholders  bool // the subscription explicitly selects gesta.refused events
	parks         bool // the subscription parks individual events
}

var _ subscription.Sink = (*Sink)(nil)

// Open returns the sink for a subscription with the given unique ID. An error means that the definition is invalid.
func Open(id string, s *resource.Subscription, options Options) (*Sink, error) {
	to, language := s.To.Entity, filter.NewValues(s.WithState)
	o := &Sink{subscription: id, options: options, removals: slices.Contains(s.Types, event.Tombstone), parks: s.OnError == resource.OnErrorParkEvent}
	o.placeholders = slices.Contains(s.Types, tabledef.ChangeRefused) || strings.Contains(string(s.Where), tabledef.ChangeRefused)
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

// Close does nothing.
func (o *Sink) Close() {}

// Deliver executes one command per event, in order. It skips tombstones that delete a stream's history, unless the
// subscription selects their type.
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
		if o.mistakesPlaceholder(&events[i], c) {
			const reason = "the source refused this change, so the event lacks the command's data"
			f := subscription.EventFailure(errs.New(errs.Invalid, reason+"; publish the change again, and skip this event"))
			f.Reason = reason
			return f
		}
		if err := o.send(ctx, &events[i], c); err != nil {
			return failure(err)
		}
	}
	return nil
}

// mistakesPlaceholder reports whether c would present the data of a gesta.refused event as that of an ordinary command.
func (o *Sink) mistakesPlaceholder(e *subscription.Event, c *entity.Call) bool {
	if string(e.View.Type) != tabledef.ChangeRefused || o.data != nil {
		return false
	}
	return !o.placeholders && !strings.Contains(c.Command, tabledef.ChangeRefused)
}

// send delivers the command c for an event, with a receipt if its kind supports one.
func (o *Sink) send(ctx context.Context, e *subscription.Event, c *entity.Call) error {
	execute := func(ctx context.Context, r *event.Receipt) (stored bool, err error) {
		// An attempt that has timed out may still refer to its call, so each has its own.
		out, err := o.options.Execute(ctx, &entity.Call{Request: c.Request, Receipt: r, Caller: o.options.Caller})
		if err != nil && isDuplicate(err) {
			return false, nil
		}
		return err == nil && out.Events > 0 && !out.Repeated, err
	}
	supported, err := o.options.Receipts.Supports(ctx, c.Kind)
	if err != nil {
		return inbox.Unavailable(err)
	}
	if !supported {
		_, err := execute(ctx, nil)
		return err
	}
	v := &e.View
	return inbox.Deliver(ctx, o.options.Receipts, &inbox.Command{
		Sender:   fmt.Appendf(nil, "subscription/%s/%d/%s/%s", o.subscription, e.Rewound, v.Topic, v.Key),
		To:       inbox.Target{Kind: c.Kind, Key: c.Key},
		Sequence: inbox.Sequence{Recorded: v.Recorded, Revision: v.Revision},
		Fence:    inbox.Fence{Epoch: e.Epoch, Term: o.options.Term},
		Late:     e.Late, Parks: o.parks, Execute: execute, IsRefusal: countsAgainstEvent,
	})
}

// failure classifies the error of a delivery. A missing receipt is an outage of the target's shard, which never counts
// against the event.
func failure(err error) *subscription.Failure {
	f := subscription.EntityFailure(err)
	if e := errs.As(err); e.Code == errs.Unavailable && e.Details["reason"] == inbox.ReasonReceipt {
		f.Fault, f.Partial = subscription.FaultSink, true
	}
	return f
}

// countsAgainstEvent reports whether an error can make the lane skip or park the event.
func countsAgainstEvent(err error) bool {
	fault := failure(err).Fault
	return fault == subscription.FaultEvent || fault == subscription.FaultUnknown
}

// isDuplicate reports whether err means that the command ID was already used for a different command. That happens if
// the event was delivered under an earlier definition.
func isDuplicate(err error) bool {
	e := errs.As(err)
	return e.Code == errs.Invalid && e.Details["field"] == "id"
}

// call builds the command for an event.
func (o *Sink) call(e *subscription.Event) (*entity.Call, error) {
	var of eventwire.Recorded
	if err := eventwire.AliasRecorded(e.Recorded, &of); err != nil {
		return nil, err
	}
	var scope filter.Scope
	scope.Set(&e.View, e.StateData())
	name := sha256.Sum256(subscription.AppendName(nil, o.subscription, &of, e.Restart))
	c := &entity.Call{Request: entity.Request{ID: hex.EncodeToString(name[:]), Metadata: metadata(&of.Event)}}
	var err error
	if c.Kind, err = o.kind.Eval(&scope); err != nil {
		return nil, err
	}
	if c.Command, err = o.command.Eval(&scope); err != nil {
		return nil, err
	}
	if c.Key, err = o.key.Name(&scope); err != nil {
		return nil, err
	}
	c.Payload = event.Payload{ContentType: of.ContentType, Data: of.Data}
	if o.data == nil {
		return c, nil
	}
	data, err := o.data.Eval(&scope)
	if err == nil && data.Kind == filter.None {
		err = o.data.Missing()
	}
	c.Payload = event.Payload{ContentType: jsondata.TypeJSON, Data: data.AppendJSON(nil)}
	return c, err
}

// metadata returns the command's causation and tracing metadata, which links its effects to the event.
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
