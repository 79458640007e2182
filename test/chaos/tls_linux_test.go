package chaos

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// keyring holds one self-signed certificate that all nodes use and all clients trust. A nil keyring means plaintext.
type keyring struct {
	cert, key string
	trusted   *tls.Config
}

func newKeyring(t *testing.T, dir, network string) *keyring {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "hostile"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for host := 1; host < ports; host++ {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(fmt.Sprintf("%s.%d", network, host)))
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	k := &keyring{cert: filepath.Join(dir, "cert.pem"), key: filepath.Join(dir, "key.pem")}
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	for name, bytes := range map[string][]byte{k.cert: public, k.key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})} {
		if err := os.WriteFile(name, bytes, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(public)
	k.trusted = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS13}
	return k
}

// flags returns the TLS flags for a node.
func (k *keyring) flags() []string {
	if k == nil {
		return []string{"--insecure"}
	}
	return []string{"--tls-cert", k.cert, "--tls-key", k.key, "--tls-peer-ca", k.cert}
}

// config returns the client TLS configuration, or nil for plaintext.
func (k *keyring) config() *tls.Config {
	if k == nil {
		return nil
	}
	return k.trusted.Clone()
}
