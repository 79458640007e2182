package readside

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// noQuorum simulates a cluster without a quorum: calls block until they are canceled.
type noQuorum struct {
	gestav1.UnimplementedResourcesServer
}

func (noQuorum) GetResource(ctx context.Context, _ *gestav1.GetResourceRequest) (*gestav1.GetResourceResponse, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// noLeader simulates a cluster in which no node reports the lanes of a read side.
type noLeader struct {
	gestav1.UnimplementedResourcesServer
	gestav1.UnimplementedSubscriptionsServer
}

func (noLeader) GetResource(context.Context, *gestav1.GetResourceRequest) (*gestav1.GetResourceResponse, error) {
	spec := `{"topic":"chief-of-state","to":{"chief_of_state":{"read_side":"a","host":"127.0.0.1","port":1}}}`
	return &gestav1.GetResourceResponse{Resource: &gestav1.Resource{Kind: "subscription", Name: "a", SpecJson: []byte(spec)}}, nil
}

func (noLeader) ListSubscriptions(context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) {
	return &gestav1.ListSubscriptionsResponse{Lanes: []*gestav1.SubscriptionLane{{Subscription: "a", Shard: 1, LagUnknown: true}}}, nil
}

func TestUnknownOffsetIsNotReportedAsZero(t *testing.T) {
	topics := gatewaytest.NewTopics()
	g := gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics})
	gestav1.RegisterResourcesServer(g.Admin(), noLeader{})
	gestav1.RegisterSubscriptionsServer(g.Admin(), noLeader{})
	m := &management{server: isolatedServer{gateway: g}, timeout: testkit.Timeout}
	r, err := m.GetLatestOffset(testcluster.Context(t), &cospb.GetLatestOffsetRequest{ReadSideId: "a"})
	if !strings.Contains(status.Convert(err).Message(), "no reachable leader") {
		t.Errorf("%v, %v", r, err)
	}
}

// isolatedServer is the gRPC server of a node in that cluster.
type isolatedServer struct {
	grpc.ServiceRegistrar
	gateway *gateway.Gateway
}

func (a isolatedServer) Gateway() *gateway.Gateway           { return a.gateway }
func (isolatedServer) Caller(context.Context) gateway.Caller { return gateway.Caller{Local: true} }

// TestManagementTimeout checks that every call times out even if the client sets no deadline.
func TestManagementTimeout(t *testing.T) {
	topics := gatewaytest.NewTopics()
	g := gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics})
	gestav1.RegisterResourcesServer(g.Admin(), noQuorum{})
	m := &management{server: isolatedServer{gateway: g}, timeout: time.Millisecond}
	ctx := testcluster.Context(t)
	for name, call := range map[string]func() error{
		"offsets": func() error {
			_, err := m.GetLatestOffset(ctx, &cospb.GetLatestOffsetRequest{ReadSideId: "a"})
			return err
		},
		"restart": func() error {
			_, err := m.RestartReadSide(ctx, &cospb.RestartReadSideRequest{ReadSideId: "a"})
			return err
		},
		"pause": func() error { _, err := m.PauseReadSide(ctx, &cospb.PauseReadSideRequest{ReadSideId: "a"}); return err },
		"skip":  func() error { _, err := m.SkipOffset(ctx, &cospb.SkipOffsetRequest{ReadSideId: "a"}); return err },
	} {
		if s := status.Convert(call()); s.Code() != codes.Internal || !strings.HasPrefix(s.Message(), "timed out waiting for the cluster") {
			t.Errorf("%s ended with %v", name, s)
		}
	}
}
