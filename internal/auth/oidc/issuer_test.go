package oidc

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestClaims(t *testing.T) {
	key := newKeyPair(t, "k1", "ES256")
	p := newProvider(t, key.public())
	b := newHarness(t)
	type with = jwt.MapClaims
	for name, c := range map[string]struct {
		spec   string
		claims with
		want   string // subject and groups, or part of the error
	}{
		"one audience":           {"", with{}, "user:corp/u1"},
		"several audiences":      {"", with{"aud": []string{"other", "gesta"}}, "user:corp/u1"},
		"another audience":       {"", with{"aud": "other"}, `(aud) is ["other"], but issuer corp accepts only ["gesta"]`},
		"a part of the audience": {"", with{"aud": "gest"}, "(aud)"},
		"no audience":            {"", with{"aud": nil}, "(aud)"},
		"Cognito": {"audience: claims.client_id\ngroups: claims['cognito:groups']", with{"aud": nil, "client_id": "gesta", "cognito:groups": []string{"a"}},
			"user:corp/u1 group:corp/a"},
		"Cognito, not configured": {"", with{"aud": nil, "client_id": "gesta"}, "set audience: claims.client_id"},
		"Cognito, another client": {"audience: claims.client_id", with{"client_id": "other"}, `(claims.client_id) is ["other"]`},
		"Cognito, no client":      {"audience: claims.client_id", with{}, "(claims.client_id) is missing"},
		"computed audiences":      {"audience: claims.apps", with{"apps": []string{"a", "gesta"}}, "user:corp/u1"},
		"Unicode spaces": {"groups: claims.groups", with{"groups": []string{"a\u3000b", "c\u00a0d\u200ce"}},
			"user:corp/u1 group:corp/a\u3000b group:corp/c\u00a0d\u200ce"},
		"a bidirectional override":   {"", with{"sub": "a\u202eb"}, "is not a valid user name"},
		"exp as a string":            {"", with{"exp": "1893456000"}, "the exp claim must be"},
		"nbf as a string":            {"", with{"nbf": "0"}, "the nbf claim must be"},
		"aud as a number":            {"", with{"aud": 1}, "the aud claim must be"},
		"iss as a number":            {"", with{"iss": 1}, "the iss claim must be a string, but is a number"},
		"aud with a number":          {"", with{"aud": []any{"gesta", 1}}, "but is a list that contains a number"},
		"nbf as a boolean":           {"", with{"nbf": true}, "but is a boolean"},
		"sub as a list":              {"", with{"sub": []string{"a"}}, "claims.sub, which is a list"},
		"sub as an object":           {"", with{"sub": with{}}, "claims.sub, which is an object"},
		"client_id as a number":      {"audience: claims.client_id", with{"client_id": 1}, "(claims.client_id) is a number"},
		"email_verified as a number": {"user: claims.email", with{"email": "a@b", "email_verified": 1}, "(it is a number)"},
		"a group as a boolean":       {"groups: claims.groups", with{"groups": []any{"a", true}}, "has a boolean"},
		"no sub":                     {"", with{"sub": nil}, "issuer corp identifies users by claims.sub, which is missing from the token"},
		"an empty sub":               {"", with{"sub": ""}, "claims.sub"},
		"a sub of two lines":         {"", with{"sub": "a\nb"}, "is not a valid user name"},
		"a number for a name":        {"user: claims.uid", with{"uid": 17}, "user:corp/17"},
		"groups":                     {"groups: claims.groups", with{"groups": []string{"admins", "b"}}, "user:corp/u1 group:corp/admins group:corp/b"},
		"one group as a text":        {"groups: claims.groups", with{"groups": "admins"}, "user:corp/u1 group:corp/admins"},
		"no groups":                  {"groups: claims.groups", with{}, "user:corp/u1"},
		"groups that are none":       {"groups: claims.groups", with{"groups": map[string]int{"a": 1}}, "a list of names"},
		"groups not configured":      {"", with{"groups": []string{"admins"}}, "user:corp/u1"},
		"roles of a client": {`groups: claims.resource_access["my.app"].roles`, with{"resource_access": with{"my.app": with{"roles": []string{"r"}}}},
			"user:corp/u1 group:corp/r"},
		"an address":               {"user: claims.email", with{"email": "a@b", "email_verified": true}, "user:corp/a@b"},
		"no email_verified claim":  {"user: claims.email", with{"email": "a@b"}, "email_verified: true"},
		"one that is not verified": {"user: claims.email", with{"email": "a@b", "email_verified": false}, "email_verified: true"},
		"too many groups":          {"groups: claims.groups", with{"hasgroups": true}, "app roles"},
		"too many groups, elsewhere": {"groups: claims.groups", with{"_claim_names": with{"groups": "src1"}},
			"app roles"},
		"too many groups, but roles": {"groups: claims.roles", with{"hasgroups": true, "roles": []string{"r"}}, "user:corp/u1 group:corp/r"},
		"used before it was made":    {"", with{"iat": start.Add(time.Hour).Unix()}, "user:corp/u1"},
		"begins in a moment":         {"", with{"nbf": start.Add(50 * time.Second).Unix()}, "user:corp/u1"},
		"begins later":               {"", with{"nbf": start.Add(2 * time.Minute).Unix()}, "not valid before 2026-03-01T12:02:00Z (nbf; now 2026-03-01T12:00:00Z"},
		"ended a moment ago":         {"", with{"exp": start.Add(-50 * time.Second).Unix()}, "user:corp/u1"},
		"ended":                      {"", with{"exp": start.Add(-time.Minute).Unix()}, "expired at 2026-03-01T11:59:00Z (now 2026-03-01T12:00:00Z)"},
		"never ends":                 {"", with{"exp": nil}, "has no exp"},
		"of another name": {"", with{"iss": strings.TrimSuffix(p.name, "/")},
			fmt.Sprintf("iss claim is %q, but issuer corp is configured as %q", strings.TrimSuffix(p.name, "/"), p.name)},
	} {
		t.Run(name, func(t *testing.T) {
			b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(p, c.spec))})
			prefetchKeys(t, b, key.sign(t, claims(p, with{"jti": name})))
			verified, err := b.Verify(t.Context(), key.sign(t, claims(p, c.claims)), true)
			got := fmt.Sprint(err)
			if err == nil {
				got = strings.Join(append([]string{verified.Subject}, verified.Groups...), " ")
			} else if errs.CodeOf(err) != errs.Unauthenticated {
				t.Error(err)
			}
			if err == nil && got != c.want || !strings.Contains(got, c.want) {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}

// prefetchKeys makes the issuer fetch its keys.
func prefetchKeys(t *testing.T, b *harness, token authz.Token) {
	t.Helper()
	if _, err := b.Verify(t.Context(), token, true); errs.CodeOf(err) == errs.Unavailable {
		t.Fatal(err)
	}
}

// A key is accepted only with its own algorithms, and symmetric algorithms are never accepted.
func TestSignatures(t *testing.T) {
	var public []any
	var pairs []keyPair
	for _, algorithm := range []string{"RS256", "PS256", "ES256", "ES384", "ES512", "EdDSA"} {
		p := newKeyPair(t, algorithm, algorithm)
		pairs, public = append(pairs, p), append(public, p.public())
	}
	narrow := newKeyPair(t, "narrow", "RS256")
	asked := narrow.public()
	asked["alg"] = "PS256"
	public = append(public, asked,
		map[string]any{"kid": "new", "kty": "AKP", "alg": "ML-DSA-65", "pub": "AAAA"}, map[string]any{"kid": "k1", "kty": "EC", "crv": "secp256k1", "x": "AA", "y": "AA"},
		map[string]any{"kid": "ed448", "kty": "OKP", "crv": "Ed448", "x": "AAAA"}, map[string]any{"kid": "shared", "kty": "oct", "k": "c2VjcmV0"}, "no key")
	p := newProvider(t, public...)
	b := newHarness(t)
	b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(p, ""))})
	for _, one := range pairs {
		unnamed := one
		unnamed.id = ""
		for _, token := range []authz.Token{one.sign(t, claims(p, nil)), unnamed.sign(t, claims(p, nil))} {
			if _, err := b.Verify(t.Context(), token, true); err != nil {
				t.Errorf("%s: %v", one.id, err)
			}
		}
	}
	other := newKeyPair(t, "ES256", "ES256")
	hmac := jwt.NewWithClaims(jwt.SigningMethodHS256, claims(p, nil))
	hmac.Header["kid"] = "shared"
	shared, _ := hmac.SignedString([]byte("secret"))
	none, _ := jwt.NewWithClaims(jwt.SigningMethodNone, claims(p, nil)).SignedString(jwt.UnsafeAllowNoneSignatureType)
	good := string(pairs[2].sign(t, claims(p, nil)))
	parts := strings.Split(good, ".")
	changed := parts[0] + "." + base64.RawURLEncoding.EncodeToString([]byte(`{"iss":"`+p.name+`","aud":"gesta","sub":"admin","exp":9999999999}`)) + "." + parts[2]
	for name, token := range map[string]authz.Token{
		"another's key by the same name": other.sign(t, claims(p, nil)), "a shared secret": authz.Token(shared), "no signature": authz.Token(none),
		"an algorithm that is not the key's": narrow.sign(t, claims(p, nil)), "other claims": authz.Token(changed),
		"two parts": "ey.J", "nonsense": "eyJ.eyJ.x", "no JSON": authz.Token("eyJ" + good), "too long": authz.Token("eyJ." + strings.Repeat("a", maxTokenBytes) + ".a"),
	} {
		if _, _, err := b.Identify(t.Context(), token, true); errs.CodeOf(err) != errs.Unauthenticated || strings.Contains(err.Error(), string(token)) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if notes, err := CheckIssuer(t.Context(), b.configured()[0].spec); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "5 keys") {
		t.Error(notes, err)
	}
}

