package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	serviceAccount   = "/var/run/secrets/kubernetes.io/serviceaccount" // mount point of the service account
	requestTimeout   = 10 * time.Second                                // the API may be slow; the node retries
	maxPods          = 100                                             // exceeds any real cluster size
	maxResponseBytes = 16 << 20                                        // fits the full descriptions of 100 pods
)

// apiAccess holds the address and credentials for one API request.
type apiAccess struct {
	host      string // HOST:PORT of the API
	token     string
	namespace string
	roots     *x509.CertPool
}

// loadAccess reads the environment variables and service account files that Kubernetes provides to every pod.
func (p *Pods) loadAccess() (a apiAccess, err error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return a, errs.New(errs.Invalid, "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set; outside a pod, use static, dns or srv discovery")
	}
	a.host = net.JoinHostPort(host, port)
	if a.token, err = p.file("token"); err != nil {
		return a, err
	}
	caPEM, err := p.file("ca.crt")
	if err != nil {
		return a, err
	}
	a.roots = x509.NewCertPool()
	if !a.roots.AppendCertsFromPEM([]byte(caPEM)) {
		return a, errs.New(errs.Invalid, "cannot verify the Kubernetes API: %s contains no certificate; check the mounted service account", filepath.Join(p.dir, "ca.crt"))
	}
	if a.namespace = p.namespace; a.namespace == "" {
		a.namespace, err = p.file("namespace")
	}
	return a, err
}

func (p *Pods) file(name string) (string, error) {
	path := filepath.Join(p.dir, name)
	text, err := os.ReadFile(path)
	if err != nil {
		return "", errs.New(errs.Invalid, "cannot read service account file %s; mount it (automountServiceAccountToken: true), or use dns or srv discovery: %w", name, err)
	}
	if trimmed := strings.TrimSpace(string(text)); trimmed != "" {
		return trimmed, nil
	}
	return "", errs.New(errs.Unavailable, "service account file %s at %s is empty; Kubernetes may be rotating it", name, path)
}

// list fetches the pods that match the selector, and returns the raw response body.
func (a apiAccess) list(ctx context.Context, selector string) ([]byte, error) {
	query := url.Values{"labelSelector": {selector}, "limit": {strconv.Itoa(maxPods)}}
	target := url.URL{Scheme: "https", Host: a.host, Path: "/api/v1/namespaces/" + a.namespace + "/pods", RawQuery: query.Encode()}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid Kubernetes API address %s; check KUBERNETES_SERVICE_HOST: %w", a.host, err)
	}
	req.Header.Set("Authorization", "Bearer "+a.token)
	req.Header.Set("Accept", "application/json")
	resp, err := a.client().Do(req)
	if err != nil {
		return nil, a.errUnreachable(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return nil, a.errUnreachable(err)
	case resp.StatusCode != http.StatusOK:
		return nil, a.statusError(resp, body)
	case len(body) > maxResponseBytes:
		return nil, errs.New(errs.Invalid, "pod list for namespace %s and labels %s exceeds %d bytes; use labels that match only one cluster's nodes", a.namespace, selector, maxResponseBytes)
	}
	return body, nil
}

// client returns a single-use HTTP client. Requests are rare, and the CA may rotate between them.
func (a apiAccess) client() *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			TLSClientConfig:   &tls.Config{RootCAs: a.roots, MinVersion: tls.VersionTLS12},
			DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (a apiAccess) errUnreachable(err error) error {
	var untrusted *tls.CertificateVerificationError
	var plain tls.RecordHeaderError
	if errors.As(err, &untrusted) || errors.As(err, &plain) {
		return errs.New(errs.Unavailable, "cannot verify the Kubernetes API at %s; check KUBERNETES_SERVICE_HOST and the mounted ca.crt: %w", a.host, err)
	}
	return errs.New(errs.Unavailable, "Kubernetes API at %s is unreachable; check KUBERNETES_SERVICE_HOST and the network policies of namespace %s: %w", a.host, a.namespace, err)
}

// statusError converts a response other than 200 to an error that includes the remedy.
func (a apiAccess) statusError(resp *http.Response, body []byte) error {
	var status struct{ Message string }
	if json.Unmarshal(body, &status) != nil || status.Message == "" {
		status.Message = resp.Status
	}
	switch code := resp.StatusCode; {
	case code == http.StatusUnauthorized:
		return errs.New(errs.Unauthenticated, "Kubernetes API rejected the service account token; check that the account exists and the token belongs to this cluster: %s", status.Message)
	case code == http.StatusForbidden:
		return errs.New(errs.Forbidden, "service account is not allowed to list pods in namespace %s; bind it to a role with the list verb on pods: %s", a.namespace, status.Message)
	case code == http.StatusTooManyRequests || code >= 500:
		return errs.New(errs.Unavailable, "Kubernetes API at %s is temporarily unavailable: %s", a.host, status.Message)
	}
	return a.errUnexpectedResponse(status.Message)
}

func (a apiAccess) errUnexpectedResponse(reason string) error {
	return errs.New(errs.Unavailable, "the server at %s is not the Kubernetes API; check KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT: %s", a.host, reason)
}
