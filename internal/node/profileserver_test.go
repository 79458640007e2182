package node

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	calls "github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestProfilesAreServedOnAdminAddress(t *testing.T) {
	c := testConfig(t, t.TempDir())
	c.Admin = "127.0.0.1:0"
	n := start(t, c)
	defer http.DefaultClient.CloseIdleConnections()
	for path, want := range map[string]string{"/debug/pprof/": "goroutine", "/debug/pprof/goroutine?debug=1": "goroutine profile", "/metrics": "404"} {
		if status, body := httpGet(t, "http://"+n.AdminAddr()+path, ""); !strings.Contains(body, want) {
			t.Errorf("%s: %d %.80s", path, status, body)
		}
	}
	if status, _ := httpGet(t, "http://"+n.AdminAddr()+"/debug/pprof/", "evil.example:80"); status != http.StatusForbidden {
		t.Errorf("a foreign host name got status %d", status)
	}
	for path := range map[string]bool{"/debug/pprof/": true, "/debug/pprof/heap": true} {
		if status, _ := get(t, n, path); status != http.StatusNotFound {
			t.Errorf("HTTP answers %s with %d", path, status)
		}
	}
}

func httpGet(t *testing.T, url, host string) (status int, body string) {
	t.Helper()
	q, err := http.NewRequestWithContext(testContext(t), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Host = host
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

func TestProfilesAreDisabledByDefault(t *testing.T) {
	if n := start(t, testConfig(t, t.TempDir())); n.AdminAddr() != "" {
		t.Error(n.AdminAddr())
	}
}

func TestAdminAddressValidation(t *testing.T) {
	for name, c := range map[string]struct {
		admin    string
		insecure bool
		wantText string // empty if the configuration is valid
	}{
		"loopback":        {"127.0.0.1:7090", false, ""},
		"a free port":     {"localhost:0", false, ""},
		"public":          {":7090", false, "pass --insecure"},
		"public insecure": {":7090", true, ""},
		"no port":         {"localhost", false, "expected HOST:PORT"},
		"taken":           {"127.0.0.1:7070", false, "its own port"},
	} {
		t.Run(name, func(t *testing.T) {
			conf := DefaultConfig()
			conf.Admin, conf.Insecure = c.admin, c.insecure
			err := conf.Validate()
			if c.wantText == "" && err != nil || c.wantText != "" && (errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), c.wantText)) {
				t.Error(err)
			}
		})
	}
}

// TestAdminCalls checks that every call of the admin API has a server.
func TestAdminCalls(t *testing.T) {
	servers := start(t, testConfig(t, t.TempDir())).Gateway().Admin()
	for _, c := range calls.Calls() {
		if !servers.Has(c) {
			t.Errorf("%s has no server", c.RPC)
		}
	}
}

func TestProfilesRequireAdminTokenDuringStartup(t *testing.T) {
	n := &Node{}
	handler := n.newProfileServer().(*profileServer).server.Handler
	status := func(authorization ...string) int {
		r, w := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/debug/pprof/cmdline", nil), httptest.NewRecorder()
		r.Header["Authorization"] = authorization
		handler.ServeHTTP(w, r)
		return w.Code
	}
	auth, err := authn.NewAdminAuth("", true, false)
	if err != nil {
		t.Fatal(err)
	}
	own := "Bearer " + auth.Token()
	before := status(own)
	n.adminAuth.Store(auth)
	got := [...]int{before, status(), status("Bearer other"), status(own, "Bearer other"), status(own)}
	if want := [...]int{503, 503, 503, 503, 200}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
