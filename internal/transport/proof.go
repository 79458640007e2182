package transport

import (
	"context"
	"crypto/tls"
	"net"
	"sync"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// trackingCredentials wraps server credentials to track the accepted connections.
type reception struct {
	credentials.TransportCredentials
	open *sync.Map // set of *inboundConn
}

// inboundConn is an accepted connection with its authentication state.
type visitor struct {
	net.Conn
	info credentials.AuthInfo
	open *sync.Map
}

// Close implements net.Conn.
func (v *visitor) Close() error {
	v.open.Delete(v)
	return v.Conn.Close()
}

func (t *Transport) reception() credentials.TransportCredentials {
	if t.o.TLS == nil {
		return reception{insecure.NewCredentials(), &t.visitors}
	}
	by := serverCredentials(t.o.TLS)
	if t.o.Plain {
		by = rpc.Either(by)
	}
	return reception{by, &t.visitors}
}

// ServerHandshake performs the handshake and registers the connection.
func (i reception) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := i.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return conn, info, err
	}
	v := &visitor{conn, info, i.open}
	i.open.Store(v, nil)
	return v, info, nil
}

// Clone returns the receiver, so that clones share the set of connections.
func (i reception) Clone() credentials.TransportCredentials { return i }

// Review closes the inbound connections that Options.Prove now rejects.
func (t *Transport) Review(ctx context.Context) {
	if t.o.Prove == nil {
		return
	}
	t.visitors.Range(func(key, _ any) bool {
		if v := key.(*visitor); t.o.Prove(ctx, secured(v.info)) != nil {
			_ = v.Close()
		}
		return true
	})
}

// authenticate rejects a caller whose connection does not satisfy Options.Prove.
func (t *Transport) proved(ctx context.Context) error {
	if t.o.Prove == nil {
		return nil
	}
	var info credentials.AuthInfo
	if conn, ok := grpcpeer.FromContext(ctx); ok {
		info = conn.AuthInfo
	}
	if err := t.o.Prove(ctx, secured(info)); err != nil {
		return errs.As(err).With(reason, "certificate")
	}
	return nil
}

// tlsState returns the TLS state of a connection, or nil for plaintext.
func secured(info credentials.AuthInfo) *tls.ConnectionState {
	if of, ok := info.(credentials.TLSInfo); ok {
		return &of.State
	}
	return nil
}
