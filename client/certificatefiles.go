package client

import (
	"crypto/tls"

	"github.com/gesta-db/gesta/api/secretfile"
)

// CertificateFiles returns a function for [tls.Config.GetClientCertificate] that reads a PEM certificate and its key
// for each new connection, so that a long-running process picks up a renewed certificate.
func CertificateFiles(certFile, keyFile string) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		cert, err := secretfile.KeyPair(certFile, keyFile)
		return &cert, err
	}
}
