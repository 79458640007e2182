package main

import (
	"context"

	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// echoHandler is a write handler that returns each command as its event, and each event as the state.
type echoHandler struct {
	cospb.UnimplementedWriteSideHandlerServiceServer
}

// HandleCommand returns the command as the event.
func (echoHandler) HandleCommand(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	return &cospb.HandleCommandResponse{Event: q.GetCommand()}, nil
}

// HandleEvent returns the event as the state.
func (echoHandler) HandleEvent(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	return &cospb.HandleEventResponse{ResultingState: q.GetEvent()}, nil
}

// discardHandler is a read side that discards its events.
type discardHandler struct {
	cospb.UnimplementedReadSideHandlerServiceServer
}

// HandleReadSide always succeeds.
func (discardHandler) HandleReadSide(context.Context, *cospb.HandleReadSideRequest) (*cospb.HandleReadSideResponse, error) {
	return &cospb.HandleReadSideResponse{Successful: true}, nil
}

// proxy is a stateless substitute for Chief of State, used as a baseline.
type proxy struct {
	cospb.UnimplementedChiefOfStateServiceServer
	handler cospb.WriteSideHandlerServiceClient
}

// ProcessCommand calls HandleCommand and HandleEvent as if the entity were new.
func (p proxy) ProcessCommand(ctx context.Context, q *cospb.ProcessCommandRequest) (*cospb.ProcessCommandResponse, error) {
	meta := &cospb.MetaData{EntityId: q.GetEntityId()}
	decided, err := p.handler.HandleCommand(ctx, &cospb.HandleCommandRequest{Command: q.GetCommand(), PriorState: &anypb.Any{}, PriorEventMeta: meta})
	if err != nil {
		return nil, err
	}
	folded, err := p.handler.HandleEvent(ctx, &cospb.HandleEventRequest{Event: decided.GetEvent(), PriorState: &anypb.Any{}, EventMeta: meta})
	if err != nil {
		return nil, err
	}
	return &cospb.ProcessCommandResponse{State: folded.GetResultingState(), Meta: meta}, nil
}
