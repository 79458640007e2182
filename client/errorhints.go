package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	httpPort               = " looks like an HTTP port; use the gRPC port (7070 by default)"
	hintUntrustedCA        = " has a certificate signed by an untrusted authority; pass the CA file with --tls-ca (in Go: Options.TLS)"
	hintClientCertRequired = " requires a trusted client certificate (in Go: Options.TLS)"
	hintTimeout            = " did not respond in time; check that the node is reachable and not overloaded, or raise the timeout"
	hintUnresponsive       = " is not responding; check that the node is reachable and not overloaded"
)

// hints maps substrings of transport errors to advice for the user. The first match wins.
var hints = []struct{ substring, advice string }{
	{"looked like an HTTP/1.1 header", httpPort},
	{httpStatus + "401", " is behind a proxy that rejected the credentials; check that the token is correct and has not expired"},
	{httpStatus + "403", " is behind a proxy that denied the request"},
	{httpStatus + "408", " is behind a proxy that timed out the request"},
	{httpStatus + "413", " is behind a proxy that refused the request as too large; raise the proxy's limit (client_max_body_size in nginx)"},
	{httpStatus + "429", " is behind a proxy that limits the rate of requests"},
	{httpStatus + "5", " is behind a proxy that cannot reach the server"},
	{"connection refused", " refused the connection; check that a server is running there, or start one with: gesta serve"},
	{"certificate signed by unknown authority", hintUntrustedCA}, // also matches untyped errors from the system verifier
	{"certificate is not trusted", hintUntrustedCA},
	{"tls: certificate required", hintClientCertRequired},
	{"tls: bad certificate", hintClientCertRequired},
	{"tls: unknown certificate authority", hintClientCertRequired},
	{"first record does not look like a TLS handshake", " does not use TLS; connect without TLS, or configure a certificate on the server"},
	{"error reading server preface", " did not respond as a gRPC server; it may be another service, or require TLS"},
	{"no such host", " cannot be resolved; check the host name"},
	{"unknown service gesta.", " is a gRPC server that does not implement this call; upgrade the node if its `gesta version` is older, or check that this is not the peer port (clients use 7070 by default)"},
	{"unknown method", " runs an older version of Gesta that does not support this call; upgrade that node"},
	{"keepalive ping failed", hintUnresponsive},
	{"i/o timeout", hintUnresponsive},
	{"connection timed out", hintUnresponsive},
	{"handshake failed: context deadline exceeded", hintUnresponsive},
}

// hint returns the error message for a status that did not come from a Gesta server.
func hint(addr string, st *status.Status, err error) string {
	if advice := hintOf(err); advice != "" {
		return addr + advice
	}
	text := st.Message()
	if b, ok := err.(*connError); ok {
		text += ": " + b.cause.Error()
	}
	for _, h := range hints {
		if strings.Contains(text, h.substring) {
			return addr + h.advice
		}
	}
	if code := httpStatusOf(err); code != 0 {
		return fmt.Sprintf("%s%s, or check why a proxy there returns status %d", addr, httpPort, code)
	}
	if strings.Contains(text, "unexpected content-type") {
		return addr + httpPort
	}
	if st.Code() == codes.DeadlineExceeded {
		return addr + hintTimeout
	}
	return addr + ": " + st.Message()
}

// interruptionText describes the error of a context that is done.
func interruptionText(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "timed out"
	}
	return "canceled"
}

// hintOf returns advice for a typed error, or "" if there is none.
func hintOf(err error) string {
	var proxy *proxyError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	switch {
	case errors.As(err, &proxy):
		return " is unreachable through proxy " + proxy.proxy + " (set in HTTPS_PROXY): " + proxy.cause.Error() + "; add the address to NO_PROXY to connect directly"
	case errors.Is(err, errHTTP1), errors.As(err, &record) && string(record.RecordHeader[:]) == "HTTP/":
		return httpPort
	case errors.Is(err, errTLS):
		return " requires TLS; connect with --tls or --tls-ca (in Go: Options.TLS)"
	case errors.As(err, &name):
		return " has a certificate that is not valid for this host name; connect with a name in the certificate, or reissue it"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return " has a certificate that has expired or is not yet valid; renew it and check the clocks"
	}
	return ""
}
