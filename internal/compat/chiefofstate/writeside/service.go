package writeside

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// service implements ChiefOfStateService.
type service struct {
	cospb.UnimplementedChiefOfStateServiceServer
	server *Server
}

// ProcessCommand executes a command and returns the resulting state.
func (s *service) ProcessCommand(ctx context.Context, q *cospb.ProcessCommandRequest) (*cospb.ProcessCommandResponse, error) {
	headers, _ := metadata.FromIncomingContext(ctx)
	w, err := s.server.writeSide.process(ctx, s.server.Caller(ctx), q.GetEntityId(), q.GetCommand(), grpcHeaders(headers))
	if err != nil {
		return nil, withDetailsTrailer(ctx, err)
	}
	return &cospb.ProcessCommandResponse{State: w.GetState(), Meta: w.GetMeta()}, nil
}

// GetState returns an entity's current state.
func (s *service) GetState(ctx context.Context, q *cospb.GetStateRequest) (*cospb.GetStateResponse, error) {
	w, err := s.server.writeSide.state(ctx, s.server.Caller(ctx), q.GetEntityId())
	if err != nil {
		return nil, withDetailsTrailer(ctx, err)
	}
	return &cospb.GetStateResponse{State: w.GetState(), Meta: w.GetMeta()}, nil
}

// detailsKey is the trailer that carries an encoded google.rpc.Status. Chief of State sends it with every entity error,
// whereas gRPC adds it only if the status has details.
const detailsKey = "grpc-status-details-bin"

func withDetailsTrailer(ctx context.Context, err error) error {
	s := status.Convert(err)
	if len(s.Proto().GetDetails()) > 0 {
		return err
	}
	encoded, marshalErr := proto.Marshal(s.Proto())
	if marshalErr == nil {
		// fails for in-process callers, which receive the error directly
		_ = grpc.SetTrailer(ctx, metadata.Pairs(detailsKey, string(encoded)))
	}
	return err
}
