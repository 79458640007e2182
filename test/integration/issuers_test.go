package integration

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// openProvider starts an OpenID Connect provider with one key. It returns the issuer URL and a function that signs
// tokens.
func openProvider(t *testing.T) (name string, sign func(claims jwt.MapClaims) string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, _ := private.PublicKey.Bytes()
	text := base64.RawURLEncoding.EncodeToString
	key := map[string]string{"kty": "EC", "crv": "P-256", "kid": "k1", "x": text(point[1:33]), "y": text(point[33:])}
	var server *httptest.Server
	server = testcluster.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		doc := map[string]any{"issuer": server.URL, "jwks_uri": server.URL + "/keys", "keys": []any{key}}
		_ = json.NewEncoder(w).Encode(doc)
	}))
	return server.URL, func(claims jwt.MapClaims) string {
		claims["iss"], claims["aud"], claims["exp"] = server.URL, "gesta", time.Now().Add(time.Hour).Unix()
		token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
		token.Header["kid"] = "k1"
		signed, err := token.SignedString(private)
		if err != nil {
			t.Fatal(err)
		}
		return signed
	}
}

// mustApply applies resources as the embedding program.
func mustApply(t *testing.T, n *testcluster.Node, text string) {
	t.Helper()
	if err := tryApply(t, n, text); err != nil {
		t.Fatal(err)
	}
}

func tryApply(t *testing.T, n *testcluster.Node, text string) error {
	t.Helper()
	resources := gestav1.NewResourcesClient(n.Gateway().AdminConn(gateway.Caller{Local: true, Identity: authz.Server()}))
	_, err := resources.ApplyResources(testcluster.Context(t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(text)}}})
	return err
}

// enforceAccess enables access control, overriding the safety checks.
func enforceAccess(t *testing.T, n *testcluster.Node) {
	t.Helper()
	asAdmin := admin.WithCaller(testcluster.Context(t), gateway.Caller{Local: true, Identity: authz.Server()})
	if _, err := n.Internals().Authn.CloseAccess(asAdmin, &gestav1.CloseAccessRequest{Force: true}); err != nil {
		t.Fatal(err)
	}
}

// TestOIDCTokens creates an issuer and a rule for one of its groups, enables access control, and tries tokens of
// members and non-members.
func TestOIDCTokens(t *testing.T) {
	testkit.Slow(t, "runs in real time")
	t.Parallel()
	name, sign := openProvider(t)
	n := testcluster.StartNode(t)
	issuer := fmt.Sprintf("kind: issuer\nname: corp\nissuer: %s\naudiences: [gesta]\n", name)
	mustApply(t, n, issuer+"groups: claims.groups\n---\nkind: access\nname: sales\nsubjects: [group:corp/sales]\nactions: [read, append]\ntopics: [orders]\n")
	wrong := strings.Replace(issuer, name, name+"/", 1)
	if err := tryApply(t, n, wrong); !strings.Contains(fmt.Sprint(err), "set issuer: "+name) || strings.Contains(fmt.Sprint(err), "apply it anyway") {
		t.Error("a mismatched issuer URL:", err)
	}
	enforceAccess(t, n)
	as := func(claims jwt.MapClaims) *client.Client {
		t.Helper()
		c := testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, Token: sign(claims)})
		return c
	}
	write := func(c *client.Client) error {
		_, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "o-1", Events: []client.Event{{Type: "OrderPlaced"}}})
		return err
	}
	ann, bob := as(jwt.MapClaims{"sub": "ann", "groups": []string{"sales"}}), as(jwt.MapClaims{"sub": "bob", "groups": []string{"legal"}})
	if err := write(ann); err != nil {
		t.Error(err)
	}
	if err := write(bob); !strings.Contains(fmt.Sprint(err), "user:corp/bob is not permitted to append orders") {
		t.Error("a user outside the permitted group:", err)
	}

	// Changing an issuer ends the open calls that it authenticated.
	caller, err := n.Internals().Authn.Identify(testcluster.Context(t), authz.Credential{Bearer: authz.Token(sign(jwt.MapClaims{"sub": "ann", "groups": []string{"sales"}}))})
	if err != nil {
		t.Fatal(err)
	}
	grant, err := n.Internals().Authorizer.Grant(caller, authz.Read, []byte("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer grant.Release()
	mustApply(t, n, issuer)
	select {
	case <-grant.Revoked():
	case <-testcluster.Context(t).Done():
		t.Fatal("the open call did not end")
	}
	if errs.CodeOf(grant.Err()) != errs.Unavailable { // so that clients retry
		t.Error(grant.Err())
	}
	if err := write(ann); !strings.Contains(fmt.Sprint(err), "user:corp/ann is not permitted to append orders") {
		t.Error("a group still applies after its claim was removed:", err)
	}
}
