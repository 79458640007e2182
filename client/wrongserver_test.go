package client

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/gesta-db/gesta/test/testkit"
)

// selfSigned returns a self-signed certificate for name that expires at until.
func selfSigned(t *testing.T, name string, until time.Time) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	about := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: until.Add(-48 * time.Hour), NotAfter: until, IsCA: true, BasicConstraintsValid: true}
	if ip := net.ParseIP(name); ip != nil {
		about.IPAddresses = []net.IP{ip}
	} else {
		about.DNSNames = []string{name}
	}
	der, err := x509.CreateCertificate(rand.Reader, about, about, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, roots
}

// startTLSFake starts a fake server that requires TLS.
func startTLSFake(t *testing.T, config *tls.Config) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &fake{heads: map[string]uint64{}, ids: map[string]uint64{}, frames: 2, appended: make(chan struct{})}
	f.serve(t, l, grpc.Creds(credentials.NewTLS(config)))
	return f.addr
}

// startNotFoundServer starts an HTTP server that always returns 404.
func startNotFoundServer(t *testing.T, config *tls.Config) string {
	t.Helper()
	return startStatusServer(t, config, http.StatusNotFound)
}

// startStatusServer starts an HTTP server that always returns the given status.
func startStatusServer(t *testing.T, config *tls.Config, code int) string {
	t.Helper()
	s := &httptest.Server{Listener: testkit.Listen(t, ""), Config: &http.Server{
		Handler:  http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }),
		ErrorLog: log.New(io.Discard, "", 0),
	}}
	if s.TLS = config; config == nil {
		s.Start()
	} else {
		s.EnableHTTP2 = true
		s.StartTLS()
	}
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// A wrong address or TLS configuration fails immediately, with a diagnosis and without an unknown outcome.
func TestConnectionErrorsAreDiagnosed(t *testing.T) {
	tomorrow := time.Now().Add(24 * time.Hour)
	good, trusted := selfSigned(t, "127.0.0.1", tomorrow)
	other, otherRoots := selfSigned(t, "db.example.org", tomorrow)
	old, oldRoots := selfSigned(t, "127.0.0.1", time.Now().Add(-time.Hour))
	trusting := func(roots *x509.CertPool) *tls.Config { return &tls.Config{RootCAs: roots} }
	for name, want := range map[string]struct {
		addr   string
		tls    *tls.Config
		advice string
		cause  func(error) bool
	}{
		"no listener":          {testkit.FreeAddr(t), nil, "refused the connection", func(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) && isErrorType[*net.OpError](err) }},
		"plain to HTTP":        {startNotFoundServer(t, nil), nil, "looks like an HTTP port", nil},
		"plain to HTTPS":       {startNotFoundServer(t, &tls.Config{Certificates: []tls.Certificate{good}}), nil, "requires TLS", nil},
		"plain to TLS":         {startTLSFake(t, &tls.Config{Certificates: []tls.Certificate{good}}), nil, "requires TLS", nil},
		"TLS to plain":         {newFake(t).addr, trusting(trusted), "does not use TLS", isErrorType[tls.RecordHeaderError]},
		"TLS to HTTP":          {startNotFoundServer(t, nil), trusting(trusted), "looks like an HTTP port", isErrorType[tls.RecordHeaderError]},
		"TLS to HTTPS":         {startNotFoundServer(t, &tls.Config{Certificates: []tls.Certificate{good}}), trusting(trusted), "looks like an HTTP port", nil},
		"an unknown authority": {startTLSFake(t, &tls.Config{Certificates: []tls.Certificate{good}}), trusting(otherRoots), "untrusted authority", isErrorType[x509.UnknownAuthorityError]},
		"another name":         {startTLSFake(t, &tls.Config{Certificates: []tls.Certificate{other}}), trusting(otherRoots), "not valid for this host name", isErrorType[x509.HostnameError]},
		"an old certificate":   {startTLSFake(t, &tls.Config{Certificates: []tls.Certificate{old}}), trusting(oldRoots), "has expired", isErrorType[x509.CertificateInvalidError]},
		"no own certificate":   {startTLSFake(t, &tls.Config{Certificates: []tls.Certificate{good}, ClientAuth: tls.RequireAnyClientCert}), trusting(trusted), "requires a trusted client certificate", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClient(t, Options{Addrs: []string{want.addr}, TLS: want.tls, Timeout: longTimeout})
			for call, do := range map[string]func() error{
				"append": func() error { _, err := c.Append(t.Context(), Append{Topic: "t", Events: oneEvent("a")}); return err },
				"start": func() error {
					_, err := c.Start(t.Context(), []Append{{Topic: "t", Events: oneEvent("a")}}).Wait(t.Context())
					return err
				},
				"read": func() error { _, err := c.Read(t.Context(), TopicScope("t"), ReadOptions{}).Next(); return err },
				"follow": func() error {
					_, err := c.Read(t.Context(), TopicScope("t"), ReadOptions{Follow: true}).Next()
					return err
				},
				"question": func() error { _, err := c.Status(t.Context()); return err },
				"change":   func() error { _, err := c.CreateTopic(t.Context(), "x"); return err },
			} {
				began := time.Now()
				err := do()
				if took := time.Since(began); took > failFastLimit {
					t.Errorf("%s took %v", call, took)
				}
				if CodeOf(err) != CodeUnavailable || !strings.Contains(err.Error(), want.advice) {
					t.Errorf("%s: %v", call, err)
				}
				if want.cause != nil && !want.cause(err) {
					t.Errorf("%s does not wrap its cause: %#v", call, errors.Unwrap(err))
				}
			}
		})
	}
}

