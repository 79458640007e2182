package main

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// listen runs a server until the test ends.
func listen(t *testing.T, register func(*grpc.Server), calls grpc.UnaryServerInterceptor) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(grpc.UnaryInterceptor(calls))
	register(s)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

// counter returns an interceptor that counts calls.
func counter(n *atomic.Int64) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, q any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		n.Add(1)
		return next(ctx, q)
	}
}

func TestProxyMakesTwoCallsPerCommand(t *testing.T) {
	var commands, calls atomic.Int64
	handler := listen(t, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, echoHandler{}) }, counter(&calls))
	conn, err := dial(handler)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	addr := listen(t, func(s *grpc.Server) {
		cospb.RegisterChiefOfStateServiceServer(s, proxy{handler: cospb.NewWriteSideHandlerServiceClient(conn)})
	}, counter(&commands))
	const count = 500
	r, err := (&load{addr: addr, callers: 70, entities: 100, count: count}).run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if r.Answered != count || commands.Load() != count || calls.Load() != 2*count || r.Rate <= 0 {
		t.Errorf("%+v of %d commands, with %d calls of the handler", r, commands.Load(), calls.Load())
	}
}
