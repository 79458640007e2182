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
func (srv *Server) RegisterService(desc *grpc.ServiceDesc, impl any) {
	all := *desc
	all.Methods, all.Streams = nil, slices.Clone(desc.Streams)
	for _, m := range desc.Methods {
		all.Streams = append(all.Streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: srv.unaryAsStream(&m)})
	}
	for i := range all.Streams {
		if m := &all.Streams[i]; !m.ClientStreams && !m.ServerStreams { // gRPC skips the stream interceptor for these
			m.Handler = srv.withInterceptor(methodName(desc, m), m.Handler)
		}
	}
	srv.grpcServer.RegisterService(&all, impl)
	for _, m := range all.Streams {
		srv.calls[methodName(desc, &m)] = srv.directHandler(impl, &m)
	}
	srv.health.SetServingStatus(desc.ServiceName, healthv1.HealthCheckResponse_NOT_SERVING)
}

func methodName(service *grpc.ServiceDesc, m *grpc.StreamDesc) string {
	return "/" + service.ServiceName + "/" + m.StreamName
}

// withInterceptor wraps a handler in interceptStream.
func (srv *Server) withInterceptor(method string, handle grpc.StreamHandler) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error {
		return srv.interceptStream(impl, stream, &grpc.StreamServerInfo{FullMethod: method}, handle)
	}
}

// directHandler returns the handler for in-process calls. It skips the stream limits, because the embedding process
// controls its own load.
func (srv *Server) directHandler(impl any, m *grpc.StreamDesc) grpc.StreamHandler {
	return func(_ any, stream grpc.ServerStream) error { return srv.status(m.Handler(impl, stream)) }
}

// interceptStream applies the readiness check, authentication and receive limits. It wraps every call except in-process
// streams.
func (srv *Server) interceptStream(
	impl any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	builtin := isBuiltin(info.FullMethod)
	if !builtin && !srv.isOpen(info.FullMethod) {
		_, checks := srv.opts.Starting.Ready()
		return srv.status(gateway.ErrStarting(checks))
	}
	if !builtin {
		var err error
		if stream, err = srv.authenticate(stream); err != nil {
			return srv.status(err)
		}
	}
	if info.IsClientStream || info.IsServerStream {
		release, err := srv.admitStream(stream.Context(), info)
		if err != nil {
			return srv.status(err)
		}
		defer release()
	}
	if !info.IsClientStream {
		stream = &singleRequestStream{stream, srv.limiter, srv.codec}
	}
	if builtin {
		return srv.serveBuiltin(impl, stream, handle)
	}
	if srv.opts.Admit != nil {
		if err := srv.opts.Admit(stream.Context()); err != nil {
			return srv.status(err)
		}
	}
	return srv.status(handle(impl, stream))
}

// status converts an error to the protocol's format. gRPC status errors are returned unchanged.
func (srv *Server) status(err error) error {
	if _, done := err.(interface{ GRPCStatus() *status.Status }); done || err == nil {
		return err
	}
	return srv.opts.Status(err)
}

// unaryAsStream adapts a generated unary handler to a stream handler.
func (srv *Server) unaryAsStream(m *grpc.MethodDesc) grpc.StreamHandler {
	return func(impl any, stream grpc.ServerStream) error {
		response, err := m.Handler(impl, stream.Context(), stream.RecvMsg, srv.interceptUnary)
		if err != nil {
			return err
		}
		return stream.SendMsg(response)
	}
}

// interceptUnary shortens the deadline of a generated unary call and traces it.
func (srv *Server) interceptUnary(
	ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (response any, err error) {
	if isBuiltin(info.FullMethod) {
		return handle(ctx, request)
	}
	if until, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, gateway.InnerDeadline(time.Now(), until))
		defer cancel()
	}
	ctx, span := srv.Trace(ctx, info.FullMethod)
	response, err = srv.checkAndHandle(ctx, request, info.FullMethod, handle)
	span.End(err)
	return response, err
}

// checkAndHandle validates a request, reserves its size in the connection's budget, and calls the handler.
func (srv *Server) checkAndHandle(ctx context.Context, request any, method string, handle grpc.UnaryHandler) (any, error) {
	if srv.opts.Check != nil {
		if err := srv.opts.Check(request); err != nil {
			return nil, err
		}
	}
	if srv.opts.CountsAgainstBudget == nil || srv.opts.CountsAgainstBudget(method) {
		size := requestSize(request) + CallOverhead
		budget := srv.Conn(ctx).Requests
		if err := budget.Acquire(size); err != nil {
			return nil, err
		}
		defer budget.Release(size)
	}
	return handle(ctx, request)
}

// requestSize returns the encoded size of a request, which is a generated message or its bytes.
func requestSize(request any) int {
	if b, ok := request.([]byte); ok {
		return len(b)
	}
	m, _ := request.(proto.Message)
	return proto.Size(m)
}

// CallOverhead is the estimated memory cost of a call, in addition to its request bytes.
const CallOverhead = 512
