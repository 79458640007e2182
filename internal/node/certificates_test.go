package node

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testkit"
)

// presentedCert returns the certificate that a listener presents.
func presentedCert(t *testing.T, addr string) string {
	t.Helper()
	conn, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	return string(conn.ConnectionState().PeerCertificates[0].Raw)
}

func replaceFile(t *testing.T, name, by string) {
	t.Helper()
	text, err := os.ReadFile(by)
	if err == nil {
		err = os.WriteFile(by+".next", text, 0o600)
	}
	if err == nil {
		err = os.Rename(by+".next", name)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A certificate that is renewed at run time is presented on both listeners and to peers. An unusable one is ignored and
// logged once.
func TestCertificateReload(t *testing.T) {
	var logged strings.Builder
	at := clock.NewManual(time.Now())
	c := testConfig(t, t.TempDir())
	c.TLSCert, c.TLSKey = certificate(t)
	c.Cluster.PeerListen, c.Cluster.PeerCA = testkit.FreeAddr(t), c.TLSCert
	n := start(t, c, WithClock(at), WithLogger(slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelError}))))
	expect := func(what string, same bool, was string) string {
		t.Helper()
		now := presentedCert(t, n.Addr())
		if (now == was) != same || presentedCert(t, n.HTTPAddr()) != now {
			t.Errorf("%s: the previous certificate is presented: %v", what, now == was)
		}
		return now
	}
	first := expect("at first", false, "")
	cert, key := certificate(t)
	replaceFile(t, c.TLSCert, cert)
	expect("at once", true, first)
	at.Advance(reloadCheckInterval)
	expect("without its key", true, first)
	at.Advance(reloadCheckInterval)
	expect("still without its key", true, first)
	replaceFile(t, c.TLSKey, key)
	at.Advance(reloadCheckInterval)
	second := expect("renewed", false, first)
	if got := strings.Count(logged.String(), "failed to reload"); got != 1 {
		t.Errorf("logged %d times: %s", got, logged.String())
	}

	s, err := openCertificates(&c, at, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	peers := s.peers()
	was := peers()
	third, key := certificate(t)
	replaceFile(t, c.TLSCert, third)
	replaceFile(t, c.TLSKey, key)
	at.Advance(reloadCheckInterval)
	if now := peers(); string(now.Certificates[0].Certificate[0]) == second || now.RootCAs.Equal(was.RootCAs) || now.ClientCAs.Equal(was.ClientCAs) {
		t.Error("peers still use the old certificate or the old CA")
	}
}

// A peer certificate must be valid for both server and client authentication. One that is not fails the start, and is
// ignored on reload.
func TestPeerCertificateKeyUsage(t *testing.T) {
	by, c := newAuthority(t), testConfig(t, t.TempDir())
	c.Cluster.PeerCA = by.File
	public := &x509.Certificate{DNSNames: []string{"n1.example"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	c.TLSCert, c.TLSKey = by.Sign(public)
	if err := c.Validate(); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "clientAuth") || !strings.Contains(err.Error(), "tls.peer_cert") {
		t.Fatal(err)
	}
	both := &x509.Certificate{DNSNames: []string{"n1.example"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	c.Cluster.PeerCert, c.Cluster.PeerKey = by.Sign(both)
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	at, logged := clock.NewManual(time.Now()), &output{}
	s, err := openCertificates(&c, at, slog.New(slog.NewTextHandler(logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	was := s.peers()().Certificates[0].Leaf
	cert, key := by.Sign(public)
	replaceFile(t, c.Cluster.PeerCert, cert)
	replaceFile(t, c.Cluster.PeerKey, key)
	at.Advance(reloadCheckInterval)
	if now := s.peers()().Certificates[0].Leaf; !now.Equal(was) || !logged.has("clientAuth") {
		t.Error("an unusable certificate was loaded, or the reason was not logged")
	}
}

// Nodes keep trusting each other while a new CA is being rolled out.
func TestPreviousCAGracePeriod(t *testing.T) {
	old, next, c := newAuthority(t), newAuthority(t), testConfig(t, t.TempDir())
	c.Cluster.PeerListen = "127.0.0.1:0"
	old.node(&c)
	at := clock.NewManual(time.Now())
	s, err := openCertificates(&c, at, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	checkTrust := func(when string, ca *authority, want bool) {
		t.Helper()
		other := Config{}
		ca.issueFor(&other, "127.0.0.1")
		pair, err := readPair(other.TLSCert, other.TLSKey)
		if err != nil {
			t.Fatal(err)
		}
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: s.peers()().ClientCAs, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		if (err == nil) != want {
			t.Errorf("%s: %v", when, err)
		}
	}
	checkTrust("at first", old, true)
	checkTrust("at first", next, false)
	replaceFile(t, c.Cluster.PeerCA, next.File)
	at.Advance(reloadCheckInterval)
	checkTrust("changed", old, true)
	checkTrust("changed", next, true)
	cert, key := next.Sign(&x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	replaceFile(t, c.TLSCert, cert)
	replaceFile(t, c.TLSKey, key)
	at.Advance(caGracePeriod / 2)
	checkTrust("after the node's own renewal", old, true)
	at.Advance(caGracePeriod / 2)
	checkTrust("an hour later", old, false)
	checkTrust("an hour later", next, true)
}

// An expiring certificate is reported in the log, the cluster status and a metric. An expired one is reported before
// its consequences.
func TestCertificateExpiryWarnings(t *testing.T) {
	by, c, logged := newAuthority(t), testConfig(t, t.TempDir()), &output{}
	end := time.Now().Add(100 * 24 * time.Hour).Truncate(time.Second)
	sign := func() (cert, key string) {
		return by.Sign(&x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: end})
	}
	c.TLSCert, c.TLSKey = sign()
	c.Cluster.PeerListen, c.Cluster.PeerCA = testkit.FreeAddr(t), by.File
	at := clock.NewManual(time.Now())
	n := start(t, c, WithClock(at), WithLogger(slog.New(slog.NewTextHandler(logged, nil))))
	// A node with a peer address starts before its shard has a leader, and reports that among its health reasons.
	if err := n.engine.host.WaitServing(testContext(t), gateway.FirstShard); err != nil {
		t.Fatal(err)
	}
	expect := func(when, wantText string) {
		t.Helper()
		if got := strings.Join(n.localHealth().Reasons, "; "); wantText == "" && got != "" || !strings.Contains(got, wantText) {
			t.Errorf("%s: %q", when, got)
		}
	}
	expect("long before", "")
	families, err := n.metrics.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, f := range families {
		found = found || f.GetName() == "gesta_certificate_expiry_seconds" && len(f.GetMetric()) == 2 && f.GetMetric()[0].GetGauge().GetValue() == float64(end.Unix())
	}
	if !found {
		t.Error("the metric does not have the certificate's expiry time")
	}
	at.Set(end.Add(-expiryWarningPeriod))
	expect("a month before", "tls.cert expires at "+end.UTC().Format(time.RFC3339))
	expect("a month before the authority's end", "the CA in tls.peer_ca")
	testkit.Eventually(t, "the warning is logged", func() bool { return logged.has("needs renewal") })
	at.Set(end)
	expect("at the end", "expired at")
	if n.certificates.peerCertExpired() == "" {
		t.Error("the node does not report why its peers reject it")
	}
	end = end.Add(1000 * time.Hour)
	cert, key := sign()
	replaceFile(t, c.TLSCert, cert)
	replaceFile(t, c.TLSKey, key)
	at.Advance(reloadCheckInterval)
	if n.certificates.peerCertExpired() != "" {
		t.Error("the new certificate was not loaded")
	}
}
