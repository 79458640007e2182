package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/test/testcluster"
)

// The tokens in an older copy may have been revoked since, so recovery requires a token policy. Enforced mode is
// preserved.
func TestRecoveryRequiresTokenPolicy(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.DefaultConfig(t)
		local := admin.WithCaller(t.Context(), serverCaller)
		n := start(t, c)
		if _, err := n.Internals().Authn.CreateToken(local, &gestav1.CreateTokenRequest{Name: "billing"}); err != nil {
			t.Fatal(err)
		}
		if _, err := n.Internals().Authn.CloseAccess(local, &gestav1.CloseAccessRequest{Force: true}); err != nil {
			t.Fatal(err)
		}
		n.Stop()
		if err := forceRecovery(t, c.Data, datadir.Recovery{}); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), "billing") {
			t.Fatalf("recovery without a token policy: %v", err)
		}
		for _, message := range []datadir.Tokens{datadir.KeepTokens, datadir.DropTokens} {
			if err := forceRecovery(t, c.Data, datadir.Recovery{Tokens: message}); err != nil {
				t.Fatal(err)
			}
			n = start(t, c)
			if s := n.Host().Meta().Access(); !s.Enforced || (s.Tokens.Len() == 1) != (message == datadir.KeepTokens) {
				t.Errorf("%v: %+v", message, s)
			}
			if err := n.Internals().Authorizer.Allow(nil, authz.Read, []byte("orders")); errs.CodeOf(err) != errs.Unauthenticated {
				t.Errorf("access control is disabled after a recovery: %v", err)
			}
			n.Stop()
		}
	})
}
