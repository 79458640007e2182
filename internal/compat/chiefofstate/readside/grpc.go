package readside

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// defaultKeepalive detects handlers that disappear silently, since calls may have no timeout. gRPC servers allow one
// ping every five minutes.
var defaultKeepalive = chiefofstate.Keepalive{Enabled: true, Time: 6 * time.Minute, Timeout: 20 * time.Second}

// probeTimeout is how long a handler may take to accept a connection before it is considered unreachable.
const probeTimeout = 3 * time.Second

// grpcHandler implements handler over gRPC.
type grpcHandler struct {
	conn   *connection
	from   *connPool
	client cospb.ReadSideHandlerServiceClient
}

func newGRPCHandler(at chiefofstate.Handler, from *connPool) (*grpcHandler, error) {
	conn, err := from.acquire(at)
	if err != nil {
		return nil, err
	}
	return &grpcHandler{conn, from, cospb.NewReadSideHandlerServiceClient(conn)}, nil
}

func (h *grpcHandler) close() { h.from.release(h.conn) }

func (h *grpcHandler) handle(ctx context.Context, q *cospb.HandleReadSideRequest, headers []header) (bool, error) {
	sent := make(metadata.MD, len(headers))
	for _, one := range headers {
		sent[one.name] = []string{one.value}
	}
	r, err := h.client.HandleReadSide(metadata.NewOutgoingContext(ctx, sent), q)
	switch s := status.Convert(err); s.Code() {
	case codes.OK:
		return r.GetSuccessful(), nil
	// a stopping server cancels its calls; Unimplemented means that a different server has the address
	case codes.Unavailable, codes.Canceled, codes.Unimplemented:
		return false, transientFailure(s.Code().String(), err)
	default:
		return false, eventFailure(s.Code().String(), s.Message())
	}
}

// reachable opens a new connection and reports whether the server completes the handshake.
func (h *grpcHandler) reachable(ctx context.Context) bool {
	conn, err := h.conn.to.Dial(chiefofstate.Keepalive{})
	if err != nil {
		return false
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn.Connect()
	for {
		switch now := conn.GetState(); {
		case now == connectivity.Ready:
			return true
		case now == connectivity.TransientFailure || !conn.WaitForStateChange(ctx, now):
			return false
		}
	}
}
