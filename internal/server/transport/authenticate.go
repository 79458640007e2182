package transport

import (
	"context"
	"crypto/tls"
	"net"
	"sync"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// authenticator checks callers against Options.Authenticate. It tracks the accepted connections, so that Reauthenticate
// can close those that no longer pass. It is safe for concurrent use.
type authenticator struct {
	opts  *Options // for TLS, AllowPlaintext and Authenticate
	conns sync.Map // set of *inboundConn
}

// trackingCredentials wraps server credentials to track the accepted connections.
type trackingCredentials struct {
	credentials.TransportCredentials
	open *sync.Map // set of *inboundConn
}

// inboundConn is an accepted connection with its authentication state.
type inboundConn struct {
	net.Conn
	info credentials.AuthInfo
	open *sync.Map
}

// Close implements net.Conn.
func (v *inboundConn) Close() error {
	v.open.Delete(v)
	return v.Conn.Close()
}

// acceptCredentials returns the credentials for inbound connections, according to Options.TLS and
// Options.AllowPlaintext.
func (a *authenticator) acceptCredentials() credentials.TransportCredentials {
	if a.opts.TLS == nil {
		return trackingCredentials{insecure.NewCredentials(), &a.conns}
	}
	creds := serverCredentials(a.opts.TLS)
	if a.opts.AllowPlaintext {
		creds = rpc.AllowPlaintext(creds)
	}
	return trackingCredentials{creds, &a.conns}
}

// ServerHandshake performs the handshake and registers the connection.
func (i trackingCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := i.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return conn, info, err
	}
	v := &inboundConn{conn, info, i.open}
	i.open.Store(v, nil)
	return v, info, nil
}

// Clone returns the receiver, so that clones share the set of connections.
func (i trackingCredentials) Clone() credentials.TransportCredentials { return i }

// Reauthenticate closes the inbound connections that Options.Authenticate now rejects.
func (a *authenticator) Reauthenticate(ctx context.Context) {
	if a.opts.Authenticate == nil {
		return
	}
	a.conns.Range(func(key, _ any) bool {
		if v := key.(*inboundConn); a.opts.Authenticate(ctx, tlsState(v.info)) != nil {
			_ = v.Close()
		}
		return true
	})
}

// authenticate rejects a caller whose connection does not satisfy Options.Authenticate.
func (a *authenticator) authenticate(ctx context.Context) error {
	if a.opts.Authenticate == nil {
		return nil
	}
	var info credentials.AuthInfo
	if conn, ok := grpcpeer.FromContext(ctx); ok {
		info = conn.AuthInfo
	}
	if err := a.opts.Authenticate(ctx, tlsState(info)); err != nil {
		return errs.As(err).With(reasonKey, "certificate")
	}
	return nil
}

// tlsState returns the TLS state of a connection, or nil for plaintext.
func tlsState(info credentials.AuthInfo) *tls.ConnectionState {
	if of, ok := info.(credentials.TLSInfo); ok {
		return &of.State
	}
	return nil
}
