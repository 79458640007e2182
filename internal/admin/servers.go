package admin

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/errs"
)

// Servers are who serves the calls: what the generated functions gestav1.Register…Server register here. The zero value has none. All are
// registered before the first call comes.
type Servers struct {
	methods map[string]func(context.Context, proto.Message) (any, error) // by the names of the rpcs
}

// RegisterService is that of grpc.ServiceRegistrar.
func (s *Servers) RegisterService(desc *grpc.ServiceDesc, server any) {
	if s.methods == nil {
		s.methods = map[string]func(context.Context, proto.Message) (any, error){}
	}
	for _, m := range desc.Methods {
		s.methods["/"+desc.ServiceName+"/"+m.MethodName] = func(ctx context.Context, request proto.Message) (any, error) {
			// The generated handler decodes a request of its own. It gives way to the one that is here already.
			instead := func(ctx context.Context, _ any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
				return handle(ctx, request)
			}
			return m.Handler(server, ctx, func(any) error { return nil }, instead)
		}
	}
}

// Has reports whether a call is served.
func (s *Servers) Has(c *Call) bool { return s.methods[c.RPC] != nil }

// Serve answers a call. Whether it is allowed was decided before.
func (s *Servers) Serve(ctx context.Context, c *Call, request proto.Message) (proto.Message, error) {
	serve := s.methods[c.RPC]
	if serve == nil {
		return nil, errs.New(errs.Unsupported, "method %s is not available on this server", c.RPC[1:])
	}
	answer, err := serve(ctx, request)
	if err != nil {
		return nil, err
	}
	return answer.(proto.Message), nil
}
