package rpc

import (
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/internal/tlsmux"
)

// optionalTLS is a set of server credentials that accepts both TLS and plaintext connections.
type either struct {
	credentials.TransportCredentials
}

// AllowPlaintext wraps TLS credentials so that the server also accepts plaintext connections.
func Either(c credentials.TransportCredentials) credentials.TransportCredentials { return either{c} }

// ServerHandshake performs a TLS handshake if the client starts one.
func (e either) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, byTLS, err := tlsmux.Look(raw)
	if err != nil {
		return nil, nil, err
	}
	if byTLS {
		return e.TransportCredentials.ServerHandshake(conn)
	}
	return insecure.NewCredentials().ServerHandshake(conn)
}

// Clone implements credentials.TransportCredentials.
func (e either) Clone() credentials.TransportCredentials {
	return either{e.TransportCredentials.Clone()}
}
