package authz

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
)

// NewCredential extracts a caller's credentials from a request's headers, its TLS state (nil for plaintext) and its
// remote address. The header function returns the first value of a header, or "" if it is absent.
func NewCredential(header func(name string) string, tlsState *tls.ConnectionState, addr string) Credential {
	c := Credential{Certificate: certificateName(tlsState), Addr: addr, Program: sanitizeProgram(header("User-Agent"))}
	if host, _, err := net.SplitHostPort(addr); err == nil {
		c.Addr = host
	}
	c.Bearer, c.Scheme = parseAuthorization(header("Authorization"))
	return c
}

// TokenPrefix starts every token that the cluster issues, so that people and secret scanners can recognize them.
const TokenPrefix = "gesta_"

// WithoutForeign returns c without its Authorization header, unless that holds a token issued by the cluster.
func (c Credential) WithoutForeign() Credential {
	if !strings.HasPrefix(string(c.Bearer), TokenPrefix) {
		c.Bearer, c.Scheme = "", ""
	}
	return c
}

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
