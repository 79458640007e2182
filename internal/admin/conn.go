package admin

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Conn is an in-process connection for the generated clients, as in gestav1.NewNodeClient(conn). Its calls return
// errors from package errs.
type Conn func(ctx context.Context, c *Call, request proto.Message) (proto.Message, error)

// Invoke implements grpc.ClientConnInterface.
func (do Conn) Invoke(ctx context.Context, rpc string, request, response any, _ ...grpc.CallOption) error {
	c := CallOf(rpc)
	if c == nil {
		return errs.New(errs.Unsupported, "%s is not an admin API method", rpc)
	}
	resp, err := do(ctx, c, request.(proto.Message))
	if err == nil {
		proto.Merge(response.(proto.Message), resp)
	}
	return err
}

// NewStream always fails, because Conn supports only unary calls.
func (do Conn) NewStream(_ context.Context, _ *grpc.StreamDesc, rpc string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errs.New(errs.Unsupported, "%s is not an admin API method", rpc)
}
