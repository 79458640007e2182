package grpc

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// enforced returns a fixture in enforced mode, in which ann may append to and read orders, and send commands to
// accounts.
func enforced(t *testing.T) (*fixture, *gatewaytest.Guard) {
	t.Helper()
	guard, l := gatewaytest.NewEnforcingGuard(testRules()...), limits.Default()
	f := &fixture{shard: gatewaytest.NewShard(), topics: gatewaytest.NewTopics("orders", "payroll"), limits: &l, served: make(chan error, 1)}
	f.gw = gateway.New(gateway.Options{
		Log: gatewaytest.Log(f.topics, f.shard), Topics: f.topics, Cursors: gatewaytest.NewCursors(), Limits: &l,
		Identity: gateway.Identity{NodeID: "n1", ClusterID: "c1", Version: "v1"}, Authorizer: guard, Authenticator: guard,
	})
	f.serve(t, Options{})
	return f, guard
}

func testRules() []authz.Rule {
	return []authz.Rule{
		{Name: "ann", Subjects: []string{"token:ann"}, Actions: []authz.Action{authz.Append, authz.Read}, Topics: []string{"orders"}},
		{Name: "bank", Subjects: []string{"token:ann"}, Actions: []authz.Action{authz.Execute}, Topics: []string{"accounts"}},
	}
}

func withAuthorization(ctx context.Context, authorization string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "authorization", authorization)
}

// The presented credentials alone determine the caller, with no fallback.
func TestAuthentication(t *testing.T) {
	f, _ := enforced(t)
	for _, c := range []struct {
		shown string
		topic string
		want  errs.Code
	}{
		{"Bearer ann", "orders", ""}, {"bearer ann", "orders", ""}, {"Bearer ann", "payroll", errs.Forbidden}, {"Bearer bob", "orders", errs.Forbidden},
		{"Bearer wrong", "orders", errs.Unauthenticated}, {"Basic YW5uOmFubg==", "orders", errs.Unauthenticated}, {"ann", "orders", errs.Unauthenticated}, {"", "orders", errs.Unauthenticated},
	} {
		ctx := testContext(t)
		if c.shown != "" {
			ctx = withAuthorization(ctx, c.shown)
		}
		_, appended := f.log.Append(ctx, request(c.topic, "k"))
		_, asked := f.log.Head(ctx, &gestav1.HeadRequest{Stream: &gestav1.StreamRef{Topic: c.topic, Key: "k"}})
		for _, err := range []error{appended, asked} {
			if c.want == "" && err == nil {
				continue
			}
			if code, _ := codeOf(t, err); code != c.want {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
	if _, err := healthv1.NewHealthClient(f.conn).Check(testContext(t), &healthv1.HealthCheckRequest{}); err != nil {
		t.Error("a probe without credentials:", err)
	}
}

// Each kind of streaming call ends when its caller is blocked. Accepted calls are answered, and the reason is reported.
func TestStreamsEndOnRevocation(t *testing.T) {
	f, guard := enforced(t)
	if _, err := f.log.Append(withAuthorization(testContext(t), "Bearer ann"), request("orders", "k")); err != nil {
		t.Fatal(err)
	}
	for name, open := range map[string]func(ctx context.Context) (receive func() error, err error){
		"read": func(ctx context.Context) (func() error, error) {
			s, err := f.log.Read(ctx, &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: "orders"}, Follow: true})
			return func() error { _, err := s.Recv(); return err }, err
		},
		"lookup": func(ctx context.Context) (func() error, error) {
			s := f.lookups(ctx, t)
			err := s.Send(&gestav1.LookupStreamRequest{Calls: []*gestav1.LookupCall{readCall(streamScope("orders", "k"))}})
			return func() error { _, err := s.Recv(); return err }, err
		},
		"append": func(ctx context.Context) (func() error, error) {
			s, err := f.log.AppendStream(ctx)
			if err == nil {
				err = s.Send(&gestav1.AppendStreamRequest{Calls: []*gestav1.AppendCall{{CallId: 1, Request: request("orders", "k")}}})
			}
			return func() error { _, err := s.Recv(); return err }, err
		},
	} {
		guard.SetRules(testRules()...)
		receive, err := open(withAuthorization(testContext(t), "Bearer ann"))
		if err == nil {
			err = receive()
		}
		if err != nil {
			t.Fatal(name, err)
		}
		guard.Set(authz.NewPolicy(authz.PolicySpec{Enforced: true, Rules: testRules(), Blocked: []string{"token:ann"}}))
		for err == nil {
			err = receive()
		}
		if code, details := codeOf(t, err); code != errs.Forbidden || details["reason"] != "blocked" {
			t.Error(name, err)
		}
	}
}

// A malformed Authorization header is ignored in permissive mode.
func TestPermissiveModeIgnoresBadCredentials(t *testing.T) {
	f := open(t, "orders")
	for _, shown := range []string{"Basic YW5uOmFubg==", "Bearer", "Bearer wrong", "ann", " ", "Bearer a b c"} {
		if _, err := f.log.Append(withAuthorization(testContext(t), shown), request("orders", "k")); err != nil {
			t.Errorf("%q: %v", shown, err)
		}
	}
}

// A node that is still starting cannot authorize calls, so it reports that it is starting.
func TestStartingErrorPrecedesAuthorization(t *testing.T) {
	l := limits.Default()
	f := &fixture{shard: gatewaytest.NewShard(), topics: gatewaytest.NewTopics(), limits: &l, served: make(chan error, 1)}
	f.serve(t, Options{Gateway: notReady{}})
	_, err := f.log.Append(withAuthorization(testContext(t), "Bearer wrong"), request("orders", "k"), grpc.WaitForReady(true))
	if status.Code(err) != codes.Unavailable {
		t.Error(err)
	}
}

func TestTwoAuthorizationHeaders(t *testing.T) {
	f, _ := enforced(t)
	for _, values := range [][]string{{"Bearer ann", "Bearer bob"}, {"Bearer bob", "Bearer ann"}} {
		ctx := metadata.NewOutgoingContext(testContext(t), metadata.MD{"authorization": values})
		if err := f.call(ctx, gestav1.Log_Append_FullMethodName); errs.CodeOf(err) != errs.Unauthenticated {
			t.Error(values, err)
		}
	}
}
