package grpc

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// adminServices returns the descriptors of the admin API services. The gateway dispatches their calls.
func (srv *Server) adminServices() (services []*grpc.ServiceDesc) {
	for _, c := range admin.Calls() {
		name := string(c.Method.Parent().FullName())
		i := slices.IndexFunc(services, func(s *grpc.ServiceDesc) bool { return s.ServiceName == name })
		if i < 0 {
			i = len(services)
			services = append(services, &grpc.ServiceDesc{ServiceName: name, HandlerType: (*any)(nil), Streams: srv.streamsOf(name), Metadata: c.Method.ParentFile().Path()})
		}
		method := string(c.Method.Name())
		// a method can have two HTTP routes
		if !slices.ContainsFunc(services[i].Methods, func(m grpc.MethodDesc) bool { return m.MethodName == method }) {
			services[i].Methods = append(services[i].Methods, grpc.MethodDesc{MethodName: method, Handler: srv.adminCall(c)})
		}
	}
	return services
}

// streamsOf returns the streaming methods of an admin service.
func (srv *Server) streamsOf(service string) []grpc.StreamDesc {
	switch service {
	case gestav1.Subscriptions_ServiceDesc.ServiceName:
		return []grpc.StreamDesc{{StreamName: "Consume", ClientStreams: true, ServerStreams: true, Handler: srv.consume}}
	case gestav1.Builds_ServiceDesc.ServiceName:
		return []grpc.StreamDesc{{StreamName: "StartBuild", ServerStreams: true, Handler: srv.startBuild}}
	case gestav1.Queries_ServiceDesc.ServiceName:
		return []grpc.StreamDesc{{StreamName: "Query", ServerStreams: true, Handler: srv.query}}
	}
	return nil
}

func (srv *Server) adminCall(c *admin.Call) grpc.MethodHandler {
	info := &grpc.UnaryServerInfo{FullMethod: c.RPC}
	serve := func(ctx context.Context, request any) (any, error) {
		caller, _ := srv.callerOf(ctx)
		caller.ReadHeaders(rpc.Headers(ctx))
		return srv.gw.Call(ctx, caller, c, request.(proto.Message))
	}
	return func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		request := c.NewRequest()
		if err := decode(request); err != nil {
			return nil, err
		}
		return intercept(ctx, request, info, serve)
	}
}
