package live

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/record"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
)

// Topic has a stream for each subscription that was ended by its id.
const Topic = chiefofstate.Topic + ".subscriptions"

// errEnded ends a subscription that somebody ended by its id.
var errEnded = errors.New("subscription was canceled")

// Event is an event as subscribers get it, with the state after it.
type Event struct {
	Event, State *anypb.Any
	Meta         *cospb.MetaData
}

// Feed has the events of a node's cluster.
type Feed struct {
	Gate   *gateway.Gateway
	Limits *limits.Limits
	Self   gateway.Caller // who keeps what is between subscriptions: no client does
}

// NewID makes up the id of a subscription: a UUID.
func NewID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // it never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Subscribe gives the events of an entity, or, without its id, of all. Hold is called when no event will be missed any
// more. It returns nil when the subscription was ended by its id.
func (f *Feed) Subscribe(ctx context.Context, who gateway.Caller, entity, id string, hold func() error, send func(*Event) error) error {
	if err := event.CheckKey(id, f.Limits); err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(ctx)
	over := f.awaitEnd(ctx, id, end)
	defer func() { end(nil); <-over.known }()
	select { // who is told that it holds can end it
	case <-over.held:
	case <-ctx.Done():
		return ended(context.Cause(ctx))
	}
	events := follower{gate: f.Gate, who: who, spec: event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(chiefofstate.Topic)}, hold: hold}
	if entity != "" {
		events.spec.Scope, events.spec.Key = event.ScopeStream, []byte(entity)
	}
	events.take = func(v *eventwire.View) error {
		e, err := f.complete(ctx, who, v)
		if e == nil || err != nil {
			return err
		}
		return send(e)
	}
	return ended(events.run(ctx))
}

// watch is a look-out for the end of a subscription.
type watch struct {
	held  chan struct{} // closed when the end will not be missed
	known chan struct{} // closed when nobody looks any more
}

// awaitEnd ends a subscription when somebody does so by its id.
func (f *Feed) awaitEnd(ctx context.Context, id string, end context.CancelCauseFunc) watch {
	w := watch{make(chan struct{}), make(chan struct{})}
	ends := follower{
		gate: f.Gate, who: f.Self, spec: event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(Topic), Key: []byte(id)},
		hold: func() error { close(w.held); return nil },
		take: func(*eventwire.View) error { return errEnded },
	}
	go func() {
		defer close(w.known)
		end(ends.run(ctx))
	}()
	return w
}

func ended(err error) error {
	if errors.Is(err, errEnded) {
		return nil
	}
	return err
}

// complete adds the state to an event; nil for the end of an entity.
func (f *Feed) complete(ctx context.Context, who gateway.Caller, v *eventwire.View) (*Event, error) {
	if string(v.Type) == event.Tombstone {
		return nil, nil
	}
	state, err := f.Gate.StateAfter(ctx, who, v.Topic, v.Key, v.Revision)
	if err != nil {
		return nil, err
	}
	if state == nil {
		return nil, errs.New(errs.Internal, "state at revision %d of %s not found in the log", v.Revision, v.Key)
	}
	w, err := record.ReadState(state.Data)
	if err != nil {
		return nil, err
	}
	e := &gestav1.Event{}
	if err := proto.Unmarshal(v.Event, e); err != nil {
		return nil, err
	}
	return &Event{Event: record.Any(e), State: w.GetState(), Meta: w.GetMeta()}, nil
}

// End ends the subscriptions of an id, at all nodes. There need not be any.
func (f *Feed) End(ctx context.Context, id string) error {
	commit, err := event.New(&event.CommitSpec{Streams: []event.AppendSpec{{
		Topic: Topic, Key: id, Events: []event.Event{{Type: "Unsubscribed"}},
	}}}, f.Limits, NewID)
	if err != nil {
		return err
	}
	_, _, err = f.Gate.Append(ctx, f.Self, commit)
	return err
}