// An unknown key triggers one fetch, and then no more for a minute.
func TestKeyRotation(t *testing.T) {
	first, second, third := newKeyPair(t, "k1", "ES256"), newKeyPair(t, "k2", "ES256"), newKeyPair(t, "k3", "ES256")
	p := newProvider(t, first.public())
	b := newHarness(t)
	b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(p, ""))})
	find := func(k keyPair) error { _, err := b.Verify(t.Context(), k.sign(t, claims(p, nil)), true); return err }
	if err := find(first); err != nil {
		t.Fatal(err)
	}
	b.clock.Advance(minFetchInterval)
	p.set(func() { p.keys = []any{first.public(), second.public()} })
	before := p.fetches.Load()
	var all sync.WaitGroup
	for range 20 {
		token := second.sign(t, claims(p, nil))
		all.Go(func() {
			if _, err := b.Verify(t.Context(), token, true); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if n := p.fetches.Load() - before; n != 1 {
		t.Errorf("%d fetches for 20 who wait", n)
	}
	for range 5 {
		if err := find(third); errs.CodeOf(err) != errs.Unavailable { // the key may be new
			t.Error(err)
		}
	}
	if n := p.fetches.Load() - before; n != 1 {
		t.Errorf("%d fetches in a minute", n)
	}
	b.clock.Advance(minFetchInterval)
	if err := find(third); errs.CodeOf(err) != errs.Unauthenticated {
		t.Error(err)
	}

	// A withdrawn key is no longer accepted, even for a cached token.
	p.set(func() { p.keys = []any{second.public()} })
	b.clock.Advance(refreshInterval)
	b.Tick()
	testkit.Eventually(t, "the key is withdrawn", func() bool { return errs.CodeOf(find(first)) == errs.Unauthenticated })
	if err := find(second); err != nil {
		t.Error(err)
	}
}

// Cached keys bridge a provider outage for one day, even across a restart. Without keys, tokens fail with Unavailable.
func TestProviderOutage(t *testing.T) {
	key := newKeyPair(t, "k1", "ES256")
	p := newProvider(t, key.public())
	b := newHarness(t)
	now := []resource.Resource{issuerResource(t, "corp", issuerSpec(p, ""))}
	token := key.sign(t, claims(p, jwt.MapClaims{"exp": start.Add(48 * time.Hour).Unix()}))
	code := func(s *Issuers, wait bool) errs.Code {
		_, err := s.Verify(t.Context(), token, wait)
		return errs.CodeOf(err)
	}

	p.set(func() { p.down = true })
	b.Set(now)
	if got := code(b.Issuers, true); got != errs.Unavailable {
		t.Error("without keys:", got)
	}
	if all := b.Problems(); len(all) != 1 || !strings.Contains(all[0], "502") {
		t.Error(all)
	}
	p.set(func() { p.down = false })
	b.clock.Advance(minFetchInterval)
	b.Tick() // keys are refetched without a request
	testkit.Eventually(t, "the token is accepted", func() bool { return code(b.Issuers, false) == "" })

	p.set(func() { p.down = true })
	testkit.Eventually(t, "the keys are stored", func() bool { _, exists := b.files.Load("corp"); return exists })
	again := b.open()
	again.Set(now)
	for _, c := range []struct {
		after time.Duration
		want  errs.Code
	}{{0, ""}, {23 * time.Hour, ""}, {time.Hour, errs.Unavailable}} {
		b.clock.Advance(c.after)
		for _, s := range []*Issuers{b.Issuers, again} {
			if got := code(s, true); got != c.want {
				t.Errorf("%s later: %q, want %q", c.after, got, c.want)
			}
		}
	}
	again.Set(nil)
	if _, exists := b.files.Load("corp"); exists {
		t.Error("the keys of a deleted issuer are still stored")
	}
	if got := code(again, true); got != errs.Unauthenticated {
		t.Error("unconfigured issuer:", got)
	}
}

func TestKeysAreNotStoredAfterClose(t *testing.T) {
	p, b := newProvider(t, newKeyPair(t, "k", "ES256").public()), newHarness(t)
	b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(p, ""))})
	testkit.Eventually(t, "the keys are stored", func() bool { _, exists := b.files.Load("corp"); return exists })
	b.Close()
	b.files.Delete("corp")
	keys := b.configured()[0].keyring
	keys.mu.Lock()
	done := keys.start()
	keys.mu.Unlock()
	<-done
	if _, exists := b.files.Load("corp"); exists {
		t.Error("a fetch stored its keys after Close")
	}
}

