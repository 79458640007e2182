package localcluster

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// exitingNode is a node that is never ready, and exits after its first response.
type exitingNode struct {
	gestav1.UnimplementedNodeServer
	responded chan struct{}
}

func (l exitingNode) Status(context.Context, *gestav1.StatusRequest) (*gestav1.StatusResponse, error) {
	select {
	case l.responded <- struct{}{}:
	default:
	}
	return &gestav1.StatusResponse{NodeId: "n1"}, nil
}

// If a node exits during a readiness check, WaitReady fails promptly instead of waiting for the timeout.
func TestReadyFailsPromptlyWhenNodeExits(t *testing.T) {
	listens, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{ID: "n1", GRPC: listens.Addr().String(), process: &exec.Cmd{}}
	f := &Fleet{nodes: []*Node{n}}
	server, service := grpc.NewServer(), exitingNode{responded: make(chan struct{}, 1)}
	gestav1.RegisterNodeServer(server, service)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listens) }()
	removed := errors.New("n1 was removed")
	go func() {
		<-service.responded
		server.Stop()
		f.mu.Lock()
		defer f.mu.Unlock()
		n.process, n.fault = nil, removed
	}()
	const timeout = time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	began := time.Now()
	if err := f.WaitReady(ctx, n); !errors.Is(err, removed) || time.Since(began) > timeout/2 {
		t.Errorf("%v after %v", err, time.Since(began))
	}
	<-served
}
