package transport

import (
	"context"
	"crypto/tls"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// renewable are credentials that are asked for anew with each connection: certificates change while nodes run.
type renewable struct {
	credentials.TransportCredentials // of the first moment: they tell of the protocol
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

// ClientHandshake proves this node to the one that it dials.
func (r renewable) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return forClient(r.now()).ClientHandshake(ctx, authority, conn)
}

// ServerHandshake proves this node to the one that dials it.
func (r renewable) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return forServer(r.now()).ServerHandshake(conn)
}

// Clone has nothing to copy.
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

// atLeast13: both ends are of our making.
func atLeast13(c *tls.Config) *tls.Config {
	c.MinVersion = max(c.MinVersion, tls.VersionTLS13)
	return c
}
