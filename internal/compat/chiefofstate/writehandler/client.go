package writehandler

import (
	"context"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// Client calls a write handler and propagates the deadline of ctx. Headers are forwarded unchanged. A trace header
// that also appears in headers is sent only once.
type Client interface {
	// HandleCommand returns the events that a command produces.
	HandleCommand(ctx context.Context, q *cospb.HandleCommandRequest, headers, trace []*cospb.Header) (*cospb.HandleCommandResponse, error)
	// HandleEvent returns the state that results from applying an event.
	HandleEvent(ctx context.Context, q *cospb.HandleEventRequest, trace []*cospb.Header) (*cospb.HandleEventResponse, error)
	// Close releases the connections.
	Close() error
}

// NewClient returns a client for the deployment's write handler. It connects on the first call.
func NewClient(s *chiefofstate.Settings) (Client, error) {
	if s.WriteSide.HTTP {
		return newHTTPClient(&s.WriteSide), nil
	}
	conn, err := s.WriteSide.Dial(s.Keepalive)
	if err != nil {
		return nil, err
	}
	return &grpcClient{conn: conn, client: cospb.NewWriteSideHandlerServiceClient(conn)}, nil
}
