package authz

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"time"
)

// NewCredential extracts a caller's credentials from a request's headers, its TLS state (nil for plaintext) and its
// remote address. The header function returns all values of a header.
func NewCredential(header func(name string) []string, tlsState *tls.ConnectionState, addr string) Credential {
	c := Credential{Certificate: certificateName(tlsState), CertificateExpires: CertificateExpiry(tlsState), Addr: addr}
	if programs := header("User-Agent"); len(programs) > 0 {
		c.Program = sanitizeProgram(programs[0])
	}
	if host, _, err := net.SplitHostPort(addr); err == nil {
		c.Addr = host
	}
	values := header("Authorization")
	c.Repeated = len(values) > 1
	for _, value := range values {
		if c.Bearer, c.Scheme = parseAuthorization(value); strings.HasPrefix(string(c.Bearer), TokenPrefix) {
			break
		}
	}
	return c
}

// TokenPrefix starts every token that the cluster issues, so that people and secret scanners can recognize them.
const TokenPrefix = "gesta_"

// WithoutForeignAuth returns c without its Authorization headers, unless one holds a token issued by the cluster.
func (c Credential) WithoutForeignAuth() Credential {
	if !strings.HasPrefix(string(c.Bearer), TokenPrefix) {
		c.Bearer, c.Scheme, c.Repeated = "", "", false
	}
	return c
}

// HasAuthorization reports whether the request has an Authorization header.
func (c Credential) HasAuthorization() bool { return c.Bearer != "" || c.Scheme != "" || c.Repeated }

// knownSchemes lists the authentication schemes that errors may name. Any other first word of the header could be a
// secret.
var knownSchemes = []string{"Basic", "Bearer", "Digest", "Negotiate", "NTLM", "DPoP", "HOBA", "Mutual", "SCRAM-SHA-1", "SCRAM-SHA-256", "AWS4-HMAC-SHA256"}

const unknownScheme = "another scheme"

// parseAuthorization returns the bearer token of an Authorization header or, if it has none, the scheme.
func parseAuthorization(header string) (bearer Token, scheme string) {
	scheme, rest, _ := strings.Cut(strings.TrimSpace(header), " ")
	rest = strings.TrimSpace(rest)
	switch i := slices.IndexFunc(knownSchemes, func(s string) bool { return strings.EqualFold(s, scheme) }); {
	case scheme == "":
		return "", ""
	case i < 0:
		return "", unknownScheme
	case knownSchemes[i] == "Bearer" && rest != "":
		return Token(rest), ""
	default:
		return "", knownSchemes[i]
	}
}

// certificateName returns the name in a verified client certificate: its first URI, else its first DNS name, else its
// common name.
func certificateName(s *tls.ConnectionState) string {
	if s == nil || len(s.VerifiedChains) == 0 {
		return ""
	}
	return nameIn(s.PeerCertificates[0])
}

// CertificateExpiry returns the time after which none of the verified chains of the client's certificate is valid. It
// returns zero if there is no verified certificate.
func CertificateExpiry(s *tls.ConnectionState) (latest time.Time) {
	if s == nil {
		return latest
	}
	for _, chain := range s.VerifiedChains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(latest) {
			latest = first.NotAfter
		}
	}
	return latest
}

func nameIn(c *x509.Certificate) string {
	switch {
	case len(c.URIs) > 0:
		return c.URIs[0].String()
	case len(c.DNSNames) > 0:
		return c.DNSNames[0]
	}
	return c.Subject.CommonName
}

// maxProgramLen is the length to which a client's User-Agent is truncated.
const maxProgramLen = 80

func sanitizeProgram(program string) string {
	if len(program) > maxProgramLen {
		program = program[:maxProgramLen]
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return -1
		}
		return r
	}, program)
}
