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
type renewable struct {
	credentials.TransportCredentials // initial credentials, used only for protocol information
	now                              func() *tls.Config
}

func clientCredentials(now func() *tls.Config) credentials.TransportCredentials {
	if now == nil {
		return insecure.NewCredentials()
	}
	return renewable{forClient(now()), now}
}

func serverCredentials(now func() *tls.Config) credentials.TransportCredentials {
	return renewable{forServer(now()), now}
}

// ClientHandshake performs a mutual TLS handshake with the current configuration.
func (r renewable) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return forClient(r.now()).ClientHandshake(ctx, authority, conn)
}

// ServerHandshake performs a mutual TLS handshake with the current configuration.
func (r renewable) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return forServer(r.now()).ServerHandshake(conn)
}

// Clone returns r, which is immutable.
func (r renewable) Clone() credentials.TransportCredentials { return r }

func forClient(c *tls.Config) credentials.TransportCredentials {
	c = c.Clone()
	if c.RootCAs == nil {
		c.RootCAs = c.ClientCAs
	}
	return credentials.NewTLS(atLeast13(c))
}

func forServer(c *tls.Config) credentials.TransportCredentials {
	c = c.Clone()
	if c.ClientCAs == nil {
		c.ClientCAs = c.RootCAs
	}
	c.ClientAuth = tls.RequireAndVerifyClientCert
	return credentials.NewTLS(atLeast13(c))
}

// requireTLS13 raises the minimum version to TLS 1.3, which is safe because both ends are Gesta nodes.
func atLeast13(c *tls.Config) *tls.Config {
	c.MinVersion = max(c.MinVersion, tls.VersionTLS13)
	return c
}
