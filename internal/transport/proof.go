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

// reception are the credentials of the server's side, which know the connections that have come in.
type reception struct {
	credentials.TransportCredentials
	open *sync.Map // of *visitor
}

// visitor is a connection that has come in, with what it has proved.
type visitor struct {
	net.Conn
	info credentials.AuthInfo
	open *sync.Map
}

// Close is that of net.Conn.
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

// ServerHandshake remembers who has come.
func (i reception) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := i.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return conn, info, err
	}
	v := &visitor{conn, info, i.open}
	i.open.Store(v, nil)
	return v, info, nil
}

// Clone has nothing to copy.
func (i reception) Clone() credentials.TransportCredentials { return i }

// Review ends the connections of those that Options.Prove refuses by now.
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

// proved refuses a caller whose connection does not prove enough.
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

// secured is what TLS has proved; nil for plain text.
func secured(info credentials.AuthInfo) *tls.ConnectionState {
	if of, ok := info.(credentials.TLSInfo); ok {
		return &of.State
	}
	return nil
}
