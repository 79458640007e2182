package client

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

type upgradedServer struct {
	gestav1.UnimplementedResourcesServer
}

func (upgradedServer) ListResources(context.Context, *gestav1.ListResourcesRequest) (*gestav1.ListResourcesResponse, error) {
	return &gestav1.ListResourcesResponse{Change: 7}, nil
}

// During a rolling upgrade, the client finds a node that implements the call. If there is none, the error says to
// upgrade.
func TestUnimplementedCallTriesOtherNodes(t *testing.T) {
	newer := newFakeWith(t, func(s *grpc.Server) { gestav1.RegisterResourcesServer(s, upgradedServer{}) })
	c := newClient(t, Options{}, newFake(t), newFake(t), newer)
	if _, change, err := c.Resources(t.Context(), ""); err != nil || change != 7 {
		t.Errorf("%d, %v", change, err)
	}
	if _, err := c.CreateTopic(t.Context(), "known"); err != nil {
		t.Error(err)
	}
	c = newClient(t, Options{}, newFake(t), newFake(t))
	if _, _, err := c.Resources(t.Context(), ""); CodeOf(err) != CodeUnsupported || !strings.Contains(err.Error(), "upgrade the node") {
		t.Error(err)
	}
}
