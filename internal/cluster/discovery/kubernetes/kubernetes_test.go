package kubernetes

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// api is a fake Kubernetes API with one namespace and one valid token.
type api struct {
	t        *testing.T
	server   *httptest.Server
	dir      string
	token    string
	handler  http.HandlerFunc // serves authenticated requests
	requests []*url.URL
}

func newAPI(t *testing.T, handler http.HandlerFunc) *api {
	t.Helper()
	a := &api{t: t, dir: t.TempDir(), token: "first", handler: handler}
	a.server = httptest.NewUnstartedServer(http.HandlerFunc(a.serve))
	a.server.Config.ErrorLog = log.New(t.Output(), "", 0)
	a.server.StartTLS()
	t.Cleanup(a.server.Close)
	host, port, _ := net.SplitHostPort(a.server.Listener.Addr().String())
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)
	a.write("token", a.token+"\n")
	a.write("namespace", "prod")
	a.write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.server.Certificate().Raw})))
	return a
}

func (a *api) write(name, text string) {
	a.t.Helper()
	if err := os.WriteFile(filepath.Join(a.dir, name), []byte(text), 0o600); err != nil {
		a.t.Fatal(err)
	}
}

func (a *api) serve(w http.ResponseWriter, r *http.Request) {
	a.requests = append(a.requests, r.URL)
	if r.Header.Get("Authorization") != "Bearer "+a.token {
		status(http.StatusUnauthorized, "Unauthorized")(w, r)
		return
	}
	a.handler(w, r)
}

// status returns a handler that responds with a Kubernetes error status.
func status(code int, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(map[string]any{"kind": "Status", "apiVersion": "v1", "status": "Failure", "message": message, "code": code})
	}
}

// list returns a handler that responds with the given pods.
func list(pods ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"kind":"PodList","apiVersion":"v1","metadata":{"resourceVersion":"7"},"items":[%s]}`, strings.Join(pods, ","))
	}
}

// podJSON returns a pod as the API encodes it, including fields that are ignored.
func podJSON(name, ip, phase, ready string) string {
	return fmt.Sprintf(`{"metadata":{"name":%q,"namespace":"prod","labels":{"app":"gesta"}},
		"spec":{"containers":[{"name":"sidecar"},{"name":"gesta","ports":[{"name":"grpc","containerPort":7070},{"name":"peer","containerPort":7090,"protocol":"TCP"}]}]},
		"status":{"phase":%q,"podIP":%q,"conditions":[{"type":"Ready","status":%q}]}}`, name, phase, ip, ready)
}

func (a *api) pods(text string) *Pods {
	a.t.Helper()
	p, err := Parse(text)
	if err != nil {
		a.t.Fatal(err)
	}
	p.dir = a.dir
	return p
}

// Running pods are found whether or not they are ready. Terminated pods and pods without an address are not.
func TestSeeds(t *testing.T) {
	a := newAPI(t, list(
		podJSON("gesta-1", "10.1.0.2", "Running", "False"),
		podJSON("gesta-0", "10.1.0.1", "Running", "True"),
		podJSON("gesta-2", "", "Pending", "False"),
		podJSON("gesta-3", "10.1.0.4", "Pending", "False"), // still starting
		podJSON("gesta-x", "10.1.0.9", "Failed", "False"),
		podJSON("gesta-y", "10.1.0.1", "Succeeded", "False"),
		podJSON("gesta-6", "fd00::6", "Running", "True"),
	))
	got, err := a.pods("app=gesta,tier=db").Seeds(t.Context())
	if want := []string{"10.1.0.1:7090", "10.1.0.2:7090", "10.1.0.4:7090", "[fd00::6]:7090"}; err != nil || !slices.Equal(got, want) {
		t.Fatalf("%v, %v; want %v", got, err, want)
	}
	if u := a.requests[0]; u.Path != "/api/v1/namespaces/prod/pods" || u.Query().Get("labelSelector") != "app=gesta,tier=db" || u.Query().Get("limit") != "100" {
		t.Errorf("asked %s", u)
	}
}

func TestNamespaceAndPort(t *testing.T) {
	a := newAPI(t, list(podJSON("gesta-0", "10.1.0.1", "Running", "True")))
	for setting, want := range map[string]string{"app=gesta,namespace=test,port=grpc": "10.1.0.1:7070", "app=gesta,port=9,namespace=test": "10.1.0.1:9"} {
		got, err := a.pods(setting).Seeds(t.Context())
		if err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("%s: %v, %v", setting, got, err)
		}
	}
	if path := a.requests[0].Path; path != "/api/v1/namespaces/test/pods" {
		t.Errorf("asked %s", path)
	}
}

// Kubernetes rotates the token while the pod runs.
func TestTokenIsReloaded(t *testing.T) {
	a := newAPI(t, list(podJSON("gesta-0", "10.1.0.1", "Running", "True")))
	p := a.pods("app=gesta")
	if _, err := p.Seeds(t.Context()); err != nil {
		t.Fatal(err)
	}
	a.token = "second"
	if _, err := p.Seeds(t.Context()); errs.CodeOf(err) != errs.Unauthenticated {
		t.Fatalf("with the old token: %v", err)
	}
	a.write("token", "second")
	if _, err := p.Seeds(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// API errors include the remedy.
func TestAPIErrors(t *testing.T) {
	tooMany := slices.Repeat([]string{podJSON("p", "10.1.0.1", "Running", "True")}, maxPods+1)
	for _, c := range []struct {
		name    string
		setting string
		handler http.HandlerFunc
		code    errs.Code
		want    []string
	}{
		{"no right", "", status(403, `pods is forbidden: User "system:serviceaccount:prod:default" cannot list resource "pods"`), errs.Forbidden, []string{"list verb on pods", "serviceaccount:prod:default"}},
		{"busy", "", status(429, "too many requests"), errs.Unavailable, []string{"too many requests"}},
		{"in trouble", "", status(500, "etcdserver: request timed out"), errs.Unavailable, []string{"temporarily unavailable", "etcdserver"}},
		{"another server", "", http.NotFound, errs.Unavailable, []string{"not the Kubernetes API", "KUBERNETES_SERVICE_HOST"}},
		{"a page", "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }, errs.Unavailable, []string{"not a PodList"}},
		{"a redirect", "", http.RedirectHandler("https://127.0.0.1:1/", http.StatusFound).ServeHTTP, errs.Unavailable, []string{"not the Kubernetes API"}},
		{"no pods", "", list(), errs.NotFound, []string{"namespace prod", "app=gesta"}},
		{"no addresses yet", "", list(podJSON("gesta-0", "", "Pending", "False")), errs.NotFound, []string{"1 matching pods have no address"}},
		{"no such port", ",port=raft", list(podJSON("gesta-0", "10.1.0.1", "Running", "True")), errs.Invalid, []string{`"raft"`, "gesta-0"}},
		{"too many pods", "", list(tooMany...), errs.Invalid, []string{"more than 100"}},
		{"cut short", "", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"kind":"PodList","metadata":{"continue":"abc"},"items":[]}`)
		}, errs.Invalid, []string{"more than 100"}},
		{"a flood", "", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, maxResponseBytes+2)) }, errs.Invalid, []string{"16777216 bytes"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAPI(t, c.handler)
			wantError(t, a.pods("app=gesta"+c.setting), c.code, c.want...)
		})
	}
}

