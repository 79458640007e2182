package client

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// Attach attaches a handler to a node in the same process. It returns the same errors as [Client.Serve].
type Attach func(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error)

// ServeLocal is like [Client.Serve], but passes tasks and results as Go values instead of over a connection. It is
// intended for package gesta, which embeds nodes.
func ServeLocal(ctx context.Context, attach Attach, s Service) error {
	s = s.withDefaults()
	h, err := s.hello()
	if err != nil {
		return err
	}
	noRetry := func(*Error, bool) bool { return false }
	open := func(ctx context.Context) (handlerConn, *gestav1.Welcome, string, error) {
		link, w, err := attach(ctx, h)
		if err != nil {
			return nil, nil, "", err
		}
		context.AfterFunc(ctx, func() { link.Detach("handler detached") })
		return localConn{link}, w, "this process", nil
	}
	return s.attach(ctx, context.Background(), h, connector{primary: open, renewed: noRetry})
}

// localConn is a handlerConn to a node in the same process.
type localConn struct{ link handling.Link }

func (l localConn) receive(f *frame) error {
	f.parts = f.parts[:0]
	return l.link.Receive(&f.Frame)
}

func (l localConn) send(o *outbox)           { l.link.Results(o.results, o.credit) }
func (l localConn) startDrain(reason string) { l.link.Drain(reason) }
func (l localConn) goodbye(reason string)    { l.link.Detach(reason) }
func (localConn) retainsResults() bool       { return true }