// A proxy's response is not mistaken for a wrong server. It is either an authorization failure or an unknown outcome.
func TestProxyStatusCodes(t *testing.T) {
	for code, want := range map[int]Code{
		http.StatusUnauthorized:          CodeUnauthenticated,
		http.StatusForbidden:             CodeForbidden,
		http.StatusRequestTimeout:        CodeUnknownOutcome,
		http.StatusBadGateway:            CodeUnknownOutcome,
		http.StatusRequestEntityTooLarge: CodeTooLarge,
		http.StatusTooManyRequests:       CodeUnavailable,
		http.StatusNotFound:              CodeUnavailable,
	} {
		t.Run(http.StatusText(code), func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				mine, roots := selfSigned(t, "127.0.0.1", time.Now().Add(time.Hour))
				addr := startStatusServer(t, &tls.Config{Certificates: []tls.Certificate{mine}}, code)
				c := newClient(t, Options{Addrs: []string{addr}, TLS: &tls.Config{RootCAs: roots}, Timeout: time.Second})
				if _, err := c.CreateTopic(t.Context(), "x"); CodeOf(err) != want {
					t.Errorf("a change: %v, want %s", err, want)
				}
				if _, err := c.Append(t.Context(), Append{Topic: "t", Events: oneEvent("a")}); CodeOf(err) != want {
					t.Errorf("an append: %v, want %s", err, want)
				}
			})
		})
	}
}

// A proxy may answer with a maintenance page when its node has failed during a write.
func TestMaintenancePageLeavesOutcomeUnknown(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		mine, roots := selfSigned(t, "127.0.0.1", time.Now().Add(time.Hour))
		addr := startStatusServer(t, &tls.Config{Certificates: []tls.Certificate{mine}}, http.StatusOK)
		c := newClient(t, Options{Addrs: []string{addr}, TLS: &tls.Config{RootCAs: roots}, Timeout: time.Second})
		c.markResponded()
		if _, err := c.CreateTopic(t.Context(), "x"); CodeOf(err) != CodeUnknownOutcome {
			t.Errorf("a change: %v", err)
		}
		if _, err := c.Append(t.Context(), Append{Topic: "t", Events: oneEvent("a")}); CodeOf(err) != CodeUnknownOutcome {
			t.Errorf("an append: %v", err)
		}
	})
}

func isErrorType[E error](err error) bool {
	var e E
	return errors.As(err, &e)
}
