package readiness

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

func get(t *testing.T, addr, path string) (status int, body string) {
	t.Helper()
	answer, err := testcluster.HTTPClient(t).Get("http://" + addr + path)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	all, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(all)
}

func TestProbes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var closed atomic.Bool
		n := testcluster.NewNode(t, testcluster.DefaultConfig(t), node.WithCheck(func() gateway.Check {
			return gateway.Check{Name: "test", OK: !closed.Load(), Reason: "the journal is not here"}
		}))
		n.Config.Cluster.NodeID = "n1"
		addr := n.AddServer("probes", func(p *node.Components) node.Server { return NewProbes(p.Starting) })
		n.Start()
		for _, path := range []string{"/ready", "/alive", "/startup"} {
			if status, body := get(t, addr, path); status != http.StatusOK || body != "OK" {
				t.Errorf("%s: %d %s", path, status, body)
			}
		}
		closed.Store(true)
		if status, body := get(t, addr, "/ready"); status != http.StatusInternalServerError || strings.TrimSpace(body) != "Not Healthy: the journal is not here" {
			t.Errorf("%d %s", status, body)
		}
		if status, _ := get(t, addr, "/alive"); status != http.StatusOK {
			t.Errorf("liveness probe failed for a node that is not ready: %d", status)
		}
		for path, list := range map[string]string{"/cluster/members": "members", "/bootstrap/seed-nodes": "seedNodes"} {
			_, body := get(t, addr, path)
			var got map[string]any
			if err := json.Unmarshal([]byte(body), &got); err != nil || got["selfNode"] != "gesta://n1" || len(got[list].([]any)) != 1 {
				t.Errorf("%s: %s %v", path, body, err)
			}
		}
		if status, _ := get(t, addr, "/other"); status != http.StatusNotFound {
			t.Errorf("%d", status)
		}
	})
}

// notReady simulates a node that is not ready.
type notReady struct{}

func (notReady) Ready() (bool, []gateway.Check) {
	return false, []gateway.Check{{Name: "disk", Reason: "the disk of n1 is full"}}
}

// emptyCluster reports a cluster without nodes.
type emptyCluster struct {
	gestav1.UnimplementedClusterServer
}

func (emptyCluster) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	return &gestav1.ClusterStatusResponse{}, nil
}

// TestEnforcedModeHidesReasons checks that unauthorized callers see only the names of the checks.
func TestEnforcedModeHidesReasons(t *testing.T) {
	guard := gatewaytest.NewEnforcingGuard(authz.Rule{Name: "ops", Subjects: []string{"token:ops"}, Actions: []authz.Action{authz.Observe}})
	d, lim := NewProbes(notReady{}), limits.Default()
	g := gateway.New(gateway.Options{Authorizer: guard, Authenticator: guard, Limits: &lim})
	gestav1.RegisterClusterServer(g.Admin(), emptyCluster{})
	d.Open(g)
	for shown, may := range map[string]bool{"Bearer ops": true, "Bearer ann": false, "Bearer wrong": false, "": false} {
		request := func(path string) *httptest.ResponseRecorder {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
			r.Header.Set("Authorization", shown)
			d.server.Handler.ServeHTTP(w, r)
			return w
		}
		if got := request("/ready"); got.Code != http.StatusInternalServerError || strings.Contains(got.Body.String(), "full") != may || !strings.Contains(got.Body.String(), "disk") {
			t.Errorf("%q: %d %s", shown, got.Code, got.Body)
		}
		if got := request("/cluster/members"); (got.Code == http.StatusOK) != may {
			t.Errorf("%q: %d %s", shown, got.Code, got.Body)
		}
	}
}
