package localcluster

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The files next to the data directories that make it possible to enable access control: a certificate with which the
// nodes authenticate each other, and an admin token that every node accepts.
const (
	certFile  = "peers.pem"
	keyFile   = "peers.key"
	tokenFile = "admin.token"
)

// certLifetime is the validity period of the certificate. It outlasts any development cluster.
const certLifetime = 10 * 365 * 24 * time.Hour

// setUpAuth creates the certificate and admin token if they do not exist, and adds them to the nodes' flags. Nodes
// without TLS can still join while the cluster is in permissive mode.
func (f *Fleet) setUpAuth() error {
	cert, key := filepath.Join(f.o.Dir, certFile), filepath.Join(f.o.Dir, keyFile)
	if _, err := os.Stat(cert); os.IsNotExist(err) {
		if err := f.createCertificate(cert, key); err != nil {
			return err
		}
	}
	token, err := EnsureAdminToken(f.o.Dir)
	if err != nil {
		return err
	}
	f.o.Args = append(slices.Clone(f.o.Args), "--tls-peer-cert", cert, "--tls-peer-key", key, "--tls-peer-ca", cert, "--tls-mode", "prefer",
		"--admin-token-file", token)
	return nil
}

// EnsureAdminToken returns the path of the admin token in dir. It creates both if they do not exist.
func EnsureAdminToken(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	file := filepath.Join(dir, tokenFile)
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		return file, nil
	}
	return file, os.WriteFile(file, []byte("gesta_"+strings.ToLower(rand.Text())+"\n"), 0o600)
}

// createCertificate writes a self-signed certificate that is valid for all nodes.
func (f *Fleet) createCertificate(cert, key string) error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: "gesta dev"}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(certLifetime),
		IsCA: true, BasicConstraintsValid: true,
	}
	for _, n := range f.nodes {
		host, _, _ := net.SplitHostPort(n.Peer)
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return err
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return err
	}
	if err := os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}), 0o600); err != nil {
		return err
	}
	// written last, so its presence implies the key's
	return os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644)
}
