package node

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Network abstracts how a node listens and how it connects to other nodes and to webhook handlers.
type Network interface {
	// Listen listens on HOST:PORT. Port 0 selects a free port.
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// osNetwork is the Network implemented by the operating system's TCP stack.
type osNetwork struct{}

func (osNetwork) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func (osNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// listenOn binds an address. Errors refer to it by name, which is the address's setting or, if it has none, the
// listener's name.
func listenOn(on Network, name, addr string) (net.Listener, error) {
	l, err := on.Listen(addr)
	switch {
	case err == nil:
		return l, nil
	case errors.Is(err, syscall.EADDRINUSE):
		another := "another address for " + name
		if f, ok := FieldOf(name); ok {
			another = "another address with --" + f.Flag()
		}
		e := errs.New(errs.Unavailable, "address %s is already in use; stop the process that uses it (possibly another gesta), or choose %s",
			addr, another).With("field", name)
		e.Err = err
		return nil, e
	}
	return nil, invalidSetting(name, "is %s, but the node cannot listen on that address: %w", addr, err)
}
