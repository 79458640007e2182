package writehandler

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// grpcClient implements Client over gRPC.
type grpcClient struct {
	conn   *grpc.ClientConn
	client cospb.WriteSideHandlerServiceClient
}

func (h *grpcClient) Close() error { return h.conn.Close() }

func (h *grpcClient) HandleCommand(
	ctx context.Context, q *cospb.HandleCommandRequest, headers, trace []*cospb.Header,
) (*cospb.HandleCommandResponse, error) {
	var trailer metadata.MD
	r, err := h.client.HandleCommand(outgoing(ctx, headers, trace), q, grpc.Trailer(&trailer))
	return r, clientError(err, trailer)
}

func (h *grpcClient) HandleEvent(
	ctx context.Context, q *cospb.HandleEventRequest, trace []*cospb.Header,
) (*cospb.HandleEventResponse, error) {
	var trailer metadata.MD
	r, err := h.client.HandleEvent(outgoing(ctx, nil, trace), q, grpc.Trailer(&trailer))
	return r, clientError(err, trailer)
}