// A groups claim that is not a list is accepted, so the denial that may follow has to explain it.
func TestDenialExplainsTheGroupsClaim(t *testing.T) {
	key := newKeyPair(t, "k", "ES256")
	p, b := newProvider(t, key.public()), newHarness(t)
	b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(p, "groups: claims.groups"))})
	for want, groups := range map[string]any{
		`"group:corp/5", because claims.groups is a number`: 5, "claims.groups is a string": "a b", "claims.groups is missing": nil, "": []any{"a", 5},
	} {
		identity, _, err := b.Identify(t.Context(), key.sign(t, claims(p, jwt.MapClaims{"groups": groups})), true)
		if err != nil {
			t.Fatal(err)
		}
		policy := authz.NewPolicy(authz.PolicySpec{Issuers: []string{identity.TokenID}})
		err = policy.Decide(identity, authz.Read, nil).Err(identity, authz.Read, nil)
		if errs.CodeOf(err) != errs.Forbidden || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "groups") != (want != "") {
			t.Errorf("groups %v: %v", groups, err)
		}
	}
}

// Subjects are scoped to their issuer and follow its current configuration.
func TestIssuersAreIsolated(t *testing.T) {
	one, other := newKeyPair(t, "k", "ES256"), newKeyPair(t, "k", "ES256")
	corp, partner := newProvider(t, one.public()), newProvider(t, other.public())
	b := newHarness(t)
	groups := "groups: claims.groups"
	b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(corp, groups)), issuerResource(t, "partner", issuerSpec(partner, groups))})
	admins := jwt.MapClaims{"groups": []string{"admins"}}
	token := other.sign(t, claims(partner, admins))
	identity, id, err := b.Identify(t.Context(), token, true)
	if err != nil || identity.Subject != "user:partner/u1" || fmt.Sprint(identity.Groups) != "[group:partner/admins]" || strings.Contains(id, string(token)) {
		t.Fatal(identity, err)
	}
	if _, err := b.Verify(t.Context(), other.sign(t, claims(corp, admins)), true); errs.CodeOf(err) != errs.Unauthenticated {
		t.Error("one issuer impersonated another:", err)
	}
	b.Set([]resource.Resource{issuerResource(t, "partner", issuerSpec(partner, ""))})
	if again, _, err := b.Identify(t.Context(), token, true); err != nil || again.Groups != nil || again.TokenID == identity.TokenID {
		t.Error("the previous configuration is still in effect:", again, err)
	}
}

