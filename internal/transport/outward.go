package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// fallbackCredentials tries TLS and falls back to plaintext for a peer that has no TLS yet.
type preferred struct {
	credentials.TransportCredentials
	t    *Transport
	addr string
}

// dialCredentials returns the credentials for connections to an address.
func (t *Transport) outward(addr string) credentials.TransportCredentials {
	by := clientCredentials(t.o.TLS)
	if t.o.TLS == nil || !t.o.Plain {
		return by
	}
	return preferred{by, t, addr}
}

// ClientHandshake tries TLS and, if that fails, opens a new plaintext connection. It never falls back if the peer
// supports TLS but verification failed, or if this node would itself reject plaintext.
func (p preferred) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := p.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err == nil || hasTLS(err) || ctx.Err() != nil || p.t.o.Prove != nil && p.t.o.Prove(ctx, nil) != nil {
		return conn, info, err
	}
	again, failed := p.t.connect(ctx, p.addr)
	if failed != nil {
		return nil, nil, errors.Join(err, failed)
	}
	return insecure.NewCredentials().ClientHandshake(ctx, authority, again)
}

// Clone returns p, which is immutable.
func (p preferred) Clone() credentials.TransportCredentials { return p }

// hasTLS reports whether a handshake error shows that the peer supports TLS.
func hasTLS(err error) bool {
	var unproved *tls.CertificateVerificationError
	var alert *net.OpError
	return errors.As(err, &unproved) || errors.As(err, &alert) && alert.Op == "remote error"
}

// connect opens a network connection in the same way as gRPC.
func (t *Transport) connect(ctx context.Context, addr string) (net.Conn, error) {
	if t.o.Dial != nil {
		return t.o.Dial(ctx, addr)
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}
