package http

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// enforced returns a fixture in enforced mode, in which ann may append to and read orders.
func enforced(t *testing.T, s Settings) (*fixture, *gatewaytest.Guard) {
	t.Helper()
	f, guard := openWith(t, s, "orders", "payroll"), gatewaytest.NewEnforcingGuard(testRule)
	f.gw = gateway.New(gateway.Options{
		Log: gatewaytest.Log(f.topics, f.shard), Topics: f.topics, Cursors: f.cursors, Limits: f.limits,
		Identity: f.gw.Identity(), Authorizer: guard, Authenticator: guard,
	})
	f.server.opts.Gateway = f.gw
	f.server.Open(f.gw)
	return f, guard
}

var testRule = authz.Rule{Name: "ann", Subjects: []string{"token:ann"}, Actions: []authz.Action{authz.Append, authz.Read}, Topics: []string{"orders"}}

// Status 401 asks for a token. Status 403 names the caller, the action and the topic.
func TestAuthentication(t *testing.T) {
	f, _ := enforced(t, Settings{})
	for _, c := range []struct {
		shown, topic string
		want         int
		challenge    string
	}{
		{"Bearer ann", "orders", 200, ""}, {"Bearer ann", "payroll", 403, ""}, {"Bearer bob", "orders", 403, ""},
		{"", "orders", 401, "Bearer"}, {"Basic YW5uOmFubg==", "orders", 401, "Bearer"}, {"Bearer wrong", "orders", 401, `Bearer error="invalid_token"`},
	} {
		var headers []string
		if c.shown != "" {
			headers = []string{"Authorization", c.shown}
		}
		a := f.do("GET", "/v1/topics/"+c.topic+"/events", "", headers...)
		if a.StatusCode != c.want || a.Header.Get("WWW-Authenticate") != c.challenge {
			t.Errorf("%+v: %d %q %s", c, a.StatusCode, a.Header.Get("WWW-Authenticate"), a.body)
		}
		if a.StatusCode == 403 && !(strings.Contains(a.body, "token:") && strings.Contains(a.body, "read "+c.topic)) {
			t.Error(a.body)
		}
	}
	for _, probe := range []string{"/health", "/ready", "/version"} {
		if a := f.do("GET", probe, "", "Authorization", "Basic YW5uOmFubg=="); a.StatusCode != 200 {
			t.Error(probe, a.StatusCode, a.body)
		}
	}
}

// In enforced mode, readiness reasons require the Observe permission, and so do metrics if they are private.
func TestProbesHideDetailsWithoutObserve(t *testing.T) {
	f, guard := enforced(t, Settings{MetricsPrivate: true})
	guard.SetRules(authz.Rule{Name: "prometheus", Subjects: []string{"token:prometheus"}, Actions: []authz.Action{authz.Observe}})
	f.gw.RejectAppends(errs.New(errs.NoSpace, "the disk of n1 is full"))
	for shown, may := range map[string]bool{"Bearer prometheus": true, "Bearer ann": false, "Bearer wrong": false, "": false} {
		ready, metrics := f.do("GET", "/ready", "", "Authorization", shown), f.do("GET", "/metrics", "", "Authorization", shown)
		if ready.StatusCode != 503 || strings.Contains(ready.body, "n1 is full") != may || !strings.Contains(ready.body, `"disk"`) {
			t.Errorf("%q: %d %s", shown, ready.StatusCode, ready.body)
		}
		if (metrics.StatusCode == 200) != may {
			t.Errorf("%q: %d %s", shown, metrics.StatusCode, metrics.body)
		}
	}
}

func TestPrivateMetricsAreUnavailableDuringStartup(t *testing.T) {
	f, _ := enforced(t, Settings{MetricsPrivate: true})
	f.server.gw.Store(nil)
	if a := f.do("GET", "/metrics", ""); a.StatusCode != 503 {
		t.Error(a.StatusCode, a.body)
	}
}

func TestTwoAuthorizationHeaders(t *testing.T) {
	f, _ := enforced(t, Settings{})
	for _, values := range [][]string{{"Bearer ann", "Bearer bob"}, {"Bearer bob", "Bearer ann"}, {"Bearer ann", "Bearer ann"}} {
		r, w := httptest.NewRequest("GET", "/v1/topics/orders/events", nil), httptest.NewRecorder()
		r.Header["Authorization"] = values
		if f.server.ServeHTTP(w, r); w.Code != 401 {
			t.Error(values, w.Code)
		}
	}
}

// Browsers send preflight requests without a token.
func TestPreflightNeedsNoToken(t *testing.T) {
	const page = "https://example.org"
	f, _ := enforced(t, Settings{CORSOrigins: []string{page}})
	a := f.do("OPTIONS", "/v1/topics/orders/events", "", "Origin", page, "Access-Control-Request-Method", "GET", "Access-Control-Request-Headers", "authorization")
	if a.StatusCode != 204 || !strings.Contains(a.Header.Get("Access-Control-Allow-Headers"), "Authorization") {
		t.Error(a.StatusCode, a.Header)
	}
	if a := f.do("GET", "/v1/topics/orders/events", "", "Origin", page); a.StatusCode != 401 || a.Header.Get("Access-Control-Allow-Origin") != page {
		t.Error("CORS headers are missing from the error response:", a.StatusCode, a.Header)
	}
}

// A follow ends with the reason when its rule is removed, and reconnecting is denied.
func TestFollowEndsOnRevocation(t *testing.T) {
	f, guard := enforced(t, Settings{})
	address := f.listen(t) + "/v1/topics/orders/events"
	get := func() *http.Response {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Accept", typeSSE)
		r.Header.Set("Authorization", "Bearer ann")
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	a := get()
	defer a.Body.Close()
	lines, ended := bufio.NewScanner(a.Body), false
	for lines.Scan() {
		if lines.Text() == "event: live" {
			guard.SetRules()
		}
		ended = ended || strings.HasPrefix(lines.Text(), "data: ") && strings.Contains(lines.Text(), `"code":"forbidden"`)
	}
	if !ended || lines.Err() != nil {
		t.Error("the stream did not report why it ended:", lines.Err())
	}
	if again := get(); again.StatusCode != 403 {
		t.Error(again.StatusCode)
	}
}
