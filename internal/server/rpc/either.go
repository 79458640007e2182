package rpc

import (
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/internal/tlsmux"
)

// either are credentials of a server that takes plain text beside TLS.
type either struct {
	credentials.TransportCredentials
}

// Either has a server with these credentials take plain text, too.
func Either(c credentials.TransportCredentials) credentials.TransportCredentials { return either{c} }

// ServerHandshake is by TLS for who begins so.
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

// Clone copies what it stands on.
func (e either) Clone() credentials.TransportCredentials {
	return either{e.TransportCredentials.Clone()}
}
