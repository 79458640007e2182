package rpc

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testkit"
)

// testTimeout is how long a test waits for an expected result.
const testTimeout = testkit.Timeout

// greeter serves a made-up protocol. Its constructor shows all the setup that a new server needs.
type greeter struct {
	*Server
	blocked chan struct{}
}

func newGreeter(o Options) greeter {
	g := greeter{New(o), make(chan struct{}, 2)}
	g.RegisterService(&greetings, g)
	return g
}

// Greet responds with the node's ID.
func (g greeter) Greet(ctx context.Context, caller *wrapperspb.StringValue) (*wrapperspb.StringValue, error) {
	switch caller.GetValue() {
	case "":
		return nil, errs.New(errs.Invalid, "name is required").With("field", "name")
	case "sleeper":
		g.blocked <- struct{}{}
		<-ctx.Done()
		return nil, errs.New(errs.NoLeader, "no leader")
	}
	return wrapperspb.String(g.Gateway().Identity().NodeID + " greets " + caller.GetValue()), nil
}

const greet = "/test.Greetings/Greet"

// greetings stands in for a generated service descriptor.
var greetings = grpc.ServiceDesc{ServiceName: "test.Greetings", HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{
	MethodName: "Greet",
	Handler: func(srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		caller := new(wrapperspb.StringValue)
		if err := decode(caller); err != nil {
			return nil, err
		}
		return intercept(ctx, caller, &grpc.UnaryServerInfo{Server: srv, FullMethod: greet}, func(ctx context.Context, q any) (any, error) {
			return srv.(greeter).Greet(ctx, q.(*wrapperspb.StringValue))
		})
	},
}}}

type notReady struct{}

func (notReady) Ready() (bool, []gateway.Check) {
	return false, []gateway.Check{{Name: "starting", Reason: "it waits for n3"}}
}

// serve returns a greeter that listens on loopback but is not yet open, and a connection to it.
func serve(t *testing.T, o Options) (greeter, *grpc.ClientConn) {
	t.Helper()
	if o.Starting = (notReady{}); o.Limits == nil {
		l := limits.Default()
		o.Limits = &l
	}
	g, served := newGreeter(o), make(chan error, 1)
	l := testkit.Listen(t, "")
	go func() { served <- g.Serve(l) }()
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(testkit.Dialer(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		if err := g.Close(testContext(t, context.Background())); err != nil {
			t.Error(err)
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return g, conn
}

// newGateway returns a gateway without a log.
func newGateway(l *limits.Limits) *gateway.Gateway {
	topics := gatewaytest.NewTopics()
	return gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics, Cursors: gatewaytest.NewCursors(), Limits: l, Identity: gateway.Identity{NodeID: "n1"}})
}

func testContext(t *testing.T, parent context.Context) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(parent, testTimeout)
	t.Cleanup(cancel)
	return ctx
}

func callGreet(t *testing.T, conn grpc.ClientConnInterface, name string) (string, error) {
	t.Helper()
	resp := new(wrapperspb.StringValue)
	err := conn.Invoke(testContext(t, t.Context()), greet, wrapperspb.String(name), resp)
	return resp.GetValue(), err
}

// codeOf returns the code and details of a status error.
func codeOf(t *testing.T, err error) (errs.Code, map[string]string) {
	t.Helper()
	e, ok := FromStatus(err)
	if !ok {
		t.Fatalf("not a coded error: %v", err)
	}
	if want := codes.Code(errs.RowOf(e.Code).GRPC); status.Code(err) != want {
		t.Errorf("%s travels as %s, want %s", e.Code, status.Code(err), want)
	}
	return e.Code, e.Details
}

func wantCode(t *testing.T, err error, want errs.Code, details ...string) {
	t.Helper()
	code, got := codeOf(t, err)
	if code != want {
		t.Errorf("code %s, want %s: %v", code, want, err)
	}
	for i := 0; i < len(details); i += 2 {
		if got[details[i]] != details[i+1] {
			t.Errorf("detail %s = %q, want %q: %v", details[i], got[details[i]], details[i+1], err)
		}
	}
}
