package rpc

import (
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/gesta-db/gesta/internal/gateway"
)

// isAside reports whether a call is of a service that is about the server, not about its log: health and reflection.
func isAside(method string) bool { return strings.HasPrefix(method, "/grpc.") }

// aside serves such a call. It is answered from the beginning, whoever asks, and does not hold up a stop: a stream that
// its client keeps open ends when the door drains.
func (d *Door) aside(server any, stream grpc.ServerStream, handle grpc.StreamHandler) error {
	s := &healthStream{ServerStream: stream, sent: make(chan struct{}, 1)}
	ended := make(chan error, 1)
	go func() { ended <- handle(server, s) }()
	select {
	case err := <-ended:
		return ToStatus(err)
	case <-d.draining.Done():
	}
	for late := time.After(lastWord); s.serving.Load(); {
		select {
		case err := <-ended:
			return ToStatus(err)
		case <-s.sent:
		case <-late:
			return ToStatus(gateway.ErrDraining())
		}
	}
	return ToStatus(gateway.ErrDraining())
}

// lastWord is how long a health watch has to say that the server stops.
const lastWord = 100 * time.Millisecond

// healthStream knows what a health watch has said last.
type healthStream struct {
	grpc.ServerStream
	serving atomic.Bool
	sent    chan struct{}
}

// SendMsg is that of grpc.ServerStream.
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
