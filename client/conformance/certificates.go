package conformance

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

// testPKI issues the certificates of one script, and writes the client's files.
type testPKI struct {
	dir    string
	ca     tls.Certificate
	server *tls.Config
	client atomic.Pointer[string] // the common name of the only client certificate that is accepted
}

// newTestPKI creates a CA and a server certificate. It writes ca.pem to dir, and an unrelated CA to other_ca.pem.
func newTestPKI(dir string) (*testPKI, error) {
	ca, err := issue("conformance CA", nil)
	if err != nil {
		return nil, err
	}
	other, err := issue("other CA", nil)
	if err != nil {
		return nil, err
	}
	server, err := issue("server", &ca)
	if err != nil {
		return nil, err
	}
	p := &testPKI{dir: dir, ca: ca}
	p.server = &tls.Config{
		Certificates: []tls.Certificate{server}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
		SessionTicketsDisabled: true, VerifyConnection: p.checkClient,
	}
	p.server.ClientCAs.AddCert(ca.Leaf)
	return p, errors.Join(p.write("ca.pem", "CERTIFICATE", ca.Leaf.Raw), p.write("other_ca.pem", "CERTIFICATE", other.Leaf.Raw))
}

// checkClient rejects a client certificate that has been replaced, as if it had expired.
func (p *testPKI) checkClient(s tls.ConnectionState) error {
	if name := s.PeerCertificates[0].Subject.CommonName; name != *p.client.Load() {
		return fmt.Errorf("client certificate %s has been replaced", name)
	}
	return nil
}

// renewClient replaces cert.pem and key.pem with a certificate for the common name.
func (p *testPKI) renewClient(name string) error {
	cert, err := issue(name, &p.ca)
	if err != nil {
		return err
	}
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		return err
	}
	p.client.Store(&name)
	return errors.Join(p.write("cert.pem", "CERTIFICATE", cert.Leaf.Raw), p.write("key.pem", "PRIVATE KEY", key))
}

func (p *testPKI) write(name, blockType string, der []byte) error {
	return replaceFile(filepath.Join(p.dir, name), pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: der}))
}

// replaceFile writes a file atomically, because the client may read it at any time.
func replaceFile(path string, data []byte) error {
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// issue returns a certificate for the loopback address that ca has signed, or a new CA if ca is nil.
func issue(name string, ca *tls.Certificate) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		BasicConstraintsValid: true, IsCA: true, KeyUsage: x509.KeyUsageCertSign,
	}
	parent, signer := template, any(key)
	if ca != nil {
		parent, signer = ca.Leaf, ca.PrivateKey
		template.IsCA, template.KeyUsage = false, x509.KeyUsageDigitalSignature
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
		template.DNSNames, template.IPAddresses = []string{"localhost"}, []net.IP{net.IPv4(127, 0, 0, 1)}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}
