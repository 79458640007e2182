package grpc

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

type notReady struct{}

func (notReady) Ready() (bool, []gateway.Check) {
	return false, []gateway.Check{{Name: "starting", Reason: "it waits for n3"}}
}

// Until the log is open, every call fails with the reason. Afterward, the same connection works.
func TestWhileStarting(t *testing.T) {
	l := limits.Default()
	f := &fixture{shard: gatewaytest.NewShard(), limits: &l, served: make(chan error, 1)}
	topics := gatewaytest.NewTopics("orders")
	f.gw = gateway.New(gateway.Options{Log: gatewaytest.Log(topics, f.shard), Topics: topics, Cursors: gatewaytest.NewCursors(), Limits: &l})
	f.serve(t, Options{Gateway: notReady{}})
	for what, call := range map[string]func() error{
		"a unary append": func() error { _, err := f.log.Append(testContext(t), request("orders", "1")); return err },
		"generated code": func() error {
			_, err := gestav1.NewNodeClient(f.conn).Status(testContext(t), &gestav1.StatusRequest{})
			return err
		},
		"an append stream": func() error {
			s, err := f.log.AppendStream(testContext(t))
			if err == nil {
				_, err = s.Recv()
			}
			return err
		},
		"a read": func() error {
			s, err := f.log.Read(testContext(t), &gestav1.ReadRequest{})
			if err == nil {
				_, err = s.Recv()
			}
			return err
		},
	} {
		err := call()
		wantCode(t, err, errs.Unavailable, "reason", "starting")
		if !strings.Contains(err.Error(), "it waits for n3") {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, service := range []string{"", gestav1.Log_ServiceDesc.ServiceName, gestav1.Topics_ServiceDesc.ServiceName, gestav1.Entities_ServiceDesc.ServiceName} {
		health, err := healthv1.NewHealthClient(f.conn).Check(testContext(t), &healthv1.HealthCheckRequest{Service: service})
		if err != nil || health.GetStatus() != healthv1.HealthCheckResponse_NOT_SERVING {
			t.Errorf("health of %q: %v %v", service, health, err)
		}
	}
	// This is how a node detects that it has dialed a client port instead of a peer port.
	if err := f.conn.Invoke(testContext(t), "/gesta.peer.v1.Peer/Call", new(emptypb.Empty), new(emptypb.Empty)); status.Code(err) != codes.Unimplemented {
		t.Errorf("unknown service: %v", err)
	}
	f.server.Open(f.gw)
	f.append(t, "orders", "1")
}
