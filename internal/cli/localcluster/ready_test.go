package localcluster

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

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

// gatedNode refuses the first calls of Status, while it already lists the cluster's nodes.
type gatedNode struct {
	gestav1.UnimplementedNodeServer
	id       string
	refusals atomic.Int64
}

func (g *gatedNode) Status(context.Context, *gestav1.StatusRequest) (*gestav1.StatusResponse, error) {
	if g.refusals.Add(-1) >= 0 {
		return nil, status.Error(codes.Unavailable, "the node is starting")
	}
	return &gestav1.StatusResponse{NodeId: g.id, Ready: true}, nil
}

type memberList struct {
	gestav1.UnimplementedClusterServer
	nodes []*gestav1.ClusterNode
}

func (m *memberList) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	return &gestav1.ClusterStatusResponse{Nodes: m.nodes}, nil
}

func TestReadyKeepsAskingTheStartingNode(t *testing.T) {
	f, members := &Fleet{}, &memberList{}
	var listeners []net.Listener
	for _, id := range []string{"n1", "n2"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners = append(listeners, l)
		f.nodes = append(f.nodes, &Node{ID: id, GRPC: l.Addr().String(), process: &exec.Cmd{}})
		members.nodes = append(members.nodes, &gestav1.ClusterNode{NodeId: id, GrpcAddress: l.Addr().String(), State: "ready"})
	}
	for i, refusals := range []int64{5, 0} {
		server, node := grpc.NewServer(), &gatedNode{id: f.nodes[i].ID}
		node.refusals.Store(refusals)
		gestav1.RegisterNodeServer(server, node)
		gestav1.RegisterClusterServer(server, members)
		go func() { _ = server.Serve(listeners[i]) }() // until Stop
		defer server.Stop()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := f.WaitReady(ctx, f.nodes[0]); err != nil {
		t.Error(err)
	}
}
