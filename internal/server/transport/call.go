package transport

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// maxBodyBytes limits the request and response of a call. Larger data is transferred as a file or a read.
const maxBodyBytes = 8 * limits.MiB

// Call sends a request to an incarnation and waits for the response. The deadline of ctx also applies on the peer.
// Errors from the peer's handler are returned unchanged. Other errors are TooLarge for a body over 8 MiB, Unavailable
// if the request did not reach the peer, and UnknownOutcome if it may have.
func (t *Transport) Call(ctx context.Context, to uint64, method string, body []byte) ([]byte, error) {
	l, err := t.requireLink(to)
	if err != nil {
		return nil, err
	}
	conn, err := l.conn(Work)
	if err != nil {
		return nil, err
	}
	return t.call(ctx, conn, to, hex(to), method, body)
}

// CallAddr is like Call, but addresses whichever node listens at host:port. It is used before the membership is known.
// The handler sees a Peer with Addressed unset. If both nodes belong to a cluster, it must be the same one.
func (t *Transport) CallAddr(ctx context.Context, addr, method string, body []byte) ([]byte, error) {
	conn, err := t.dial(addr, Work)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	resp, err := t.call(ctx, conn, 0, addr, method, body)
	if err != nil && slices.ContainsFunc(wrongPortErrors, func(sign string) bool { return strings.Contains(err.Error(), sign) }) {
		return nil, errs.New(errs.Unavailable, "%s does not serve the peer protocol; use the other node's --peer-listen address, not its client address", addr)
	}
	return resp, err
}

// wrongPortErrors are substrings of the errors that gRPC returns when it connects to a gRPC or HTTP client port.
var wrongPortErrors = []string{"unknown service gesta.peer.", "looked like an HTTP/1.1 header", "unexpected HTTP status code"}

// call performs a unary call on conn. to is the addressed incarnation, or 0 for any node, and name identifies the peer
// in errors.
func (t *Transport) call(ctx context.Context, conn *grpc.ClientConn, to uint64, name, method string, body []byte) ([]byte, error) {
	if len(body) > maxBodyBytes {
		return nil, errs.New(errs.TooLarge, "%s: peer request of %d bytes exceeds the limit of %d", method, len(body), maxBodyBytes)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	var used grpcpeer.Peer
	var a peerv1.CallResponse
	q := &peerv1.CallRequest{Method: method, Body: body}
	err := conn.Invoke(t.withHello(ctx, to), peerv1.Peer_Call_FullMethodName, q, &a, grpc.Peer(&used))
	switch {
	case err == nil:
		return a.GetBody(), nil
	case used.Addr == nil: // no connection was ever established
		return nil, callError(err, errs.Unavailable, "%s: node %s is unreachable; the request was not sent", method, name)
	}
	return nil, callError(err, errs.UnknownOutcome, "%s: node %s did not respond; the request may have been applied", method, name)
}

// Call passes a peer's request to the handler.
func (s server) Call(ctx context.Context, q *peerv1.CallRequest) (*peerv1.CallResponse, error) {
	body, err := s.t.opts.Handler.Call(ctx, caller(ctx), q.GetMethod(), q.GetBody())
	if err == nil && len(body) > maxBodyBytes {
		err = errs.New(errs.TooLarge, "%s: response of %d bytes exceeds the limit of %d; request less data", q.GetMethod(), len(body), maxBodyBytes)
	}
	if err != nil {
		return nil, err
	}
	return &peerv1.CallResponse{Body: body}, nil
}
