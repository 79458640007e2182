package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
)

// enforcedNode is a node in enforced mode, on which tokens a and b have all non-admin permissions that a service needs.
type enforcedNode struct {
	*testcluster.Node
	t     *testing.T
	admin context.Context
}

func newEnforcedNode(t *testing.T, opts ...node.Option) *enforcedNode {
	t.Helper()
	g := &enforcedNode{Node: testcluster.StartNode(t, opts...), t: t}
	g.admin = admin.WithCaller(t.Context(), gateway.Caller{Local: true, Identity: authz.Server()})
	applySubscription(t, g.Node, "mails", `{"topic":"orders","from":"start"}`)
	rule := resource.Item{Kind: "access", Name: "services", Spec: json.RawMessage(
		`{"subjects":["token:a","token:b"],"actions":["read","append","execute","serve","consume"],"topics":["*"],"subscriptions":["mails"]}`)}
	if _, _, err := g.Host().Meta().ApplyResources(testcluster.Context(t), resource.ChangeSet{Items: []resource.Item{rule}, Salt: "x"}); err != nil {
		t.Fatal(err)
	}
	if _, err := g.Internals().Authn.CloseAccess(g.admin, &gestav1.CloseAccessRequest{Force: true}); err != nil {
		t.Fatal(err)
	}
	return g
}

// issue creates a token and returns its secret.
func (g *enforcedNode) issue(name string) string {
	g.t.Helper()
	r, err := g.Internals().Authn.CreateToken(g.admin, &gestav1.CreateTokenRequest{Name: name})
	if err != nil {
		g.t.Fatal(err)
	}
	return r.GetSecret()
}

func (g *enforcedNode) revoke(name string) {
	g.t.Helper()
	if _, err := g.Internals().Authn.RevokeToken(g.admin, &gestav1.RevokeTokenRequest{Name: name}); err != nil {
		g.t.Fatal(err)
	}
}

// rotate rotates a token and returns its new secret.
func (g *enforcedNode) rotate(name string, overlap time.Duration) string {
	g.t.Helper()
	r, err := g.Internals().Authn.RotateToken(g.admin, &gestav1.RotateTokenRequest{Name: name, Overlap: durationpb.New(overlap)})
	if err != nil {
		g.t.Fatal(err)
	}
	return r.GetSecret()
}

// service is a client with every type of long-lived call: a following read, an entity handler and a consumer.
type service struct {
	*client.Client
	reader               *client.Reader
	served, consumed     chan error
	attached, deliveries chan string
}

func (g *enforcedNode) service(o client.Options) *service {
	g.t.Helper()
	o.Addrs = []string{g.Addr()}
	c := testcluster.NewClient(g.t, o)
	s := &service{Client: c, served: make(chan error, 1), consumed: make(chan error, 1), attached: make(chan string, 64), deliveries: make(chan string, 64)}
	s.reader = c.Read(g.t.Context(), client.TopicScope("orders"), client.ReadOptions{Follow: true})
	go func() {
		s.served <- c.Serve(g.t.Context(), client.Service{Name: "accounts", Kinds: []client.Kind{account()}, OnAttach: func(n string) { s.attached <- n }})
	}()
	go func() {
		s.consumed <- c.Subscribe(g.t.Context(), "mails", func(_ context.Context, d *client.Delivery) error {
			s.deliveries <- d.Key
			return nil
		}, client.SubscribeOptions{})
	}()
	return s
}

