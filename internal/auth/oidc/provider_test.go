package oidc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/resource"
)

// provider is a fake OpenID Connect provider.
type provider struct {
	*httptest.Server
	mu      sync.Mutex
	name    string // issuer name in its discovery document
	keys    []any
	down    bool
	token   string // bearer token required to fetch the keys
	fetches atomic.Int32
}

func newProvider(t *testing.T, keys ...any) *provider {
	t.Helper()
	p := &provider{keys: keys}
	p.Server = httptest.NewServer(p)
	t.Cleanup(p.Close)
	p.name = p.URL + "/app/"
	return p
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var doc any
	switch {
	case p.down:
		http.Error(w, "down", http.StatusBadGateway)
		return
	case p.token != "" && r.Header.Get("Authorization") != "Bearer "+p.token:
		http.Error(w, "who are you?", http.StatusUnauthorized)
		return
	case r.URL.Path == "/app/.well-known/openid-configuration":
		doc = map[string]any{"issuer": p.name, "jwks_uri": p.URL + "/keys"}
	case r.URL.Path == "/keys" && !strings.Contains(r.Header.Get("Accept"), "application/jwk-set+json"):
		w.WriteHeader(http.StatusNotAcceptable) // like the Kubernetes API server
		return
	case r.URL.Path == "/keys":
		p.fetches.Add(1)
		doc = map[string]any{"keys": p.keys}
	default:
		http.NotFound(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(doc)
}

func (p *provider) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// keyPair is a provider's key pair.
type keyPair struct {
	id      string
	method  jwt.SigningMethod
	private crypto.Signer
}

func newKeyPair(t *testing.T, id, algorithm string) keyPair {
	t.Helper()
	p := keyPair{id: id, method: jwt.GetSigningMethod(algorithm)}
	var err error
	switch algorithm {
	case "RS256", "PS256":
		p.private, err = rsa.GenerateKey(rand.Reader, 2048)
	case "ES256":
		p.private, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case "ES384":
		p.private, err = ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	case "ES512":
		p.private, err = ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	case "EdDSA":
		_, p.private, err = ed25519.GenerateKey(rand.Reader)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// public returns the public key as a JSON Web Key.
func (p keyPair) public() map[string]any {
	text := base64.RawURLEncoding.EncodeToString
	k := map[string]any{"kid": p.id, "use": "sig"}
	switch of := p.private.Public().(type) {
	case *rsa.PublicKey:
		k["kty"], k["n"], k["e"] = "RSA", text(of.N.Bytes()), text(big.NewInt(int64(of.E)).Bytes())
	case *ecdsa.PublicKey:
		point, _ := of.Bytes()
		half := len(point) / 2
		k["kty"], k["crv"], k["x"], k["y"] = "EC", of.Curve.Params().Name, text(point[1:1+half]), text(point[1+half:])
	case ed25519.PublicKey:
		k["kty"], k["crv"], k["x"] = "OKP", "Ed25519", text(of)
	}
	return k
}

func (p keyPair) sign(t *testing.T, claims jwt.MapClaims) authz.Token {
	t.Helper()
	token := jwt.NewWithClaims(p.method, claims)
	if p.id != "" {
		token.Header["kid"] = p.id
	}
	text, err := token.SignedString(p.private)
	if err != nil {
		t.Fatal(err)
	}
	return authz.Token(text)
}

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// harness is the test fixture for Issuers.
type harness struct {
	*Issuers
	t     *testing.T
	clock *clock.Manual
	files sync.Map
	log   *syncBuffer
}

func newHarness(t *testing.T) *harness {
	b := &harness{t: t, clock: clock.NewManual(start), log: new(syncBuffer)}
	b.Issuers = b.open()
	return b
}

// open simulates a node start.
func (b *harness) open() *Issuers {
	return New(Options{
		Now: b.clock.Now, Logger: slog.New(slog.NewTextHandler(b.log, nil)),
		Load: func(name string) ([]byte, error) {
			text, _ := b.files.Load(name)
			found, _ := text.([]byte)
			return found, nil
		},
		Store: func(name string, text []byte) error {
			if text == nil {
				b.files.Delete(name)
				return nil
			}
			b.files.Store(name, text)
			return nil
		},
	})
}

// syncBuffer is a buffer that is safe for concurrent use.
type syncBuffer struct {
	mu sync.Mutex
	w  strings.Builder
}

func (l *syncBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}

func (l *syncBuffer) String() string { l.mu.Lock(); defer l.mu.Unlock(); return l.w.String() }

var changes atomic.Uint64

func issuerResource(t *testing.T, name, spec string) resource.Resource {
	t.Helper()
	found, err := resource.Read(resource.File{Text: []byte("kind: issuer\nname: " + name + "\n" + spec)})
	if err != nil {
		t.Fatal(err)
	}
	return resource.Resource{Kind: "issuer", Name: name, Versions: []resource.Version{{Change: changes.Add(1), Spec: found[0].Spec}}}
}

func issuerSpec(p *provider, more string) string {
	return fmt.Sprintf("issuer: %s\naudiences: [gesta]\n%s", p.name, more)
}

// claims returns the claims of a valid token with overrides. A nil override removes the claim.
func claims(p *provider, with jwt.MapClaims) jwt.MapClaims {
	all := jwt.MapClaims{"iss": p.name, "aud": "gesta", "sub": "u1", "exp": start.Add(time.Hour).Unix()}
	maps.Copy(all, with)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	return all
}
