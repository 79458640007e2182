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
type fallbackCredentials struct {
	credentials.TransportCredentials
	dialer *dialer
	addr   string
}

// dialCredentials returns the credentials for connections to an address.
func (d *dialer) dialCredentials(addr string) credentials.TransportCredentials {
	creds := clientCredentials(d.opts.TLS)
	if d.opts.TLS == nil || !d.opts.AllowPlaintext {
		return creds
	}
	return fallbackCredentials{creds, d, addr}
}

// ClientHandshake tries TLS and, if that fails, opens a new plaintext connection. It never falls back if the peer
// supports TLS but verification failed, or if this node would itself reject plaintext.
func (p fallbackCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := p.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err == nil || hasTLS(err) || ctx.Err() != nil || p.dialer.opts.Authenticate != nil && p.dialer.opts.Authenticate(ctx, nil) != nil {
		return conn, info, err
	}
	again, failed := p.dialer.connect(ctx, p.addr)
	if failed != nil {
		return nil, nil, errors.Join(err, failed)
	}
	return insecure.NewCredentials().ClientHandshake(ctx, authority, again)
}

// Clone returns p, which is immutable.
func (p fallbackCredentials) Clone() credentials.TransportCredentials { return p }

// hasTLS reports whether a handshake error shows that the peer supports TLS.
func hasTLS(err error) bool {
	var verifyErr *tls.CertificateVerificationError
	var alert *net.OpError
	return errors.As(err, &verifyErr) || errors.As(err, &alert) && alert.Op == "remote error"
}

// connect opens a network connection in the same way as gRPC.
func (d *dialer) connect(ctx context.Context, addr string) (net.Conn, error) {
	if d.opts.Dial != nil {
		return d.opts.Dial(ctx, addr)
	}
	var tcp net.Dialer
	return tcp.DialContext(ctx, "tcp", addr)
}
