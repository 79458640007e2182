package rpc

import (
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/internal/base/tlsmux"
)

// optionalTLS is a set of server credentials that accepts both TLS and plaintext connections.
type optionalTLS struct {
	credentials.TransportCredentials
}

// AllowPlaintext wraps TLS credentials so that the server also accepts plaintext connections.
func AllowPlaintext(c credentials.TransportCredentials) credentials.TransportCredentials {
	return optionalTLS{c}
}

// ServerHandshake performs a TLS handshake if the client starts one.
func (e optionalTLS) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, isTLS, err := tlsmux.Detect(raw)
	if err != nil {
		return nil, nil, err
	}
	if isTLS {
		return e.TransportCredentials.ServerHandshake(conn)
	}
	return insecure.NewCredentials().ServerHandshake(conn)
}

// Clone implements credentials.TransportCredentials.
func (e optionalTLS) Clone() credentials.TransportCredentials {
	return optionalTLS{e.TransportCredentials.Clone()}
}
