package rpc

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testkit"
)

// A minimal server inherits the common behavior without code of its own.
func TestMinimalServer(t *testing.T) {
	l := limits.Default()
	l.InFlightBytes, l.CommitBytes = 1<<20, 1<<20
	g, conn := serve(t, Options{Limits: &l})
	_, err := callGreet(t, conn, "ann")
	wantCode(t, err, errs.Unavailable, "reason", "starting")
	health := func(want healthv1.HealthCheckResponse_ServingStatus) {
		t.Helper()
		h, err := healthv1.NewHealthClient(conn).Check(testContext(t, t.Context()), &healthv1.HealthCheckRequest{Service: greetings.ServiceName})
		if err != nil || h.GetStatus() != want {
			t.Errorf("health is %v %v, want %v", h, err, want)
		}
	}
	health(healthv1.HealthCheckResponse_NOT_SERVING)
	if !strings.Contains(services(t, conn), greetings.ServiceName) {
		t.Error("reflection does not list the service")
	}
	g.Open(newGateway(&l))
	g.SetReady(true)
	health(healthv1.HealthCheckResponse_SERVING)
	for name, c := range map[string]grpc.ClientConnInterface{"by socket": conn, "in process": g.Connect("here")} {
		if sendClosed, err := callGreet(t, c, "ann"); err != nil || sendClosed != "n1 greets ann" {
			t.Errorf("%s: %q %v", name, sendClosed, err)
		}
		_, err = callGreet(t, c, "")
		wantCode(t, err, errs.Invalid, "field", "name")
	}
	if n := g.Connections(); n != 2 {
		t.Errorf("%d connections are open", n)
	}
}

func services(t *testing.T, conn *grpc.ClientConn) string {
	t.Helper()
	s, err := reflectionv1.NewServerReflectionClient(conn).ServerReflectionInfo(testContext(t, t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Send(&reflectionv1.ServerReflectionRequest{MessageRequest: &reflectionv1.ServerReflectionRequest_ListServices{}}); err != nil {
		t.Fatal(err)
	}
	r, err := s.Recv()
	if err != nil {
		t.Fatal(err)
	}
	return r.String()
}

// A protocol can define its own errors, and gRPC status errors pass through unchanged.
func TestCustomErrorMapping(t *testing.T) {
	l := limits.Default()
	g, conn := serve(t, Options{Limits: &l, Status: func(err error) error { return status.Error(codes.InvalidArgument, "E1 "+err.Error()) }})
	g.Open(newGateway(&l))
	_, err := callGreet(t, conn, "")
	if status.Code(err) != codes.InvalidArgument || status.Convert(err).Message() != "E1 name is required" || len(status.Convert(err).Details()) != 0 {
		t.Error(err)
	}
	torn, codec := []byte{0xff}, grpc.ForceCodecV2(NewCodec(defaultPool))
	if err := conn.Invoke(testContext(t, t.Context()), greet, Encode(&torn, defaultPool), new(emptypb.Empty), codec); status.Code(err) != codes.Internal {
		t.Errorf("malformed request: %v", err)
	}
}

// The total size of a connection's in-flight requests is limited.
func TestRequestsAreCounted(t *testing.T) {
	l := limits.Default()
	l.InFlightBytes = 1 << 10
	g, conn := serve(t, Options{Limits: &l})
	g.Open(newGateway(&l))
	ctx, cancel := context.WithCancel(t.Context())
	first := make(chan error, 1)
	go func() { first <- conn.Invoke(ctx, greet, wrapperspb.String("sleeper"), new(emptypb.Empty)) }()
	<-g.blocked
	_, err := callGreet(t, conn, strings.Repeat("a", 1<<10))
	wantCode(t, err, errs.Busy, "limit", "in_flight_bytes")
	cancel()
	<-first
	if err := g.Conn(t.Context()).Requests.Acquire(1); err != nil {
		t.Error("another connection was rejected:", err)
	}
}

// A blocked call times out before its caller does. Otherwise the caller could not know whether anything changed.
func TestCallTimesOutBeforeCaller(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := limits.Default()
		g, conn := serve(t, Options{Limits: &l})
		g.Open(newGateway(&l))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		wantCode(t, conn.Invoke(ctx, greet, wrapperspb.String("sleeper"), new(emptypb.Empty)), errs.NoLeader)
	})
}

