package grpc

import (
	"bytes"
	"cmp"
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// rawHandler serves a unary call. It may retain the encoded request.
type rawHandler func(ctx context.Context, request []byte) (rpc.Encoded, error)

// rawMethod returns the handler of a unary method that works on encoded messages.
//
// Q is the request's generated type. It is used only for a rejected request, so that a malformed message or an unknown
// field has the same error as in the generated methods.
func rawMethod[Q any](srv *Server, method string, serve rawHandler) grpc.MethodHandler {
	info := &grpc.UnaryServerInfo{Server: srv, FullMethod: method}
	handle := func(ctx context.Context, message any) (any, error) {
		request := message.([]byte)
		response, err := serve(ctx, request)
		if err == nil {
			return response, nil
		}
		if code := errs.CodeOf(err); code == errs.Invalid || code == errs.Unsupported {
			err = cmp.Or(srv.CheckEncoding(request, new(Q)), err)
		}
		return nil, err
	}
	return func(_ any, ctx context.Context, receive func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		var in rpc.Received
		if err := receive(&in); err != nil {
			return nil, err
		}
		request := bytes.Clone(in.Bytes())
		in.Free()
		return intercept(ctx, request, info, handle)
	}
}

// decodeUnary passes a request of the generated type Q to decode, which it shares with a stream. A stream rejects some
// valid encodings, such as a map entry with an unknown field. A unary call accepts them, in their canonical form.
func decodeUnary[Q any](srv *Server, request []byte, decode func([]byte) error) error {
	if decode(request) == nil {
		return nil
	}
	message := any(new(Q)).(proto.Message)
	if err := srv.CheckEncoding(request, message); err != nil {
		return err
	}
	canonical, err := proto.Marshal(message)
	if err != nil {
		return err
	}
	return decode(canonical)
}

// responseOverhead is the estimated encoded size of a response without its data.
const responseOverhead = 256

// encodeResponse encodes a response that has size bytes of data. As in gRPC's own codec, only large buffers are pooled.
func encodeResponse(size int, encode func(dst []byte) []byte) rpc.Encoded {
	size += responseOverhead
	if mem.IsBelowBufferPoolingThreshold(size) {
		frame := encode(make([]byte, 0, size))
		return rpc.Encode(&frame, pool)
	}
	frame := pool.Get(size)
	*frame = encode((*frame)[:0])
	return rpc.Encode(frame, pool)
}

// dataBytes returns the size of the data of p, which may be nil.
func dataBytes(p *event.Payload) int {
	if p == nil {
		return 0
	}
	return len(p.Data)
}