func wantError(t *testing.T, p *Pods, code errs.Code, want ...string) {
	t.Helper()
	got, err := p.Seeds(t.Context())
	if got != nil || errs.CodeOf(err) != code {
		t.Fatalf("%v, %s %v; want %s", got, errs.CodeOf(err), err, code)
	}
	for _, s := range want {
		if !strings.Contains(err.Error(), s) {
			t.Errorf("%q does not contain %q", err, s)
		}
	}
}

// Errors name the missing environment variable or file.
func TestMissingPodEnvironment(t *testing.T) {
	for _, c := range []struct {
		name  string
		spoil func(t *testing.T, a *api)
		code  errs.Code
		want  string
	}{
		{"not in a pod", func(t *testing.T, _ *api) { t.Setenv("KUBERNETES_SERVICE_HOST", "") }, errs.Invalid, "outside a pod"},
		{"no token", func(t *testing.T, a *api) { a.remove("token") }, errs.Invalid, "automountServiceAccountToken"},
		{"no namespace", func(t *testing.T, a *api) { a.remove("namespace") }, errs.Invalid, "namespace"},
		{"empty token", func(t *testing.T, a *api) { a.write("token", "") }, errs.Unavailable, "is empty"},
		{"no authority", func(t *testing.T, a *api) { a.write("ca.crt", "none") }, errs.Invalid, "contains no certificate"},
		{"server down", func(t *testing.T, a *api) { a.server.Close() }, errs.Unavailable, "is unreachable"},
		{"another authority", func(t *testing.T, a *api) { a.write("ca.crt", unrelatedCertificate(t)) }, errs.Unavailable, "cannot verify the Kubernetes API"},
		{"no host", func(t *testing.T, _ *api) { t.Setenv("KUBERNETES_SERVICE_HOST", "a b") }, errs.Invalid, "KUBERNETES_SERVICE_HOST"},
		{"no TLS", func(t *testing.T, _ *api) { t.Setenv("KUBERNETES_SERVICE_PORT", plainServer(t)) }, errs.Unavailable, "check KUBERNETES_SERVICE_HOST"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAPI(t, list(podJSON("gesta-0", "10.1.0.1", "Running", "True")))
			c.spoil(t, a)
			wantError(t, a.pods("app=gesta"), c.code, c.want)
		})
	}
}

func (a *api) remove(name string) {
	if err := os.Remove(filepath.Join(a.dir, name)); err != nil {
		a.t.Fatal(err)
	}
}

func plainServer(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(list())
	t.Cleanup(s.Close)
	_, port, _ := net.SplitHostPort(s.Listener.Addr().String())
	return port
}

func TestContextCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	a := newAPI(t, func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	})
	if got, err := a.pods("app=gesta").Seeds(ctx); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("%v, %v", got, err)
	}
}
