package http

import (
	"net/http/httptest"
	"testing"
)

// A page that uses DNS rebinding cannot reach a node in permissive mode, but other clients can use any name.
func TestDNSRebindingIsDenied(t *testing.T) {
	f := openWith(t, Settings{}, "a")
	policy := HostPolicy{Hosts: []string{"gesta.test", "*.corp.test"}, Origins: []string{"https://app.test"}}
	f.server.opts.CheckHost = policy.Check
	check := func(allowed bool, host string, headers ...string) {
		t.Helper()
		r := httptest.NewRequest("GET", "/v1/topics", nil)
		r.Host = host
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		w := httptest.NewRecorder()
		if f.server.ServeHTTP(w, r); w.Code != map[bool]int{true: 200, false: 403}[allowed] {
			t.Errorf("exposed %t, host %s, headers %q: status %d", policy.Exposed, host, headers, w.Code)
		}
	}
	for _, exposed := range []bool{false, true} {
		policy.Exposed = exposed
		for _, browser := range [][]string{{"Accept-Language", "de"}, {"Origin", "http://evil.test"}, {"Referer", "http://evil.test/"}, {"User-Agent", "Mozilla/5.0"}} {
			for host, allowed := range map[string]bool{
				"evil.test:7080": false, "evil.test": false, "evil.test.": false, "localhost.evil.test": false, "127.0.0.1.evil.test": false,
				"gesta.svc.evil.test": false, "evilcorp.test": false,
				"localhost:7080": true, "LOCALHOST.": true, "gesta.localhost:7080": true, "127.0.0.1:7080": true, "[::1]:7080": true, "[::1]": true,
				"Gesta.test:7080": true, "n1.corp.test": true,
				"gesta:7080": exposed, "gesta.prod.svc": exposed, "gesta-0.gesta.prod.svc.cluster.local:7080": exposed, "host.docker.internal": exposed,
			} {
				check(allowed, host, browser...)
			}
		}
		check(true, "gesta.prod", "User-Agent", "curl/8")
		check(true, "gesta.prod", "User-Agent", "node", "Accept-Language", "*", "Sec-Fetch-Mode", "cors")
		check(true, "gesta.prod", "User-Agent", "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4")
		check(exposed, "db.test", "Origin", "https://app.test")
		check(exposed, "db.test", "User-Agent", "Mozilla/5.0", "X-Forwarded-Proto", "https", "Sec-Fetch-Site", "none")
		check(false, "evil.test", "User-Agent", "Mozilla/5.0", "X-Forwarded-Proto", "https")
	}
}
