package rpc

import (
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/gesta-db/gesta/internal/gateway"
)

// isBuiltin reports whether a method belongs to gRPC's built-in health or reflection service.
func isBuiltin(method string) bool { return strings.HasPrefix(method, "/grpc.") }

// serveBuiltin serves a health or reflection call. These calls work before Open, need no authentication and do not
// delay shutdown: a stream that the client keeps open ends when the server drains.
func (srv *Server) serveBuiltin(server any, stream grpc.ServerStream, handle grpc.StreamHandler) error {
	s := &healthStream{ServerStream: stream, sent: make(chan struct{}, 1)}
	ended := make(chan error, 1)
	go func() { ended <- handle(server, s) }()
	select {
	case err := <-ended:
		return ToStatus(err)
	case <-srv.draining.Done():
	}
	for timeout := time.After(finalHealthWait); s.serving.Load(); {
		select {
		case err := <-ended:
			return ToStatus(err)
		case <-s.sent:
		case <-timeout:
			return ToStatus(gateway.ErrDraining())
		}
	}
	return ToStatus(gateway.ErrDraining())
}

// finalHealthWait is how long a health watch gets to send NOT_SERVING before its stream is ended.
const finalHealthWait = 100 * time.Millisecond

// healthStream records the last status that a health watch sent.
type healthStream struct {
	grpc.ServerStream
	serving atomic.Bool
	sent    chan struct{}
}

// SendMsg implements grpc.ServerStream.
func (s *healthStream) SendMsg(m any) error {
	err := s.ServerStream.SendMsg(m)
	if r, ok := m.(*healthv1.HealthCheckResponse); ok {
		s.serving.Store(r.GetStatus() == healthv1.HealthCheckResponse_SERVING)
		select {
		case s.sent <- struct{}{}:
		default:
		}
	}
	return err
}
