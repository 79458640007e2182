package transport

import (
	"context"
	"crypto/tls"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// reloadingCredentials fetches the TLS configuration for each connection, because certificates rotate while a node
// runs.
type reloadingCredentials struct {
	credentials.TransportCredentials // initial credentials, used only for protocol information
	config                           func() *tls.Config
}

// clientCredentials returns the credentials for outbound connections: mutual TLS, or plaintext if config is nil.
func clientCredentials(config func() *tls.Config) credentials.TransportCredentials {
	if config == nil {
		return insecure.NewCredentials()
	}
	return reloadingCredentials{forClient(config()), config}
}

// serverCredentials returns the mutual TLS credentials for inbound connections.
func serverCredentials(config func() *tls.Config) credentials.TransportCredentials {
	return reloadingCredentials{forServer(config()), config}
}

// ClientHandshake performs a mutual TLS handshake with the current configuration.
func (r reloadingCredentials) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return forClient(r.config()).ClientHandshake(ctx, authority, conn)
}

// ServerHandshake performs a mutual TLS handshake with the current configuration.
func (r reloadingCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return forServer(r.config()).ServerHandshake(conn)
}

// Clone returns r, which is immutable.
func (r reloadingCredentials) Clone() credentials.TransportCredentials { return r }

// forClient returns client credentials for one handshake. It trusts c.ClientCAs if c has no RootCAs.
func forClient(c *tls.Config) credentials.TransportCredentials {
	c = c.Clone()
	if c.RootCAs == nil {
		c.RootCAs = c.ClientCAs
	}
	return credentials.NewTLS(requireTLS13(c))
}

// forServer returns server credentials for one handshake, which require a client certificate. It trusts c.RootCAs if c
// has no ClientCAs.
func forServer(c *tls.Config) credentials.TransportCredentials {
	c = c.Clone()
	if c.ClientCAs == nil {
		c.ClientCAs = c.RootCAs
	}
	c.ClientAuth = tls.RequireAndVerifyClientCert
	return credentials.NewTLS(requireTLS13(c))
}

// requireTLS13 raises the minimum version to TLS 1.3, which is safe because both ends are Gesta nodes.
func requireTLS13(c *tls.Config) *tls.Config {
	c.MinVersion = max(c.MinVersion, tls.VersionTLS13)
	return c
}
