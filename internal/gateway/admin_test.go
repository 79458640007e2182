package gateway_test

import (
	"testing"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// Every call of the admin API is asked for by who may not, and is served to who may. Some are served by what the node registers here.
func TestAdminCalls(t *testing.T) {
	caller := gateway.Caller{Name: "eve"}
	for _, c := range admin.Calls() {
		o := gateway.Options{Cursors: gatewaytest.NewCursors(), Cluster: gatewaytest.NewCluster("n1"), Authorizer: denier{action: c.Needs}}
		if _, err := open(t, o, "a").Call(t.Context(), caller, c, c.NewRequest()); errs.CodeOf(err) != errs.Forbidden {
			t.Errorf("%s: %v", c.RPC, err)
		}
		o.Authorizer = nil
		gateway := open(t, o, "a")
		if !gateway.Admin().Has(c) {
			continue
		}
		if _, err := gateway.Call(t.Context(), caller, c, c.NewRequest()); errs.CodeOf(err) == errs.Unsupported || errs.CodeOf(err) == errs.Internal {
			t.Errorf("%s: %v", c.RPC, err)
		}
	}
}
