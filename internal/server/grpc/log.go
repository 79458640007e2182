package grpc

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// logService describes gesta.v1.Log with hand-written handlers. Append is registered as a single-message stream, which
// is identical on the wire, so that this package decodes the request and reports its errors instead of gRPC.
var logService = grpc.ServiceDesc{
	ServiceName: gestav1.Log_ServiceDesc.ServiceName,
	HandlerType: (*any)(nil),
	Methods:     []grpc.MethodDesc{{MethodName: "Head", Handler: headMethod}},
	Streams: []grpc.StreamDesc{
		{StreamName: "Append", Handler: serverHandler((*Server).append)},
		{StreamName: "AppendStream", Handler: serverHandler((*Server).appendStream), ClientStreams: true, ServerStreams: true},
		{StreamName: "Read", Handler: serverHandler((*Server).read), ServerStreams: true},
	},
	Metadata: gestav1.Log_ServiceDesc.Metadata,
}

func serverHandler(handle func(*Server, grpc.ServerStream) error) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error { return handle(impl.(*Server), stream) }
}

func headMethod(impl any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
	srv, q := impl.(*Server), new(gestav1.HeadRequest)
	if err := decode(q); err != nil {
		return nil, err
	}
	info := &grpc.UnaryServerInfo{Server: impl, FullMethod: gestav1.Log_Head_FullMethodName}
	return intercept(ctx, q, info, func(ctx context.Context, _ any) (any, error) { return srv.head(ctx, q) })
}

func (srv *Server) head(ctx context.Context, q *gestav1.HeadRequest) (*gestav1.HeadResponse, error) {
	topic, key := q.GetStream().GetTopic(), q.GetStream().GetKey()
	if err := srv.checkStream("stream.", topic, key); err != nil {
		return nil, err
	}
	caller, _ := srv.callerOf(ctx)
	h, at, err := srv.gw.Head(ctx, caller, []byte(topic), []byte(key))
	if err != nil {
		return nil, err
	}
	return &gestav1.HeadResponse{Revision: h.Revision, Offset: h.Offset, RecordedTime: recordedTime(h.Time), Position: at.String()}, nil
}

// append serves the unary Append method.
func (srv *Server) append(stream grpc.ServerStream) error {
	ctx, span := srv.Trace(stream.Context(), gestav1.Log_Append_FullMethodName)
	err := srv.appendOne(ctx, stream)
	span.End(err)
	return err
}

func (srv *Server) appendOne(ctx context.Context, stream grpc.ServerStream) error {
	var in rpc.Received
	if err := srv.receive(stream, &in); errors.Is(err, io.EOF) {
		return errs.New(errs.Invalid, "the client closed the Append call without sending a request message")
	} else if err != nil {
		return err
	}
	caller, budget := srv.callerOf(ctx)
	size := len(in.Bytes())
	if err := budget.Acquire(size + callOverhead); err != nil {
		in.Free()
		return err
	}
	defer budget.Release(size + callOverhead)
	commit, err := event.DecodeTraced(in.Bytes(), srv.gw.Limits(), newID, rpc.Traceparent(ctx))
	in.Free()
	if err != nil {
		return err
	}
	outcome, created, err := srv.gw.Append(ctx, caller, commit)
	if err != nil {
		return err
	}
	frame := response(&outcome, created).Append(make([]byte, 0, 128))
	return stream.SendMsg(rpc.Encode(&frame, pool))
}

// receive reads one raw message and rejects it if it is too large.
func (srv *Server) receive(stream grpc.ServerStream, in *rpc.Received) error {
	if err := stream.RecvMsg(in); err != nil {
		return err
	}
	if size := len(in.Bytes()); size > srv.MaxFrameSize() {
		in.Free()
		return errs.New(errs.TooLarge, "message of %d bytes exceeds the limit of %d (in_flight_bytes is %d); split the request", size, srv.MaxFrameSize(), srv.gw.Limits().InFlightBytes).With("limit", "in_flight_bytes")
	}
	return nil
}

// recordedTime converts nanos to a timestamp. It returns nil for a stream without events.
func recordedTime(nanos int64) *timestamppb.Timestamp {
	if nanos == 0 {
		return nil
	}
	return timestamppb.New(time.Unix(0, nanos))
}
