package node

import (
	"net/http"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestHTTPSettings(t *testing.T) {
	c := DefaultConfig()
	if err := c.checkHTTP(); err != nil {
		t.Fatal(err)
	}
	c.Web.CORSOrigins = "https://a.example, http://localhost:3000,*"
	if err := c.checkHTTP(); err != nil {
		t.Error(err)
	}
	if s := c.Web.settings(); len(s.CORSOrigins) != 3 || s.CORSOrigins[1] != "http://localhost:3000" || s.WriteTimeout != 30*time.Second {
		t.Errorf("%+v", s)
	}
	for _, bad := range []string{"a.example", "https://a.example/", "https://", "null"} {
		c.Web.CORSOrigins = bad
		if e := errs.As(c.checkHTTP()); e == nil || e.Details["field"] != "cors_origins" {
			t.Errorf("%q: %v", bad, e)
		}
	}
	c = DefaultConfig()
	c.Web.Heartbeat = time.Millisecond
	if e := errs.As(c.checkHTTP()); e == nil || e.Details["field"] != "http_heartbeat" {
		t.Errorf("%v", e)
	}
}

func TestHostCheckAppliesInPermissiveMode(t *testing.T) {
	n := &Node{config: DefaultConfig()}
	n.config.HTTP, n.config.Insecure, n.config.Cluster.HTTPAdvertise = ":7080", true, "N1.example.test:7080"
	check := n.newHostCheck(newOptions(nil))
	for _, enforced := range []bool{false, true} {
		n.authorizer.Set(authz.NewPolicy(authz.PolicySpec{Enforced: enforced}))
		for host, allowed := range map[string]bool{"n2:7080": true, "n1.example.test:7080": true, "evil.test:7080": enforced} {
			if err := check(&http.Request{Host: host, Header: http.Header{"User-Agent": {"Mozilla/5.0"}}}); (err == nil) != allowed {
				t.Errorf("enforced %t, host %s: %v", enforced, host, err)
			}
		}
	}
}
