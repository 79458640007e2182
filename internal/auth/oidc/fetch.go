package oidc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// maxDocumentBytes limits the size of provider responses and local files.
const maxDocumentBytes = 1 << 20

// fetch downloads an issuer's JSON Web Key Set. It returns an Invalid error if the configuration is wrong.
func fetch(ctx context.Context, spec *resource.Issuer) ([]byte, error) {
	w, err := newProviderClient(spec)
	if err != nil {
		return nil, err
	}
	defer w.client.CloseIdleConnections()
	if spec.Keys.URL != "" {
		return w.get(ctx, spec.Keys.URL)
	}
	at, err := w.discover(ctx, spec.Issuer)
	if err != nil {
		return nil, err
	}
	return w.get(ctx, at)
}

// providerClient is an HTTP client for one provider.
type providerClient struct {
	client http.Client
	token  string
	origin *url.URL // the token is sent only to this origin
}

func newProviderClient(spec *resource.Issuer) (*providerClient, error) {
	w := &providerClient{}
	at := spec.Keys.URL
	if at == "" {
		at = spec.Issuer
	}
	var err error
	if w.origin, err = url.Parse(at); err != nil {
		return nil, errs.New(errs.Invalid, "invalid URL for the issuer's keys; check keys.url and issuer in the issuer resource")
	}
	trust := &tls.Config{MinVersion: tls.VersionTLS12}
	if spec.Keys.CA != "" {
		text, err := readFile("keys.ca", spec.Keys.CA)
		if err != nil {
			return nil, err
		}
		if trust.RootCAs = x509.NewCertPool(); !trust.RootCAs.AppendCertsFromPEM(text) {
			return nil, errs.New(errs.Unavailable, "keys.ca: no certificate found in %s", spec.Keys.CA)
		}
	}
	if w.token, err = readToken(spec.Keys.TokenFile); err != nil {
		return nil, err
	}
	w.client = http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: new(net.Dialer).DialContext, TLSClientConfig: trust, ForceAttemptHTTP2: true},
		// A redirect could lead anywhere, so the final URL must be configured explicitly.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return w, nil
}

// readToken reads the bearer token to send to the provider. It rejects anything but a JSON Web Token, so that the
// setting cannot be used to leak other files.
func readToken(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	text, err := readFile("keys.token_file", name)
	if err != nil {
		return "", err
	}
	token := strings.TrimSpace(string(text))
	parts := strings.Split(token, ".")
	letters := func(r rune) bool {
		return r == '-' || r == '_' || r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z'
	}
	if len(parts) != 3 || !strings.HasPrefix(token, "ey") || strings.ContainsFunc(strings.Join(parts, ""), func(r rune) bool { return !letters(r) }) {
		return "", errs.New(errs.Unavailable, "keys.token_file: %s does not contain a JSON Web Token", name)
	}
	return token, nil
}

func readFile(field, name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("not a regular file")
	}
	var text []byte
	if err == nil && info.Size() > maxDocumentBytes {
		err = errors.New("file is too large")
	}
	if err == nil {
		text, err = secretfile.Read(name)
	}
	if err != nil {
		return nil, errs.New(errs.Unavailable, "cannot read %s: %w", field, err)
	}
	return text, nil
}

// discover fetches the provider's discovery document and returns the URL of its keys.
func (w *providerClient) discover(ctx context.Context, name string) (string, error) {
	at := strings.TrimSuffix(name, "/") + "/.well-known/openid-configuration"
	text, err := w.get(ctx, at)
	if err != nil {
		return "", err
	}
	var doc struct {
		Issuer string `json:"issuer"`
		Keys   string `json:"jwks_uri"`
	}
	if err := json.Unmarshal(text, &doc); err != nil || doc.Issuer == "" {
		return "", errs.New(errs.Unavailable, "%s is not an OpenID Connect discovery document; set keys.url to the JWKS URL", at)
	}
	if doc.Issuer != name {
		return "", errs.New(errs.Invalid, "the provider identifies itself as %q; set issuer: %[1]s in the issuer resource", doc.Issuer)
	}
	keys, err := url.Parse(doc.Keys)
	if err != nil || keys.Host == "" || keys.User != nil || keys.Scheme != "https" && keys.Scheme != w.origin.Scheme {
		return "", errs.New(errs.Unavailable, "%s has no usable jwks_uri; set keys.url to the JWKS URL", at)
	}
	return doc.Keys, nil
}

// get fetches a document.
func (w *providerClient) get(ctx context.Context, at string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return nil, errs.New(errs.Unavailable, "cannot fetch the issuer's keys: invalid URL %s", at)
	}
	q.Header.Set("Accept", "application/jwk-set+json, application/json") // Kubernetes serves keys only as the former
	if w.token != "" && q.URL.Scheme == w.origin.Scheme && q.URL.Host == w.origin.Host {
		q.Header.Set("Authorization", "Bearer "+w.token)
	}
	a, err := w.client.Do(q)
	if err != nil {
		return nil, errs.New(errs.Unavailable, "cannot reach the provider: %w", err)
	}
	defer a.Body.Close()
	switch {
	case a.StatusCode >= 300 && a.StatusCode < 400:
		return nil, errs.New(errs.Unavailable, "%s redirects to %s; set keys.url to the final JWKS URL", at, a.Header.Get("Location"))
	case a.StatusCode == http.StatusUnauthorized || a.StatusCode == http.StatusForbidden:
		return nil, errs.New(errs.Unavailable, "%s returned %s; it may require a token (keys.token_file)", at, a.Status)
	case a.StatusCode != http.StatusOK:
		return nil, errs.New(errs.Unavailable, "%s returned %s", at, a.Status)
	}
	text, err := io.ReadAll(io.LimitReader(a.Body, maxDocumentBytes+1))
	if err == nil && len(text) > maxDocumentBytes {
		err = fmt.Errorf("response exceeds %d bytes", maxDocumentBytes)
	}
	if err != nil {
		return nil, errs.New(errs.Unavailable, "cannot read %s: %w", at, err)
	}
	return text, nil
}
