package gateway_test

import (
	"testing"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// Every admin API call is denied without permission and served with it. Some are served by servers that the node
// registers.
func TestAdminCalls(t *testing.T) {
	caller := gateway.Caller{Name: "eve"}
	for _, c := range admin.Calls() {
		o := gateway.Options{Cursors: gatewaytest.NewCursors(), Authorizer: denier{action: c.Permission}}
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
