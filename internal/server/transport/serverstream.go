package transport

import (
	"context"
	"errors"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// call is a server-streaming call to a peer, used for reads and file transfers.
type serverStream struct {
	stream grpc.ClientStream
	to     uint64
	ctx    context.Context
	cancel context.CancelFunc
	once   sync.Once
}

// openServerStream starts a server-streaming call and waits until the peer accepts it or ctx ends. The stream outlives
// ctx, and ends when it or its link is closed.
func (t *Transport) openServerStream(ctx context.Context, to uint64, class Class, method string, q any) (*serverStream, error) {
	l, err := t.requireLink(to)
	if err != nil {
		return nil, err
	}
	conn, err := l.conn(class)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, errs.New(errs.Unavailable, "request canceled: %w", err)
	}
	p := &serverStream{to: to}
	p.ctx, p.cancel = context.WithCancel(l.ctx)
	stop := context.AfterFunc(ctx, p.cancel)
	p.stream, err = l.open(p.ctx, conn, method, q)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		p.cancel()
		if ctx.Err() != nil {
			return nil, errs.New(errs.Unavailable, "request to node %s canceled: %w", hex(to), ctx.Err())
		}
		return nil, p.translateError(err, "request")
	}
	return p, nil
}

// close ends the stream. It is idempotent.
func (p *serverStream) close() { p.once.Do(p.cancel) }

// translateError converts the error that ended the stream to io.EOF, the peer's own error, TooLarge or Unavailable.
func (p *serverStream) translateError(err error, what string) error {
	var e *errs.Error
	switch {
	case errors.Is(err, io.EOF):
		return io.EOF
	case errors.As(err, &e):
		return err
	case status.Code(err) == codes.ResourceExhausted:
		if _, fromPeerHandler := rpc.FromStatus(err); !fromPeerHandler {
			return errs.New(errs.TooLarge, "%s on node %s returned a message that exceeds this node's limit; configure the same limits on all nodes: %w", what, hex(p.to), unwrapStatus(err))
		}
	}
	return callError(err, errs.Unavailable, "%s on node %s was interrupted; retry", what, hex(p.to))
}
