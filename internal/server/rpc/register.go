package rpc

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/gateway"
)

// RegisterService implements grpc.ServiceRegistrar. It registers unary methods as single-message streams, which are
// identical on the wire, so that gRPC does not read a request before the server admits it.
func (d *Door) RegisterService(desc *grpc.ServiceDesc, impl any) {
	all := *desc
	all.Methods, all.Streams = nil, slices.Clone(desc.Streams)
	for _, m := range desc.Methods {
		all.Streams = append(all.Streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: d.generated(&m)})
	}
	for i := range all.Streams {
		if m := &all.Streams[i]; !m.ClientStreams && !m.ServerStreams { // gRPC skips the stream interceptor for these
			m.Handler = d.single(methodName(desc, m), m.Handler)
		}
	}
	d.server.RegisterService(&all, impl)
	for _, m := range all.Streams {
		d.calls[methodName(desc, &m)] = d.directly(impl, &m)
	}
	d.health.SetServingStatus(desc.ServiceName, healthv1.HealthCheckResponse_NOT_SERVING)
}

func methodName(service *grpc.ServiceDesc, m *grpc.StreamDesc) string {
	return "/" + service.ServiceName + "/" + m.StreamName
}

// withInterceptor wraps a handler in interceptStream.
func (d *Door) single(method string, handle grpc.StreamHandler) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error {
		return d.streamed(impl, stream, &grpc.StreamServerInfo{FullMethod: method}, handle)
	}
}

// directHandler returns the handler for in-process calls. It skips the stream limits, because the embedding process
// controls its own load.
func (d *Door) directly(impl any, m *grpc.StreamDesc) grpc.StreamHandler {
	return func(_ any, stream grpc.ServerStream) error { return d.status(m.Handler(impl, stream)) }
}

// interceptStream applies the readiness check, authentication and receive limits. It wraps every call except in-process
// streams.
func (d *Door) streamed(
	impl any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	aside := isAside(info.FullMethod)
	if !aside && d.Gate() == nil {
		_, checks := d.o.Starting.Ready()
		return d.status(gateway.ErrStarting(checks))
	}
	if !aside {
		var err error
		if stream, err = d.identified(stream); err != nil {
			return d.status(err)
		}
	}
	if info.IsClientStream {
		leave, err := d.feed(stream.Context())
		if err != nil {
			return d.status(err)
		}
		defer leave()
	} else {
		stream = &oneRequest{stream, d.crowd, d.codec}
	}
	if aside {
		return d.aside(impl, stream, handle)
	}
	if d.o.Admit != nil {
		if err := d.o.Admit(stream.Context()); err != nil {
			return d.status(err)
		}
	}
	return d.status(handle(impl, stream))
}

// status converts an error to the protocol's format. gRPC status errors are returned unchanged.
func (d *Door) status(err error) error {
	if _, done := err.(interface{ GRPCStatus() *status.Status }); done || err == nil {
		return err
	}
	return d.o.Status(err)
}

// unaryAsStream adapts a generated unary handler to a stream handler.
func (d *Door) generated(m *grpc.MethodDesc) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error {
		response, err := m.Handler(impl, stream.Context(), stream.RecvMsg, d.unary)
		if err != nil {
			return err
		}
		return stream.SendMsg(response)
	}
}

// interceptUnary shortens the deadline of a generated unary call and traces it.
func (d *Door) unary(
	ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (response any, err error) {
	if isAside(info.FullMethod) {
		return handle(ctx, request)
	}
	if until, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, gateway.Ahead(time.Now(), until))
		defer cancel()
	}
	ctx, span := d.Trace(ctx, info.FullMethod)
	response, err = d.bounded(ctx, request, info.FullMethod, handle)
	span.End(err)
	return response, err
}

// checkAndHandle validates a request, reserves its size in the connection's budget, and calls the handler.
func (d *Door) bounded(ctx context.Context, request any, method string, handle grpc.UnaryHandler) (any, error) {
	if d.o.Check != nil {
		if err := d.o.Check(request); err != nil {
			return nil, err
		}
	}
	if m, ok := request.(proto.Message); ok && (d.o.Counted == nil || d.o.Counted(method)) {
		size, budget := proto.Size(m)+CallOverhead, d.Conn(ctx).Requests
		if err := budget.Take(size); err != nil {
			return nil, err
		}
		defer budget.Give(size)
	}
	return handle(ctx, request)
}

// CallOverhead is the estimated memory cost of a call, in addition to its request bytes.
const CallOverhead = 512