// checkCalls checks that each of the service's calls still works.
func (s *service) checkCalls(t *testing.T, round int) {
	t.Helper()
	key := fmt.Sprint("k", round)
	if _, err := s.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: key, Events: []client.Event{{Type: "Happened"}}}); err != nil {
		t.Fatal(round, err)
	}
	if e, err := s.reader.Next(); err != nil || e.Key != key {
		t.Fatal(round, e, err)
	}
	// The previous round's event is delivered again if the call ended before its acknowledgment arrived.
	for got := ""; got != key; {
		select {
		case got = <-s.deliveries:
			if got != key && got != fmt.Sprint("k", round-1) {
				t.Error(round, got)
			}
		case err := <-s.consumed:
			t.Fatal(round, "the consumer exited:", err)
		case <-testcluster.Context(t).Done():
			t.Fatal(round, "the consumer received nothing")
		}
	}
	if _, err := account().Send(testcluster.Context(t), s.Client, "x", deposit{1}, key); err != nil {
		t.Fatal(round, err)
	}
}

// After a token is revoked or rotated, every type of call continues with the token that is now in the token file.
func TestServicesSurviveTokenRotation(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		g, file := newEnforcedNode(t), filepath.Join(t.TempDir(), "token")
		write := func(token string) {
			t.Helper()
			if err := errors.Join(os.WriteFile(file+".new", []byte(token), 0o600), os.Rename(file+".new", file)); err != nil {
				t.Fatal(err)
			}
		}
		write(g.issue("a"))
		s := g.service(client.Options{TokenSource: client.TokenFile(file)})
		s.checkCalls(t, 1)
		write(g.issue("b"))
		g.revoke("a")
		s.checkCalls(t, 2)
		write(g.issue("a"))
		g.revoke("b")
		s.checkCalls(t, 3)
		g.rotate("a", time.Hour) // the response is lost, and the service keeps the previous secret
		s.checkCalls(t, 4)
		write(g.rotate("a", 0))
		s.checkCalls(t, 5)
	})
}

// A handler that attached before a rotation is asked to reattach before the overlap ends.
func TestHandlersReattachBeforeOverlapEnds(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		g, h := newEnforcedNode(t), drainRecorder{make(chan string, 2)}
		identity, err := g.Internals().Authn.Identify(t.Context(), authz.Credential{Bearer: authz.Token(g.issue("a"))})
		if err != nil {
			t.Fatal(err)
		}
		hello := &gestav1.Hello{Service: "s", Protocol: 1, Credit: 1, Kinds: []*gestav1.EntityKind{{Name: "k", State: &gestav1.StateType{Name: "k", Version: 1}}}}
		a, _, err := g.Gateway().Attach(t.Context(), gateway.Caller{Identity: identity}, hello, h)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Detach("the test ends")
		g.rotate("a", 10*time.Second)
		select {
		case reason := <-h.reason:
			if !strings.Contains(reason, "attach again") {
				t.Error(reason)
			}
		case <-testcluster.Context(t).Done():
			t.Error("the handler was not asked to reattach")
		}
	})
}

// drainRecorder is a handler that records the reason when it is asked to drain.
type drainRecorder struct{ reason chan string }

func (d drainRecorder) Send(f entity.Frame) {
	if f.Drain != "" {
		d.reason <- f.Drain
	}
}

func (d drainRecorder) End(error) {}

// A handler is asked to reattach before its credentials expire, so that no command has to wait for it.
func TestHandlersReattachBeforeExpiry(t *testing.T) {
	testcluster.Run(t, testHandlersReattachBeforeExpiry)
}

func testHandlersReattachBeforeExpiry(t *testing.T) {
	n, h := testcluster.StartNode(t), drainRecorder{make(chan string, 1)}
	caller := gateway.Caller{Identity: &authz.Identity{Subject: "token:a", Expires: time.Now().Add(time.Second)}}
	hello := &gestav1.Hello{Service: "s", Protocol: 1, Credit: 1, Kinds: []*gestav1.EntityKind{{Name: "k", State: &gestav1.StateType{Name: "k", Version: 1}}}}
	a, _, err := n.Gateway().Attach(t.Context(), caller, hello, h)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Detach("the test ends")
	select {
	case reason := <-h.reason:
		if !strings.Contains(reason, "attach again") {
			t.Error(reason)
		}
	case <-testcluster.Context(t).Done():
		t.Error("the handler was not asked to reattach")
	}
}
