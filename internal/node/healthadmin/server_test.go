package healthadmin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
)

// member returns a server with one check, and the sender that reaches it.
func member(name string, others map[string]peer.Sender, check health.Check) (*Server, peer.Sender) {
	registry, mux := health.NewRegistry(clock.System(), health.StallThreshold), new(peer.Mux)
	registry.Register(check)
	broadcast := func(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
		done := make(chan peer.Result[peer.Raw])
		for name, send := range others {
			go func() {
				response, err := send(ctx, method, body)
				done <- peer.Result[peer.Raw]{Node: name, Response: response, Err: err}
			}()
		}
		var results []peer.Result[peer.Raw]
		for range others {
			results = append(results, <-done)
		}
		return results
	}
	return NewServer(Options{Node: name, Registry: registry, Others: broadcast, IsAdmin: func(admin.Caller) bool { return false }}, mux), mux.Serve
}

// Every member is either checked or listed as a problem.
func TestListProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		silent := func(ctx context.Context, _ string, _ []byte) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		shared := []health.Problem{{Code: health.NodeDown, Subject: "down", Cause: "no heartbeats"}, {Code: health.TokenExpiring, Subject: "billing", Cause: "soon"}}
		_, intact := member("intact", nil, func() []health.Problem { return shared })
		_, blocked := member("blocked", nil, func() []health.Problem { <-release; return nil })
		s, _ := member("self", map[string]peer.Sender{"intact": intact, "blocked": blocked, "down": silent, "hanging": silent, "starting": new(peer.Mux).Serve},
			func() []health.Problem { return shared })

		for range 2 { // the second request finds the blocked check still running
			list, err := s.ListProblems(t.Context(), nil)
			var got []string
			for _, p := range list.GetProblems() {
				got = append(got, fmt.Sprintf("%s %s %q %v: %s", p.Severity, p.Code, p.Subject, p.Nodes, p.Cause))
			}
			want := []string{
				`error node_down "down" [intact self]: no heartbeats`,
				`warning node_unchecked "blocked" [blocked]: the problems of node blocked are unknown: its checks did not finish`,
				`warning node_unchecked "hanging" [self]: the problems of node hanging are unknown: it did not answer`,
				`warning node_unchecked "starting" [self]: the problems of node starting are unknown: it is still starting`,
				`warning token_expiring "" [intact self]: soon`,
			}
			if err != nil || !slices.EqualFunc(got, want, strings.HasPrefix) {
				t.Fatalf("%v:\n%s", err, strings.Join(got, "\n"))
			}
		}
	})
}
