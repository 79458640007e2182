package integration

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Every type of long-lived call is opened, and its permission is then withdrawn in each possible way. Each call must
// end with the right error.
func TestOpenCallsEndWhenPermissionIsLost(t *testing.T) {
	testkit.Slow(t, "waits for a timeout")
	for name, cause := range map[string]struct {
		take   func(*enforcedNode, *clock.Manual)
		code   client.Code
		reason string
	}{
		"the token is revoked":   {func(g *enforcedNode, _ *clock.Manual) { g.revoke("a") }, client.CodeUnauthenticated, "revoked"},
		"the token has expired":  {func(_ *enforcedNode, at *clock.Manual) { at.Advance(2 * time.Hour) }, client.CodeUnauthenticated, "expired"},
		"the subject is blocked": {func(g *enforcedNode, _ *clock.Manual) { g.block("token:a") }, client.CodeForbidden, "blocked"},
		"the rule is deleted":    {func(g *enforcedNode, _ *clock.Manual) { g.deleteRule("services") }, client.CodeForbidden, ""},
		"the rule is changed": {func(g *enforcedNode, _ *clock.Manual) {
			g.applyRule("services", "subjects: [token:a]\nactions: [read, append, execute, serve, consume]\ntopics: [others]\nsubscriptions: [others]\n")
		}, client.CodeForbidden, ""},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				at := clock.NewManual(time.Now())
				g := newEnforcedNode(t, node.WithClock(at))
				applySubscription(t, g.Node, "quiet", `{"topic":"quiet","from":"start"}`)
				g.applyRule("services", "subjects: [token:a]\nactions: [read, append, execute, serve, consume]\ntopics: ['*']\nsubscriptions: ['*']\n")
				token := g.issueFor("a", time.Hour)
				s := g.service(client.Options{Token: token})
				s.checkCalls(t, 1)
				ends := g.startHTTPCalls(token)

				cause.take(g, at)
				_, read := s.reader.Next()
				_, appended := s.Append(testcluster.Context(t), client.Append{Topic: "orders", Events: []client.Event{{Type: "Happened"}}})
				_, sent := account().Send(testcluster.Context(t), s.Client, "x", deposit{1}, "late")
				for what, err := range map[string]error{"read": read, "append": appended, "command": sent, "handler": <-s.served, "consumer": <-s.consumed} {
					if client.CodeOf(err) != cause.code {
						t.Errorf("%s: %v", what, err)
					}
				}
				for what, end := range ends {
					text := strings.ReplaceAll(<-end, " ", "")
					reasoned := cause.reason == "" || strings.Contains(text, `"reason":"`+cause.reason) ||
						what == "pull" // the request may arrive after the token is already unknown
					if !reasoned || !strings.Contains(text, `"code":"`+string(cause.code)+`"`) {
						t.Errorf("%s by HTTP: %s", what, text)
					}
				}
			})
		})
	}
}

// startHTTPCalls starts the long-lived HTTP calls. Each channel receives the response body when its call ends.
func (g *enforcedNode) startHTTPCalls(token string) map[string]<-chan string {
	g.t.Helper()
	return map[string]<-chan string{
		"server-sent events": g.startLongCall(token, http.MethodGet, "/v1/topics/orders/events?follow=true", "text/event-stream", ""),
		"lines":              g.startLongCall(token, http.MethodGet, "/v1/topics/orders/events?follow=true", "application/x-ndjson", ""),
		"pull":               g.startLongCall(token, http.MethodPost, "/v1/subscriptions/quiet/pull", "application/json", `{"max":1,"wait_seconds":60}`),
	}
}

func (g *enforcedNode) startLongCall(token, method, path, accept, body string) <-chan string {
	g.t.Helper()
	q, err := http.NewRequestWithContext(testcluster.Context(g.t), method, "http://"+g.HTTPAddr()+path, strings.NewReader(body))
	if err != nil {
		g.t.Fatal(err)
	}
	q.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept": {accept}, "Content-Type": {"application/json"}}
	begun, ended := make(chan struct{}), make(chan string, 1)
	go func() {
		a, err := testcluster.HTTPClient(g.t).Do(q)
		if err != nil {
			close(begun)
			ended <- err.Error()
			return
		}
		defer a.Body.Close()
		first := make([]byte, 1)
		_, _ = io.ReadFull(a.Body, first)
		close(begun)
		rest, _ := io.ReadAll(a.Body) // the stream is aborted, so that it cannot be mistaken for complete
		ended <- string(first) + string(rest)
	}()
	if method == http.MethodGet { // a pull sends nothing until it ends
		<-begun
	}
	return ended
}

func (g *enforcedNode) issueFor(name string, lifetime time.Duration) string {
	g.t.Helper()
	r, err := g.Internals().Authn.CreateToken(g.admin, &gestav1.CreateTokenRequest{Name: name, Lifetime: durationpb.New(lifetime)})
	if err != nil {
		g.t.Fatal(err)
	}
	return r.GetSecret()
}

func (g *enforcedNode) block(subject string) {
	g.t.Helper()
	if _, err := g.Internals().Authn.BlockSubject(g.admin, &gestav1.BlockSubjectRequest{Subject: subject}); err != nil {
		g.t.Fatal(err)
	}
}

func (g *enforcedNode) applyRule(name, spec string) {
	g.t.Helper()
	file := &gestav1.ResourceFile{Text: []byte("kind: access\nname: " + name + "\n" + spec)}
	if _, err := g.resources().ApplyResources(testcluster.Context(g.t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{file}}); err != nil {
		g.t.Fatal(err)
	}
}

func (g *enforcedNode) deleteRule(name string) {
	g.t.Helper()
	if _, err := g.resources().DeleteResource(testcluster.Context(g.t), &gestav1.DeleteResourceRequest{Kind: "access", Name: name}); err != nil {
		g.t.Fatal(err)
	}
}

func (g *enforcedNode) resources() gestav1.ResourcesClient {
	return gestav1.NewResourcesClient(g.Gateway().AdminConn(serverCaller))
}
