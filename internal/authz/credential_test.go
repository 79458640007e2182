package authz

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestCredentialFromHeaders(t *testing.T) {
	for header, want := range map[string]Credential{
		"":                         {},
		"Bearer gesta_x":           {Bearer: "gesta_x"},
		"bearer   gesta_x ":        {Bearer: "gesta_x"},
		"Bearer":                   {Scheme: "Bearer"},
		"Basic dXNlcjpwYXNzd29yZA": {Scheme: "Basic"},
		"negotiate YII":            {Scheme: "Negotiate"},
		"gesta_x":                  {Scheme: unknownScheme}, // the scheme is missing, so the first word is the secret
		"Token gesta_x":            {Scheme: unknownScheme},
	} {
		get := http.Header{"Authorization": {header}}.Values
		if got := NewCredential(get, nil, ""); got != want {
			t.Errorf("%q: %q %q", header, string(got.Bearer), got.Scheme)
		}
	}
	get := http.Header{"User-Agent": {"a\nb" + strings.Repeat("c", 1000)}}.Values
	if got := NewCredential(get, nil, "[::1]:7070"); got.Addr != "::1" || len(got.Program) > maxProgramLen || !strings.HasPrefix(got.Program, "abc") {
		t.Errorf("%+v", got)
	}
}

func TestCredentialFromCertificate(t *testing.T) {
	uri, err := url.Parse("spiffe://corp/billing")
	if err != nil {
		t.Fatal(err)
	}
	named := pkix.Name{CommonName: "common"}
	for want, c := range map[string]*x509.Certificate{
		"spiffe://corp/billing": {Subject: named, DNSNames: []string{"dns"}, URIs: []*url.URL{uri}},
		"dns":                   {Subject: named, DNSNames: []string{"dns", "other"}},
		"common":                {Subject: named},
	} {
		state := &tls.ConnectionState{PeerCertificates: []*x509.Certificate{c}}
		none := http.Header{}.Values
		if got := NewCredential(none, state, ""); got.Certificate != "" {
			t.Error("an unverified certificate yields the name", got.Certificate)
		}
		state.VerifiedChains = [][]*x509.Certificate{{c}}
		if got := NewCredential(none, state, ""); got.Certificate != want {
			t.Error(got.Certificate, "is not", want)
		}
	}
}

// No logging format reveals the token.
func TestCredentialIsNotPrinted(t *testing.T) {
	c := Credential{Bearer: "gesta_marked"}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		if text := fmt.Sprintf(verb, c) + fmt.Sprintf(verb, &c); strings.Contains(text, "marked") {
			t.Error(verb, text)
		}
	}
}

// Revoking a grant cancels its context with the reason.
func TestGrantContext(t *testing.T) {
	var j Enforcer
	g, err := j.Grant(&Identity{Subject: "token:a"}, Read, []byte("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer g.Release()
	ctx, cancel := g.WithContext(t.Context())
	defer cancel()
	j.Set(NewPolicy(PolicySpec{Enforced: true}))
	<-ctx.Done()
	if context.Cause(ctx) != g.Err() || g.Err() == nil {
		t.Error(context.Cause(ctx), g.Err())
	}
	other, end := new(Grant).WithContext(t.Context())
	if end(); other.Err() == nil {
		t.Error("the context did not end with the call")
	}
}

// Waiting for a revocation uses no goroutine, because there may be many open calls.
func TestGrantContextUsesNoGoroutine(t *testing.T) {
	var j Enforcer
	before := runtime.NumGoroutine()
	var all []context.Context
	for range 1000 {
		g, err := j.Grant(nil, Read, []byte("x"))
		if err != nil {
			t.Fatal(err)
		}
		ctx, end := g.WithContext(t.Context())
		defer end()
		all = append(all, ctx)
	}
	if more := runtime.NumGoroutine() - before; more > 100 {
		t.Errorf("%d goroutines wait", more)
	}
	j.Set(NewPolicy(PolicySpec{Enforced: true}))
	for _, ctx := range all {
		if ctx.Err() == nil || errs.CodeOf(context.Cause(ctx)) != errs.Unauthenticated {
			t.Fatal("the context was not canceled", context.Cause(ctx))
		}
	}
}

// On a compatibility listener, headers meant for the application are ignored unless one holds a cluster token.
func TestRepeatedAuthorization(t *testing.T) {
	values := []string{"Bearer gesta_a", "Bearer other", "Basic YTpi", ""}
	for i, first := range values {
		for j, second := range values {
			c := NewCredential(http.Header{"Authorization": {first, second}}.Values, nil, "")
			own := i == 0 || j == 0
			if f := c.WithoutForeignAuth(); !c.Repeated || !c.HasAuthorization() || f.Repeated != own || f.HasAuthorization() != own {
				t.Errorf("%q, %q: %+v", first, second, c)
			}
		}
	}
}

func TestCertificateExpiryUsesLastValidChain(t *testing.T) {
	until := func(seconds int64) *x509.Certificate { return &x509.Certificate{NotAfter: time.Unix(seconds, 0)} }
	state := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{until(9), until(3)}, {until(9), until(5), until(7)}}}
	if got := CertificateExpiry(state).Unix(); got != 5 {
		t.Errorf("got %d, want 5", got)
	}
}

func TestCursorsUnavailableBeforePolicyLoads(t *testing.T) {
	var j Enforcer
	j.Set(&Policy{NotLoaded: true})
	if err := j.Allow(nil, UseCursors, nil); errs.CodeOf(err) != errs.Unavailable {
		t.Error(err)
	}
}
