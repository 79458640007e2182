// Package writehandler is the client for an application's write handler, which decides commands and folds events.
//
// Handlers are part of the deployment, so calls ignore proxy environment variables. Errors are gRPC statuses that can
// be returned to the application's clients: the handler's own status with its details, or UNAVAILABLE if it is
// unreachable. An HTTP handler cannot choose a code, so all of its failures are INTERNAL.
package writehandler

import (
	"context"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// Handler calls a write handler and propagates the deadline of ctx. Headers are forwarded unchanged. A trace header
// that also appears in headers is sent only once.
type Handler interface {
	// HandleCommand returns the events that a command produces.
	HandleCommand(ctx context.Context, q *cospb.HandleCommandRequest, headers, trace []*cospb.Header) (*cospb.HandleCommandResponse, error)
	// HandleEvent returns the state that results from applying an event.
	HandleEvent(ctx context.Context, q *cospb.HandleEventRequest, trace []*cospb.Header) (*cospb.HandleEventResponse, error)
	// Close releases the connections.
	Close() error
}

// New returns a client for the deployment's write handler. It connects on the first call.
func New(s *chiefofstate.Settings) (Handler, error) {
	if s.WriteSide.HTTP {
		return newHTTP(&s.WriteSide), nil
	}
	conn, err := s.WriteSide.Dial(s.Keepalive)
	if err != nil {
		return nil, err
	}
	return &grpcHandler{conn: conn, client: cospb.NewWriteSideHandlerServiceClient(conn)}, nil
}
