package transport

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// authority is the certificate authority of one test.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pool *x509.CertPool
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	key, der := sign(t, template, nil)
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{cert: cert, key: key, pool: x509.NewCertPool()}
	a.pool.AddCert(cert)
	return a
}

func sign(t *testing.T, template *x509.Certificate, parentCA *authority) (*ecdsa.PrivateKey, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	parent, signer := template, key
	if parentCA != nil {
		parent, signer = parentCA.cert, parentCA.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	return key, der
}

func (a *authority) config(t *testing.T, name string) *tls.Config {
	t.Helper()
	template := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}}
	key, der := sign(t, template, a)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, RootCAs: a.pool}
}

func withTLS(c *tls.Config) func(*Options) {
	return func(o *Options) { o.TLS = func() *tls.Config { return c } }
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	ca, other := newAuthority(t), newAuthority(t)
	known := newAddressBook()
	a := start(t, known, 1, "", withTLS(ca.config(t, "node-1")))
	b := start(t, known, 2, "", withTLS(ca.config(t, "node-2")))
	a.connectTo(t, 2)
	a.Send(1, []*raftpb.Message{heartbeatMsg(1, 2, 1)})
	testkit.Eventually(t, "the message", func() bool { return b.count(1) == 1 })
	names := make(chan string, 1)
	b.h.call = nameOf(names)
	if _, err := a.Call(testContext(t), 2, "x", nil); err != nil {
		t.Fatal(err)
	}
	if name := receive(t, names); name != "node-1" {
		t.Errorf("the certificate name is %q", name)
	}
	for id, change := range map[uint64]func(*Options){
		3: func(*Options) {},                           // no TLS
		4: withTLS(other.config(t, "node-4")),          // certificate from another CA
		5: withTLS(&tls.Config{RootCAs: ca.pool}),      // trusts the CA but has no certificate
		6: withTLS(distrusting(t, ca.config(t, "n6"))), // trusts a different CA
	} {
		n := start(t, known, id, "", change)
		_, err := n.Call(testContext(t), 2, "x", nil)
		if errs.CodeOf(err) != errs.Unavailable && errs.CodeOf(err) != errs.UnknownOutcome {
			t.Errorf("node %d: %v", id, err)
		}
	}
	if b.count(1) != 1 || len(names) != 0 {
		t.Error("a node without a certificate was accepted")
	}
}

// The authentication requirements can change while a connection is open.
func TestOpenConnectionsAreReauthenticated(t *testing.T) {
	t.Parallel()
	ca, known := newAuthority(t), newAddressBook()
	var only atomic.Pointer[string]
	prove := func(_ context.Context, state *tls.ConnectionState) error {
		if name := only.Load(); name != nil && (state == nil || state.PeerCertificates[0].Subject.CommonName != *name) {
			return errs.New(errs.Unavailable, "only %s is a node", *name)
		}
		return nil
	}
	b := start(t, known, 2, "", withTLS(ca.config(t, "node-2")), func(o *Options) { o.Authenticate = prove })
	a, untrusted := start(t, known, 1, "", withTLS(ca.config(t, "node-1"))), start(t, known, 3, "", withTLS(ca.config(t, "stranger")))
	a.connectTo(t, 2)
	untrusted.connectTo(t, 2)
	name := "node-1"
	only.Store(&name)
	b.Reauthenticate(t.Context())
	// The peer closes its other connections just after it reports the disconnect, which would interrupt a call.
	testkit.Eventually(t, "the untrusted peer is disconnected and cannot reconnect", func() bool {
		s := untrusted.peer(2)
		return !s.Connected && strings.Contains(s.Reason, "only node-1 is a node")
	})
	if _, err := untrusted.Call(testContext(t), 2, "x", nil); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("the untrusted peer is still served: %v", err)
	}
	// the peer responds that the method is unknown
	if _, err := a.Call(testContext(t), 2, "x", nil); errs.CodeOf(err) != errs.Unsupported {
		t.Errorf("the trusted node was disconnected: %v", err)
	}
}

// distrusting returns a configuration that trusts none of the test's nodes.
func distrusting(t *testing.T, c *tls.Config) *tls.Config {
	c = c.Clone()
	c.RootCAs = newAuthority(t).pool
	return c
}

// Rotated certificates and CAs apply to new connections, at both ends.
func TestCertificatesAreRenewed(t *testing.T) {
	t.Parallel()
	ca, next := newAuthority(t), newAuthority(t)
	known := newAddressBook()
	var now atomic.Pointer[tls.Config]
	now.Store(ca.config(t, "old"))
	old := start(t, known, 1, "", func(o *Options) { o.TLS = now.Load })
	fresh := start(t, known, 2, "", withTLS(next.config(t, "new")))
	reaches := func(n *node, to uint64) func() bool {
		return func() bool {
			_, err := n.Call(testContext(t), to, "x", nil)
			return errs.CodeOf(err) == errs.Unsupported // the peer responds that the method is unknown
		}
	}
	if reaches(fresh, 1)() {
		t.Fatal("a certificate from another CA was accepted")
	}
	now.Store(next.config(t, "renewed"))
	testkit.Eventually(t, "the new node reaches the old one", reaches(fresh, 1))
	testkit.Eventually(t, "the old node reaches the new one", reaches(old, 2))
}
