package authz

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
)

// Shown is what a call shows of its caller, at whatever door: by its headers, by the TLS connection that it came on (nil: there is none), and by
// the address that it came from. Header returns the first value of a header; empty: there is none.
func Shown(header func(name string) string, secured *tls.ConnectionState, addr string) Credential {
	c := Credential{Certificate: certificateName(secured), Addr: addr, Program: brief(header("User-Agent"))}
	if host, _, err := net.SplitHostPort(addr); err == nil {
		c.Addr = host
	}
	c.Bearer, c.Scheme = authorization(header("Authorization"))
	return c
}

// TokenPrefix is what tokens of a cluster begin with, so that people and scanners know what they found.
const TokenPrefix = "gesta_"

// WithoutForeign leaves out what the header Authorization has for somebody else: any but a cluster's token.
func (c Credential) WithoutForeign() Credential {
	if !strings.HasPrefix(string(c.Bearer), TokenPrefix) {
		c.Bearer, c.Scheme = "", ""
	}
	return c
}

// schemes are those that are named in refusals. What stands in the place of another may be a secret.
var schemes = []string{"Basic", "Bearer", "Digest", "Negotiate", "NTLM", "DPoP", "HOBA", "Mutual", "SCRAM-SHA-1", "SCRAM-SHA-256", "AWS4-HMAC-SHA256"}

const unnamed = "another scheme"

// authorization takes the header's token, or says what the header is instead.
func authorization(header string) (bearer Token, scheme string) {
	scheme, rest, _ := strings.Cut(strings.TrimSpace(header), " ")
	rest = strings.TrimSpace(rest)
	switch i := slices.IndexFunc(schemes, func(s string) bool { return strings.EqualFold(s, scheme) }); {
	case scheme == "":
		return "", ""
	case i < 0:
		return "", unnamed
	case schemes[i] == "Bearer" && rest != "":
		return Token(rest), ""
	default:
		return "", schemes[i]
	}
}

// certificateName is what a verified certificate proves: its first URI or DNS name, else its common name.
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

// longestProgram is what is kept of a client's name for itself.
const longestProgram = 80

func brief(program string) string {
	if len(program) > longestProgram {
		program = program[:longestProgram]
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return -1
		}
		return r
	}, program)
}
