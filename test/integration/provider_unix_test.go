//go:build unix

package integration

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
)

// A client uses tokens from a real OIDC provider while the provider rotates its signing key. No request may fail.
func TestOIDCKeyRotation(t *testing.T) {
	p, err := servers.StartProvider()
	servers.Require(t, err)
	defer p.Stop()
	n := start(t, testConfig(t, t.TempDir()))
	mustApply(t, n, "kind: issuer\nname: corp\nissuer: "+p.URL+"\naudiences: [gesta]\ngroups: claims.groups\n"+
		"---\nkind: access\nname: admins\nsubjects: [group:corp/admins]\nactions: [append]\ntopics: [orders]\n")
	enforceAccess(t, n)
	var key atomic.Value // the header of the latest token, which identifies its key
	work := func() {
		t.Helper()
		c, err := client.New(client.Options{Addrs: []string{n.Addr()}, Timeout: testTimeout, TokenSource: func(ctx context.Context) (string, error) {
			token, err := p.Token(ctx)
			header, _, _ := strings.Cut(token, ".")
			key.Store(header)
			return token, err
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Append(testContext(t), client.Append{Topic: "orders", Events: []client.Event{{Type: "OrderPlaced"}}}); err != nil {
			t.Fatal(err)
		}
	}
	work()
	first := key.Load()
	if err := p.Rotate(); err != nil {
		t.Fatal(err)
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for ctx := testContext(t); key.Load() == first; work() {
		select {
		case <-ctx.Done():
			t.Fatal("the provider still uses its old key")
		case <-tick.C:
		}
	}
}
