//go:build unix

package integration

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
)

// A client uses tokens from a real OIDC provider while the provider rotates its signing key. No request may fail.
func TestOIDCKeyRotation(t *testing.T) {
	t.Parallel()
	p, err := servers.StartProvider()
	servers.Require(t, err)
	defer p.Stop()
	n := testcluster.StartNode(t)
	mustApply(t, n, "kind: issuer\nname: corp\nissuer: "+p.URL+"\naudiences: [gesta]\ngroups: claims.groups\n"+
		"---\nkind: access\nname: admins\nsubjects: [group:corp/admins]\nactions: [append]\ntopics: [orders]\n")
	enforceAccess(t, n)
	var key atomic.Value // the header of the latest token, which identifies its key
	work := func() {
		t.Helper()
		c := testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, TokenSource: func(ctx context.Context) (string, error) {
			token, err := p.Token(ctx)
			header, _, _ := strings.Cut(token, ".")
			key.Store(header)
			return token, err
		}})
		defer c.Close()
		if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Events: []client.Event{{Type: "OrderPlaced"}}}); err != nil {
			t.Fatal(err)
		}
	}
	work()
	first := key.Load()
	if err := p.Rotate(); err != nil {
		t.Fatal(err)
	}
	n.Await("the provider signs with another key", func() bool {
		work()
		return key.Load() != first
	})
}
