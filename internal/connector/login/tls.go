package login

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
)

// DescribeTLS returns the part of a Credential's account that depends on the TLS settings, which may be nil. A server
// can require TLS, or a particular certificate.
func DescribeTLS(config *tls.Config) string {
	if config == nil {
		return "plaintext"
	}
	var own tls.Certificate
	if len(config.Certificates) > 0 {
		own = config.Certificates[0]
	} else if config.GetClientCertificate != nil {
		loaded, err := config.GetClientCertificate(&tls.CertificateRequestInfo{})
		if err == nil { // otherwise, the handshake fails before the login
			own = *loaded
		}
	}
	if len(own.Certificate) == 0 {
		return "tls"
	}
	return fmt.Sprintf("tls %x", sha256.Sum256(own.Certificate[0]))
}
