package admin

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Servers holds the implementations of the admin API, registered through the generated gestav1.Register…Server
// functions. The zero value is empty. Register all servers before the first call arrives.
type Servers struct {
	methods map[string]func(context.Context, proto.Message) (any, error) // by full method name
}

// RegisterService implements grpc.ServiceRegistrar.
func (s *Servers) RegisterService(desc *grpc.ServiceDesc, server any) {
	if s.methods == nil {
		s.methods = map[string]func(context.Context, proto.Message) (any, error){}
	}
	for _, m := range desc.Methods {
		s.methods["/"+desc.ServiceName+"/"+m.MethodName] = func(ctx context.Context, request proto.Message) (any, error) {
			// The generated handler creates its own request. Use an interceptor to substitute the one already decoded.
			substitute := func(ctx context.Context, _ any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
				return handle(ctx, request)
			}
			return m.Handler(server, ctx, func(any) error { return nil }, substitute)
		}
	}
}

// Has reports whether a server is registered for a call.
func (s *Servers) Has(c *Call) bool { return s.methods[c.RPC] != nil }

// Serve invokes the server of a call. The caller must already have authorized it.
func (s *Servers) Serve(ctx context.Context, c *Call, request proto.Message) (proto.Message, error) {
	serve := s.methods[c.RPC]
	if serve == nil {
		return nil, errs.New(errs.Unsupported, "method %s is not available on this server", c.RPC[1:])
	}
	resp, err := serve(ctx, request)
	if err != nil {
		return nil, err
	}
	return resp.(proto.Message), nil
}
