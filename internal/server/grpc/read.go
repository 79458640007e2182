package grpc

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

func (srv *Server) read(stream grpc.ServerStream) error {
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	ctx, span := srv.Trace(stream.Context(), gestav1.Log_Read_FullMethodName)
	err := srv.readOne(ctx, stream, span)
	endRead(span, err)
	return err
}

// endRead ends the span of a read or a query. Cancellation is the normal end of a follow, so it is not an error.
func endRead(span gateway.Span, err error) {
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	span.End(err)
}

func (srv *Server) readOne(ctx context.Context, stream grpc.ServerStream, span gateway.Span) error {
	q := new(gestav1.ReadRequest)
	if err := stream.RecvMsg(q); err != nil {
		return err
	}
	if err := checkFields(q); err != nil {
		return err
	}
	return srv.serveRead(ctx, srv.Caller(ctx), q, span, stream.SendMsg)
}

// serveRead passes each response of a read to send, as an rpc.Encoded.
func (srv *Server) serveRead(ctx context.Context, caller gateway.Caller, q *gestav1.ReadRequest, span gateway.Span, send func(any) error) error {
	spec, err := srv.readSpec(q)
	if err != nil {
		return err
	}
	if len(spec.Topic) > 0 {
		span.SetString("gesta.topic", string(spec.Topic))
	}
	if spec.Follow {
		values := metadata.ValueFromIncomingContext(ctx, eventwire.Failover)
		spec.Failover = !spec.Stale && len(values) > 0 && values[0] == "true"
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(srv.Draining(), cancel)()
	}
	r, err := srv.gw.Read(ctx, caller, q.GetShard(), spec)
	if err != nil {
		return err
	}
	defer r.Close()
	frames := framer{send: send, backwards: spec.Backwards}
	if q.GetJson() {
		frames.complete = func(recorded []byte) ([]byte, error) { return srv.gw.AsJSON(recorded), nil }
	}
	if q.GetWithStates() {
		frames.complete = func(recorded []byte) ([]byte, error) {
			if q.GetJson() {
				recorded = srv.gw.AsJSON(recorded)
			}
			return srv.gw.WithState(ctx, recorded)
		}
	}
	return srv.drainError(spec, sendAll(ctx, &frames, r, spec.Follow))
}

// drainError replaces the cancellation error of a follow that was stopped by draining with ErrDraining.
func (srv *Server) drainError(spec event.ReadSpec, err error) error {
	if spec.Follow && errors.Is(err, context.Canceled) && srv.Draining().Err() != nil {
		return gateway.ErrDraining()
	}
	return err
}

func sendAll(ctx context.Context, frames *framer, r event.Reader, follow bool) error {
	for {
		b, err := r.Next(ctx)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if frames.backwards && b.Live {
			return frames.finishBackwards(b.Start)
		}
		b.Live = b.Live && follow // a read without follow gets only its end position
		if err := frames.batch(b); err != nil {
			return err
		}
	}
}

// readSpec validates a request and converts it to an event.ReadSpec.
func (srv *Server) readSpec(q *gestav1.ReadRequest) (spec event.ReadSpec, err error) {
	if err := srv.readScope(q, &spec); err != nil {
		return spec, err
	}
	spec.Backwards, spec.Follow, spec.Limit, spec.Stale = q.GetBackwards(), q.GetFollow(), q.GetLimit(), q.GetStale()
	if spec.Backwards && spec.Follow {
		return spec, invalid("follow", "follow cannot be combined with a backwards read")
	}
	spec.Commits = q.GetCommitEnds()
	if q.GetLatest() {
		spec.Latest = srv.gw.Latest()
	}
	switch q.GetOrder() {
	case gestav1.ReadOrder_READ_ORDER_UNSPECIFIED:
	case gestav1.ReadOrder_READ_ORDER_RECORDED:
		spec.Order = event.ByRecorded
	default:
		return spec, errs.New(errs.Unsupported, "unsupported read order %d; upgrade the server", q.GetOrder()).With("field", "order")
	}
	if spec.From, err = event.ParsePoint(q.GetFrom(), spec.Backwards); err != nil {
		return spec, err
	}
	if spec.Scope == event.ScopeTopic && spec.From.Kind == event.Number {
		return spec, invalid("from", "cannot start a topic read at a revision; use start, end, pos: or time:, or read a single stream")
	}
	if spec.Scope != event.ScopeStream && spec.From.Kind == event.AtID {
		return spec, invalid("from", "starting at an event ID requires a stream read; read TOPIC/KEY")
	}
	// Report the end position even if no events remain for the last frame, for example because of the filter.
	spec.ReportEnd = spec.Backwards || spec.Order == event.ByShard
	return spec, srv.readFilter(q.GetFilter(), &spec)
}

func (srv *Server) readScope(q *gestav1.ReadRequest, spec *event.ReadSpec) error {
	switch scope := q.GetScope().(type) {
	case *gestav1.ReadRequest_Stream:
		spec.Scope, spec.Topic, spec.Key = event.ScopeStream, []byte(scope.Stream.GetTopic()), []byte(scope.Stream.GetKey())
		return srv.checkStream("stream.", scope.Stream.GetTopic(), scope.Stream.GetKey())
	case *gestav1.ReadRequest_Topic:
		spec.Scope, spec.Topic = event.ScopeTopic, []byte(scope.Topic)
		return srv.checkTopic("topic", scope.Topic)
	case *gestav1.ReadRequest_Shard:
		spec.Scope = event.ScopeAll
		return nil
	}
	return invalid("scope", "a read scope is required: a stream, a topic or a shard")
}

func (srv *Server) readFilter(f *gestav1.Filter, spec *event.ReadSpec) error {
	filter := gateway.Filter{Types: f.GetTypes(), KeyPrefix: f.GetKeyPrefix(), Tags: f.GetTags(), Where: f.GetWhere()}
	for _, item := range f.GetQuery().GetItems() {
		filter.Query = append(filter.Query, wire.QueryItem{Types: item.GetTypes(), Tags: item.GetTags()})
	}
	if err := srv.gw.ApplyFilter(spec, filter); err != nil {
		e := errs.As(err)
		return e.With("field", "filter."+e.Details["field"])
	}
	return nil
}

func (srv *Server) checkStream(prefix, topic, key string) error {
	if err := srv.checkTopic(prefix+"topic", topic); err != nil {
		return err
	}
	return srv.checkKey(prefix+"key", key)
}

func (srv *Server) checkTopic(field, topic string) error {
	if err := event.CheckTopic(topic); err != nil {
		return errs.As(err).With("field", field)
	}
	return nil
}

func (srv *Server) checkKey(field, key string) error {
	if err := event.CheckKey(key, srv.gw.Limits()); err != nil {
		return errs.As(err).With("field", field)
	}
	return nil
}

func invalid(field, message string) error {
	return errs.New(errs.Invalid, "%s", message).With("field", field)
}
