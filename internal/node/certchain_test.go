package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
)

// testChain holds the templates of a root, an intermediate CA, a leaf and an unrelated client CA.
type testChain struct {
	root, issuing, leaf, clients x509.Certificate
	omitIssuing                  bool
}

// writeChain writes the TLS files of c, after change has modified a valid chain.
func writeChain(t *testing.T, c *Config, change func(*testChain)) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	template := func(name string) x509.Certificate {
		return x509.Certificate{
			Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: name != "n1", BasicConstraintsValid: true,
			NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(1, 0, 0),
		}
	}
	keyOf := func(c *x509.Certificate) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed([]byte(strings.Repeat(c.Subject.CommonName, 32)[:ed25519.SeedSize]))
	}
	sign := func(c, by *x509.Certificate) []byte {
		der, err := x509.CreateCertificate(rand.Reader, c, by, keyOf(c).Public(), keyOf(by))
		must(err)
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	}
	x := testChain{root: template("root"), issuing: template("issuing"), leaf: template("n1"), clients: template("clients")}
	change(&x)
	chain := sign(&x.leaf, &x.issuing)
	if !x.omitIssuing {
		chain = append(chain, sign(&x.issuing, &x.root)...)
	}
	key, err := x509.MarshalPKCS8PrivateKey(keyOf(&x.leaf))
	must(err)
	must(os.WriteFile(c.TLSKey, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	must(os.WriteFile(c.TLSCert, chain, 0o600))
	must(os.WriteFile(c.Cluster.PeerCA, sign(&x.root, &x.root), 0o600))
	must(os.WriteFile(c.TLSClientCA, sign(&x.clients, &x.clients), 0o600))
}

// TestRenewedChain replaces a valid chain, and checks which certificate is reported as expiring and whether the files
// fail their probe.
func TestRenewedChain(t *testing.T) {
	tomorrow := time.Now().AddDate(0, 0, 1)
	for name, test := range map[string]struct {
		change   func(*testChain)
		expiring string
		invalid  bool
	}{
		"valid":                {change: func(*testChain) {}},
		"intermediate expires": {change: func(x *testChain) { x.issuing.NotAfter = tomorrow }, expiring: "n1/clients"},
		"root expires":         {change: func(x *testChain) { x.root.NotAfter = tomorrow }, expiring: "n1/ca"},
		"client CA expires":    {change: func(x *testChain) { x.clients.NotAfter = tomorrow }, expiring: "n1/client_ca"},
		"not valid yet":        {change: func(x *testChain) { x.leaf.NotBefore = tomorrow }, invalid: true},
		"another host":         {change: func(x *testChain) { x.leaf.DNSNames = []string{"n2"} }, invalid: true},
		"incomplete":           {change: func(x *testChain) { x.omitIssuing = true }, invalid: true},
	} {
		dir := t.TempDir()
		c := &Config{TLSCert: filepath.Join(dir, "cert"), TLSKey: filepath.Join(dir, "key")}
		c.TLSClientCA, c.Cluster.PeerCA = filepath.Join(dir, "clients"), filepath.Join(dir, "peers")
		writeChain(t, c, func(*testChain) {})
		cs, err := openCertificates(c, clock.System(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		writeChain(t, c, test.change)
		cs.fingerprint = "" // the files' sizes and times may be unchanged
		cs.reload()
		expiring := ""
		for _, p := range cs.expiryProblems("n1") {
			expiring += p.Subject
		}
		if err := cs.checkFiles("n1:7071"); expiring != test.expiring || (err != nil) != test.invalid {
			t.Errorf("%s: %q expires, and the check returns %v", name, expiring, err)
		}
	}
}
