package http

import (
	"net/http/httptest"
	"testing"
)

// A page that uses DNS rebinding cannot read from a node that is open to all local callers.
func TestDNSRebindingIsDenied(t *testing.T) {
	f := openWith(t, Settings{Hosts: []string{"gesta.test"}}, "a")
	private := true
	f.server.opts.Private = func() bool { return private }
	status := func(host string, headers ...string) int {
		r := httptest.NewRequest("GET", "/v1/topics", nil)
		r.Host = host
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		w := httptest.NewRecorder()
		f.server.ServeHTTP(w, r)
		return w.Code
	}
	browsers := [][]string{{"Accept-Language", "de"}, {"Origin", "http://evil.test"}, {"Referer", "http://evil.test/"}, {"User-Agent", "Mozilla/5.0"}}
	for _, browser := range browsers {
		for host, want := range map[string]int{
			"evil.test:7080": 403, "evil.test": 403, "localhost.evil.test": 403, "127.0.0.1.evil.test": 403,
			"localhost:7080": 200, "LOCALHOST.": 200, "gesta.localhost:7080": 200, "127.0.0.1:7080": 200, "[::1]:7080": 200, "[::1]": 200, "Gesta.test:7080": 200,
		} {
			if got := status(host, browser...); got != want {
				t.Error(browser, host, got)
			}
		}
	}
	if got := status("gesta:7080", "User-Agent", "curl/8"); got != 200 {
		t.Error("non-browser request with a container host name:", got)
	}
	private = false // the node is reachable from other machines, or in enforced mode
	if got := status("evil.test", browsers[0]...); got != 200 {
		t.Error(got)
	}
}
