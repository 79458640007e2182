package writeside

import (
	"context"
	"errors"
	"uuid"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// controlTopic contains one control stream for each subscription that was canceled by ID.
const controlTopic = chiefofstate.Topic + ".subscriptions"

// errCanceled ends a subscription that was canceled by ID.
var errCanceled = errors.New("subscription was canceled")

// liveEvent is an event and its resulting state, as delivered to subscribers.
type liveEvent struct {
	Event, State *anypb.Any
	Meta         *cospb.MetaData
}

// liveFeed serves live subscriptions through a node's gateway.
type liveFeed struct {
	gateway *gateway.Gateway
	limits  *limits.Limits
	self    gateway.Caller // internal identity that reads and writes the control streams
}

// newUUID returns a random UUID for use as a subscription ID.
func newUUID() string { return uuid.NewV4().String() }

// subscribe calls send for each new event of an entity, or of all entities if entity is empty. It calls onReady once no
// later event can be missed. It returns nil if the subscription is canceled by ID.
func (f *liveFeed) subscribe(ctx context.Context, caller gateway.Caller, entity, id string, onReady func() error, send func(*liveEvent) error) error {
	if err := event.CheckKey(id, f.limits); err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(ctx)
	watch := f.watchCancel(ctx, id, end)
	defer func() { end(nil); <-watch.done }()
	select { // cancellation must work before the client is notified
	case <-watch.ready:
	case <-ctx.Done():
		return ignoreCanceled(context.Cause(ctx))
	}
	events := follower{gateway: f.gateway, caller: caller, spec: event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(chiefofstate.Topic)}, onReady: onReady}
	if entity != "" {
		events.spec.Scope, events.spec.Key = event.ScopeStream, []byte(entity)
	}
	events.onEvent = func(v *eventwire.View) error {
		e, err := f.withState(ctx, caller, v)
		if e == nil || err != nil {
			return err
		}
		return send(e)
	}
	return ignoreCanceled(events.run(ctx))
}

// cancelWatch tracks the goroutine that follows a subscription's control stream.
type cancelWatch struct {
	ready chan struct{} // closed once a cancellation cannot be missed
	done  chan struct{} // closed when the goroutine exits
}

// watchCancel starts a goroutine that calls end when the subscription is canceled by ID.
func (f *liveFeed) watchCancel(ctx context.Context, id string, end context.CancelCauseFunc) cancelWatch {
	w := cancelWatch{make(chan struct{}), make(chan struct{})}
	ends := follower{
		gateway: f.gateway, caller: f.self, spec: event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(controlTopic), Key: []byte(id)},
		onReady: func() error { close(w.ready); return nil },
		onEvent: func(*eventwire.View) error { return errCanceled },
	}
	go func() {
		defer close(w.done)
		end(ends.run(ctx))
	}()
	return w
}

func ignoreCanceled(err error) error {
	if errors.Is(err, errCanceled) {
		return nil
	}
	return err
}

// withState returns an event with its resulting state, or nil for a tombstone.
func (f *liveFeed) withState(ctx context.Context, caller gateway.Caller, v *eventwire.View) (*liveEvent, error) {
	if string(v.Type) == event.Tombstone {
		return nil, nil
	}
	state, err := f.gateway.StateAfter(ctx, caller, v.Topic, v.Key, v.Revision)
	if err != nil {
		return nil, err
	}
	if state == nil {
		return nil, errs.New(errs.Internal, "state at revision %d of %s not found in the log", v.Revision, v.Key)
	}
	w, err := codec.DecodeState(state.Data)
	if err != nil {
		return nil, err
	}
	e := &gestav1.Event{}
	if err := proto.Unmarshal(v.Event, e); err != nil {
		return nil, err
	}
	return &liveEvent{Event: codec.DecodeEvent(e), State: w.GetState(), Meta: w.GetMeta()}, nil
}

// cancel cancels the subscriptions with the given ID on all nodes. It succeeds even if there are none.
func (f *liveFeed) cancel(ctx context.Context, id string) error {
	commit, err := event.New(&event.CommitSpec{Streams: []event.AppendSpec{{
		Topic: controlTopic, Key: id, Events: []event.Event{{Type: "Unsubscribed"}},
	}}}, f.limits, newUUID)
	if err != nil {
		return err
	}
	_, _, err = f.gateway.Append(ctx, f.self, commit)
	return err
}
