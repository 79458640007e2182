package node

import (
	"context"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// extraServer returns the option for an extra listener that serves only the standard gRPC services.
func extraServer(addr string) Option {
	return WithServer(ExtraServer{Name: "other", Addr: addr, New: func(p *Components) Server { return rpc.New(p.RPC()) }})
}

func TestExtraServer(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir()), extraServer("127.0.0.1:0"))
	conn, err := grpc.NewClient(n.listeners.addr("other"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	h, err := healthv1.NewHealthClient(conn).Check(testContext(t), &healthv1.HealthCheckRequest{})
	if err != nil || h.GetStatus() != healthv1.HealthCheckResponse_SERVING {
		t.Errorf("%v %v", h, err)
	}
	if status, page := get(t, n, "/metrics"); !strings.Contains(page, "gesta_grpc_connections 1") {
		t.Errorf("its connection is not counted: %d", status)
	}
	closeNode(t, n)
	if _, err := healthv1.NewHealthClient(conn).Check(testContext(t), &healthv1.HealthCheckRequest{}); err == nil {
		t.Error("the listener is still open after Close")
	}
}

// The address checks also apply to extra listeners, before anything is written.
func TestExtraServerAddressValidation(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := testConfig(t, t.TempDir())
	for addr, wantText := range map[string]string{
		"nowhere": `other is "nowhere"; expected HOST:PORT`, ":7099": "pass --insecure", taken.Addr().String(): "or choose another address for other",
	} {
		n, err := Start(testContext(t), c, extraServer(addr))
		if err == nil {
			closeNode(t, n)
		}
		if err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%s: %v", addr, err)
		}
	}
	c.GRPC = "127.0.0.1:7099"
	if _, err := Start(testContext(t), c, extraServer(c.GRPC)); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "the same as grpc") {
		t.Error(err)
	}
}

func TestExtraWorkers(t *testing.T) {
	led, left := make(chan uint32, 1), make(chan struct{})
	n := start(t, testConfig(t, t.TempDir()), WithWorkers(func(g *gateway.Gateway, _ *Components) func(context.Context, router.LeaderHandle) {
		if ready, checks := g.Ready(); !ready {
			t.Errorf("the node is not ready: %v", checks)
		}
		return func(ctx context.Context, l router.LeaderHandle) {
			led <- l.Shard
			<-ctx.Done()
			close(left)
		}
	}))
	if shard := <-led; shard != gateway.FirstShard {
		t.Errorf("shard %d", shard)
	}
	closeNode(t, n)
	<-left
}
