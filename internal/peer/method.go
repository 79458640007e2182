// Package peer defines typed requests between nodes.
//
// A feature declares each request once, as a [Method], and uses that value both to send the request and to register its
// handler with the node's [Mux]. The package does not depend on the transport.
//
// Method names and encodings are part of the peer protocol and must not change. The Go type selects the encoding:
// Protobuf for a generated message, the type's own for a [Body], and JSON otherwise.
package peer

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Caller sends an encoded request to the node with a replica ID. Remote errors keep their codes.
type Caller interface {
	Call(ctx context.Context, to uint64, method string, body []byte) ([]byte, error)
}

// Sender sends an encoded request to one destination. [Mux.Serve] is the Sender for the local node.
type Sender func(ctx context.Context, method string, body []byte) ([]byte, error)

// To returns the Sender for the node with a replica ID.
func To(c Caller, id uint64) Sender {
	return func(ctx context.Context, method string, body []byte) ([]byte, error) {
		return c.Call(ctx, id, method, body)
	}
}

// WithTimeout returns a Sender that limits the duration of each request.
func (s Sender) WithTimeout(timeout time.Duration) Sender {
	return func(ctx context.Context, method string, body []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return s(ctx, method, body)
	}
}

// Broadcaster sends an encoded request to all other nodes and waits for their results.
type Broadcaster func(ctx context.Context, method string, body []byte) []Result[Raw]

// Result is one node's response to a broadcast, or its error.
type Result[R any] struct {
	Node     string
	Response R
	Err      error
}

// Method is a request of type Q with a response of type R.
type Method[Q, R any] struct{ name string }

// NewMethod returns the method with the given name in the peer protocol.
func NewMethod[Q, R any](name string) Method[Q, R] { return Method[Q, R]{name} }

// Handle registers the function that serves the method. It panics if the method already has one.
func (m Method[Q, R]) Handle(mux *Mux, serve func(context.Context, Q) (R, error)) {
	mux.add(m.name, func(ctx context.Context, body []byte) ([]byte, error) {
		request, err := decode[Q](body)
		if err != nil {
			return nil, errs.New(errs.Invalid, "%s: cannot decode the peer's request; check that the nodes run compatible versions: %w", m.name, err)
		}
		response, err := serve(ctx, request)
		if err != nil {
			return nil, err
		}
		return encode(response)
	})
}

// Send sends a request to the destination of send.
func (m Method[Q, R]) Send(ctx context.Context, send Sender, request Q) (R, error) {
	body, err := encode(request)
	if err == nil {
		body, err = send(ctx, m.name, body)
	}
	return m.response(body, err)
}

// Broadcast sends a request to all other nodes. If the request cannot be encoded, that error is the only result.
func (m Method[Q, R]) Broadcast(ctx context.Context, others Broadcaster, request Q) (results []Result[R]) {
	body, err := encode(request)
	if err != nil {
		return []Result[R]{{Err: err}}
	}
	for _, r := range others(ctx, m.name, body) {
		response, err := m.response(r.Response, r.Err)
		results = append(results, Result[R]{r.Node, response, err})
	}
	return results
}

// Collect is like Broadcast, but returns only the responses of the nodes that succeed.
func (m Method[Q, R]) Collect(ctx context.Context, others Broadcaster, request Q) (responses []R) {
	for _, r := range m.Broadcast(ctx, others, request) {
		if r.Err == nil {
			responses = append(responses, r.Response)
		}
	}
	return responses
}

// response decodes the result of a call.
func (m Method[Q, R]) response(body []byte, err error) (none R, _ error) {
	if err != nil {
		return none, err
	}
	response, err := decode[R](body)
	if err != nil {
		return none, errs.New(errs.Internal, "%s: cannot decode the peer's response; check that the nodes run compatible versions: %w", m.name, err)
	}
	return response, nil
}
