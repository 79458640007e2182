package chiefofstate

import (
	"context"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestHandlerReconnects checks that calls to a stopped handler fail immediately and succeed once it starts.
func TestHandlerReconnects(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://127.0.0.1:1") // a closed port
	dst := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: testkit.FreePorts(t, 1)}
	conn, err := Handler{Host: "localhost", Port: dst.Port}.Dial(Keepalive{Enabled: true, Time: time.Minute, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	handler := cospb.NewReadSideHandlerServiceClient(conn)
	call := func(opts ...grpc.CallOption) codes.Code {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := handler.HandleReadSide(ctx, &cospb.HandleReadSideRequest{}, opts...)
		return status.Code(err)
	}
	if got := call(); got != codes.Unavailable {
		t.Fatalf("stopped handler: %v", got)
	}
	back, err := net.Listen("tcp", dst.String())
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	defer s.Stop()
	go func() { _ = s.Serve(back) }()
	if got := call(grpc.WaitForReady(true)); got != codes.Unimplemented {
		t.Fatalf("restarted handler: %v", got)
	}
}
