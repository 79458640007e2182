package readside

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// handler is a client for a read handler.
type handler interface {
	// handle makes one call. It returns a *subscription.Failure that distinguishes transport errors from handler
	// errors.
	handle(ctx context.Context, q *cospb.HandleReadSideRequest, headers []header) (successful bool, err error)
	// reachable reports whether the handler accepts connections.
	reachable(ctx context.Context) bool
	close()
}

// header is a request header sent to the handler.
type header struct{ name, value string }

// sink delivers events to a read handler.
type sink struct {
	// Deliveries hold inUse for reading, and renew holds it to replace the handler.
	inUse sync.RWMutex
	handler
	opened  time.Time
	connect func() (handler, error)

	id      string
	tags    int
	timeout time.Duration
	gateway *atomic.Pointer[gateway.Gateway] // records the spans of calls once it is set
}

// Open returns the subscription.Factory for `to: {chief_of_state: …}`. Its sinks connect on the first delivery.
func Open(k chiefofstate.Keepalive) subscription.Factory { return new(ReadSides).Sinks(k) }

// Sinks is like Open, but the sinks' calls are traced once a server has opened.
func (r *ReadSides) Sinks(k chiefofstate.Keepalive) subscription.Factory {
	if !k.Enabled {
		k = defaultKeepalive
	}
	all := &connPool{keepalive: k}
	return func(s *resource.Subscription) (subscription.OpenedSink, error) {
		to := s.To.ChiefOfState
		at := chiefofstate.Handler{Host: to.Host, Port: to.Port, TLS: to.TLS, HTTP: to.Protocol == "http", Dialer: r.dialer}
		o := &sink{id: to.ReadSide, tags: max(s.Lanes, 1), timeout: time.Duration(to.Timeout), gateway: &r.gateway}
		o.connect = func() (handler, error) {
			if at.HTTP {
				return newHTTPHandler(at), nil
			}
			return newGRPCHandler(at, all)
		}
		var err error
		o.handler, err = o.connect()
		o.opened = time.Now()
		return subscription.OpenedSink{Sink: o}, err
	}
}

// Close releases the sink's connections.
func (o *sink) Close() { o.close() }

// renew replaces a handler whose connections have expired. A tag delivers in order, so the handler is rarely in use.
func (o *sink) renew() error {
	if !o.inUse.TryLock() {
		return nil
	}
	defer o.inUse.Unlock()
	if time.Since(o.opened) <= subscription.MaxConnAge {
		return nil
	}
	next, err := o.connect()
	if err != nil {
		return transientFailure("connection", err)
	}
	o.close()
	o.handler = next
	o.opened = time.Now()
	return nil
}

// Deliver sends the events one at a time.
func (o *sink) Deliver(ctx context.Context, events []subscription.Event) error {
	if err := o.renew(); err != nil {
		return err
	}
	o.inUse.RLock()
	defer o.inUse.RUnlock()
	for i := range events {
		if string(events[i].View.Type) == event.Tombstone {
			continue // Chief of State handlers have no concept of entity deletion
		}
		if err := o.deliverOne(ctx, &events[i]); err != nil {
			return err
		}
	}
	return nil
}

func (o *sink) deliverOne(ctx context.Context, e *subscription.Event) (err error) {
	q, trace, err := o.request(e)
	if err != nil {
		return &subscription.Failure{Fault: subscription.FaultEvent, Code: "unreadable", Message: err.Error()}
	}
	if len(trace) > 0 && trace[0].name == eventwire.Traceparent {
		var span gateway.Span
		trace[0].value, span = o.gateway.Load().StartClientSpan(ctx, cospb.ReadSideHandlerService_HandleReadSide_FullMethodName[1:], trace[0].value)
		span.SetString("gesta.read_side", o.id)
		defer func() { chiefofstate.EndSpan(span, err) }()
	}
	key := e.View.Key
	headers := append([]header{
		{"x-cos-entity-id", chiefofstate.SanitizeHeaderValue(string(key))}, {"x-cos-event-tag", strconv.Itoa(subscription.LaneOf(key, o.tags))},
	}, trace...)
	callCtx, cancel := ctx, context.CancelFunc(func() {})
	if o.timeout > 0 {
		callCtx, cancel = context.WithTimeout(ctx, o.timeout)
	}
	defer cancel()
	successful, err := o.handle(callCtx, q, headers)
	switch {
	case err == nil && successful:
		return nil
	case err == nil:
		return eventFailure("successful = false", "handler returned successful = false")
	case callCtx.Err() != nil && ctx.Err() == nil:
		return o.timeoutFailure(ctx)
	}
	return err
}

// timeoutFailure classifies a timeout. It is attributed to the event if the handler is still reachable.
func (o *sink) timeoutFailure(ctx context.Context) error {
	message := fmt.Sprintf("no response within %s", o.timeout)
	if o.reachable(ctx) {
		return eventFailure("timeout", message)
	}
	return transientFailure("timeout", errors.New(message+", and new connections fail"))
}

// eventFailure returns a failure caused by the event, to which the failure policy applies.
func eventFailure(code, message string) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultEvent, Code: code, Message: message}
}

// transientFailure returns a failure to reach the handler, which is retried indefinitely.
func transientFailure(code string, err error) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultTransient, Code: code, Reason: "code " + code + ": " + wiretext.HandlerUnreachable, Message: err.Error()}
}

// request builds the handler request for an event. Its metadata comes from the stored state.
func (o *sink) request(e *subscription.Event) (q *cospb.HandleReadSideRequest, trace []header, err error) {
	var stored eventwire.Event
	if err := eventwire.AliasEvent(e.View.Event, &stored); err != nil {
		return nil, nil, err
	}
	if e.State == nil {
		return nil, nil, errors.New("event has no resulting state")
	}
	state, err := codec.DecodeState(e.State.Data)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot decode the event's Chief of State state: %w", err)
	}
	for _, name := range []string{"traceparent", "tracestate", "baggage"} {
		if value := stored.Metadata[name]; value != "" {
			trace = append(trace, header{name, chiefofstate.SanitizeHeaderValue(value)})
		}
	}
	msg := codec.DecodeEvent(&gestav1.Event{Type: stored.Type, Metadata: stored.Metadata, Data: stored.Data})
	return &cospb.HandleReadSideRequest{Event: msg, State: state.GetState(), Meta: state.GetMeta(), ReadSideId: o.id}, trace, nil
}
