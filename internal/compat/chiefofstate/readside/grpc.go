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
var hanging = chiefofstate.Keepalive{Enabled: true, Time: 6 * time.Minute, Timeout: 20 * time.Second}

// probeTimeout is how long a handler may take to accept a connection before it is considered unreachable.
const probeFor = 3 * time.Second

// grpcHandler implements handler over gRPC.
type overGRPC struct {
	conn   *connection
	from   *connections
	client cospb.ReadSideHandlerServiceClient
}

func newOverGRPC(at chiefofstate.Handler, from *connections) (*overGRPC, error) {
	conn, err := from.take(at)
	if err != nil {
		return nil, err
	}
	return &overGRPC{conn, from, cospb.NewReadSideHandlerServiceClient(conn)}, nil
}

func (h *overGRPC) close() { h.from.give(h.conn) }

func (h *overGRPC) handle(ctx context.Context, q *cospb.HandleReadSideRequest, headers []header) (bool, error) {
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
		return false, away(s.Code().String(), err)
	default:
		return false, refused(s.Code().String(), s.Message())
	}
}

// reachable opens a new connection and reports whether the server completes the handshake.
func (h *overGRPC) answers(ctx context.Context) bool {
	conn, err := h.conn.to.Dial(chiefofstate.Keepalive{})
	if err != nil {
		return false
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, probeFor)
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
