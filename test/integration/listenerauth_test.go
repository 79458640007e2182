package integration

import (
	"context"
	"io"
	"net/http"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/test/testcluster"
)

// An admin-only request is sent to every listener, anonymously, as an ordinary subject and as an admin, in both
// permissive and enforced mode. The test fails if a listener is added without being covered here.
func TestEveryListenerEnforcesAccessControl(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.DefaultConfig(t)
		c.Admin = "127.0.0.1:0"
		n := start(t, c)
		g := &enforcedNode{Node: n, t: t, admin: asServer(t)}
		known := g.issue("a")
		asks := map[string]func(token string) int{
			"grpc": func(token string) int {
				ctx := testcluster.Context(t)
				if token != "" {
					ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
				}
				_, err := gestav1.NewAccessClient(connect(t, n)).ListTokens(ctx, &gestav1.ListTokensRequest{})
				return map[codes.Code]int{codes.OK: 200, codes.Unauthenticated: 401, codes.PermissionDenied: 403}[status.Code(err)]
			},
			"http": func(token string) int { return statusWithToken(t, "http://"+n.HTTPAddr()+"/v1/tokens", token) },
			"admin": func(token string) int {
				return statusWithToken(t, "http://"+n.AdminAddr()+"/debug/pprof/cmdline", token)
			},
			"peer": nil, // accepts only peer certificates; tested in internal/server/transport
		}
		for _, closed := range []bool{false, true} {
			if closed {
				if err := enforce(t, n); err != nil {
					t.Fatal(err)
				}
			}
			for _, name := range n.Internals().Listeners {
				ask, exists := asks[name]
				if !exists {
					t.Errorf("listener %s is not covered; add it to this test", name)
				}
				if ask == nil {
					continue
				}
				for token, want := range map[string]int{"": 401, "gesta_unknown": 401, known: 403, n.Internals().AdminToken: 200} {
					if !closed {
						want = 200
					}
					if got := ask(token); got != want {
						t.Errorf("%s, enforced %v, %.9q: got %d, want %d", name, closed, token, got, want)
					}
				}
			}
		}
	})
}

// statusWithToken returns the HTTP status of a GET request with a bearer token, or without one if token is empty.
func statusWithToken(t *testing.T, url, token string) int {
	t.Helper()
	q, err := http.NewRequestWithContext(testcluster.Context(t), http.MethodGet, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	a, err := testcluster.HTTPClient(t).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	_, _ = io.Copy(io.Discard, a.Body)
	return a.StatusCode
}

func asServer(t *testing.T) context.Context {
	t.Helper()
	return admin.WithCaller(t.Context(), serverCaller)
}