// Close aborts calls in flight when its context ends.
func TestCloseAbortsOnTimeout(t *testing.T) {
	l := limits.Default()
	g, conn := serve(t, Options{Limits: &l})
	g.Open(newGateway(&l))
	ended := make(chan error, 2)
	for _, c := range []grpc.ClientConnInterface{conn, g.Connect("here")} {
		go func() { ended <- c.Invoke(t.Context(), greet, wrapperspb.String("sleeper"), new(emptypb.Empty)) }()
	}
	for range 2 {
		<-g.blocked
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := g.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	for range 2 {
		if err := <-ended; err == nil {
			t.Error("a call outlived its server")
		}
	}
}

// Calls whose requests never arrive time out, without affecting other calls on the connection.
func TestReceiveTimeout(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := limits.Default()
		g, conn := serve(t, Options{Limits: &l, ReceiveTimeout: 100 * time.Millisecond})
		g.Open(newGateway(&l))
		var calls []grpc.ClientStream
		for range 2 * maxReceivingPerConn {
			s, err := conn.NewStream(testContext(t, t.Context()), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, greet)
			if err != nil {
				t.Fatal(err)
			}
			calls = append(calls, s)
		}
		for _, s := range calls {
			if err := s.RecvMsg(new(emptypb.Empty)); status.Code(err) != codes.Canceled {
				t.Fatal(err)
			}
		}
		if _, err := callGreet(t, conn, "ann"); err != nil {
			t.Error(err)
		}
	})
}

// Client-streaming calls are limited per connection, and other calls still work at the limit.
func TestClientStreamLimit(t *testing.T) {
	l := limits.Default()
	g, conn := serve(t, Options{Limits: &l})
	g.Open(newGateway(&l))
	for range defaultMaxClientStreams { // each waits for a request
		services(t, conn)
	}
	s, err := reflectionv1.NewServerReflectionClient(conn).ServerReflectionInfo(testContext(t, t.Context()))
	if err == nil {
		_, err = s.Recv()
	}
	wantCode(t, err, errs.Busy)
	if _, err := callGreet(t, conn, "ann"); err != nil {
		t.Error(err)
	}
}

// At the limit of streaming calls, further ones are rejected instead of waiting, and other calls still work.
func TestStreamLimit(t *testing.T) {
	l := limits.Default()
	g, conn := serve(t, Options{Limits: &l, MaxStreams: 3})
	g.Open(newGateway(&l))
	for i := range 3 + 2*unaryReserve {
		watch, err := healthv1.NewHealthClient(conn).Watch(testContext(t, t.Context()), &healthv1.HealthCheckRequest{})
		if err == nil {
			_, err = watch.Recv()
		}
		if i >= 3 {
			wantCode(t, err, errs.Busy)
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := callGreet(t, conn, "ann"); err != nil {
		t.Error(err)
	}
	services(t, conn) // a client-streaming call
}

// A session method may exceed the limit of streaming calls, but only by the reserve.
func TestSessionReserve(t *testing.T) {
	_, conn := serve(t, Options{MaxStreams: 3, SessionMethods: []string{healthv1.Health_Watch_FullMethodName}})
	watch := func() error {
		stream, err := healthv1.NewHealthClient(conn).Watch(testContext(t, t.Context()), &healthv1.HealthCheckRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}
	for i := range 3 + sessionReserve {
		if err := watch(); err != nil {
			t.Fatalf("call %d was not admitted: %v", i+1, err)
		}
	}
	wantCode(t, watch(), errs.Busy)
}

// Shutdown does not wait for health watches or reflection streams, and reports the reason to them.
func TestBuiltinStreamsDoNotDelayClose(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		g, conn := serve(t, Options{})
		g.SetReady(true)
		watch, err := healthv1.NewHealthClient(conn).Watch(t.Context(), &healthv1.HealthCheckRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if r, err := watch.Recv(); err != nil || r.GetStatus() != healthv1.HealthCheckResponse_SERVING {
			t.Fatalf("%v %v", r, err)
		}
		services(t, conn)
		synctest.Wait() // the server records the status after it has sent it
		if err := g.Close(testContext(t, t.Context())); err != nil {
			t.Error(err)
		}
		if r, err := watch.Recv(); err != nil || r.GetStatus() != healthv1.HealthCheckResponse_NOT_SERVING {
			t.Errorf("health watch received %v %v", r, err)
		}
		_, err = watch.Recv()
		wantCode(t, err, errs.Unavailable, "reason", "draining")
	})
}

var _ Starting = (*gateway.Gateway)(nil)
