package command

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
)

// warningServer answers each erasure with a warning.
type warningServer struct {
	gestav1.UnimplementedErasuresServer
}

func (warningServer) Erase(context.Context, *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	return &gestav1.EraseResponse{Erasures: []*gestav1.Erasure{{Warnings: []string{"a backup is stalled"}}}}, nil
}

// Commands print the server's warnings with their results, so the client's log must not repeat them.
func TestOutageLoggerDropsOnlyServerWarnings(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	gestav1.RegisterErasuresServer(server, warningServer{})
	go server.Serve(listener)
	defer server.Stop()

	var output bytes.Buffer
	logger := slog.New(outageLogger{&App{Env: Env{Err: &output}}})
	c, err := client.New(client.Options{Addrs: []string{listener.Addr().String()}, Logger: logger, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	receipts, err := c.Erase(t.Context(), "topic", []string{"key"}, client.EraseOptions{})
	if err != nil || len(receipts[0].Warnings) != 1 {
		t.Fatalf("Erase returned %v and %v, want a receipt with one warning", receipts, err)
	}
	logger.Warn("waiting for a server", "error", "refused")
	if got, want := output.String(), "gesta: waiting for a server: refused\n"; got != want {
		t.Errorf("the output is %q, want %q", got, want)
	}
}