func TestIsInsecureURL(t *testing.T) {
	for address, want := range map[string]bool{"http://keycloak:8080/keys": true, "http://10.0.0.7": true, "https://idp.example.com": false,
		"http://127.0.0.1:5556/dex": false, "http://localhost:80": false, "http://[::1]:80": false} {
		if isInsecureURL(address) != want {
			t.Error(address)
		}
	}
}

func TestCheckIssuer(t *testing.T) {
	key := newKeyPair(t, "k1", "ES256")
	p := newProvider(t, key.public())
	file := filepath.Join(t.TempDir(), "token")
	try := func(spec string) error {
		r := issuerResource(t, "corp", spec)
		body, err := resource.Parse("issuer", r.Version().Spec)
		if err != nil {
			t.Fatal(err)
		}
		_, err = CheckIssuer(t.Context(), body.(*resource.Issuer))
		return err
	}
	if err := try(issuerSpec(p, "")); err != nil {
		t.Error(err)
	}
	slashless := strings.TrimSuffix(p.name, "/")
	if err := try("issuer: " + slashless + "\naudiences: [a]"); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "set issuer: "+p.name) {
		t.Error(err)
	}
	if err := try("issuer: accounts.example.com\naudiences: [a]\nkeys: {url: '" + p.URL + "/keys'}"); err != nil {
		t.Error("keys elsewhere:", err)
	}
	if err := try("issuer: x\naudiences: [a]\nkeys: {url: '" + p.URL + "/other'}"); errs.CodeOf(err) != errs.Unavailable {
		t.Error(err)
	}

	// Some providers require authentication to fetch their keys.
	own := string(key.sign(t, claims(p, nil)))
	p.set(func() { p.token = own })
	if err := try(issuerSpec(p, "")); !strings.Contains(fmt.Sprint(err), "keys.token_file") {
		t.Error(err)
	}
	for text, want := range map[string]bool{own + "\n": true, "a password": false, "": false} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := try(issuerSpec(p, "keys: {token_file: '"+filepath.ToSlash(file)+"'}")); (err == nil) != want || err != nil && text != "" && strings.Contains(err.Error(), text) {
			t.Errorf("%.10q: %v", text, err)
		}
	}
}

// renamedMethod is a signing method with another name in the token's header.
type renamedMethod struct {
	jwt.SigningMethod
	name string
}

func (m renamedMethod) Alg() string { return m.name }

func TestEd25519AlgorithmNames(t *testing.T) {
	for _, inKey := range []string{"", "EdDSA", "Ed25519"} {
		key, other := newKeyPair(t, "k", "EdDSA"), newKeyPair(t, "k", "EdDSA")
		public := key.public()
		public["alg"] = inKey
		p, b := newProvider(t, public), newHarness(t)
		b.Set([]resource.Resource{issuerResource(t, "corp", issuerSpec(p, ""))})
		for _, inToken := range []string{"EdDSA", "Ed25519"} {
			key.method = renamedMethod{jwt.SigningMethodEdDSA, inToken}
			other.method = key.method
			if _, err := b.Verify(t.Context(), key.sign(t, claims(p, nil)), true); err != nil {
				t.Errorf("key %q, token %q: %v", inKey, inToken, err)
			}
			if _, err := b.Verify(t.Context(), other.sign(t, claims(p, nil)), true); errs.CodeOf(err) != errs.Unauthenticated {
				t.Errorf("key %q, token %q from another key: %v", inKey, inToken, err)
			}
		}
	}
}
