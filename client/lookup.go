package client

import (
	"bytes"
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
)

// A lookup is a short read or query that travels on a lane instead of in an RPC of its own. It is only an optimization
// and is attempted once. If it yields no definite result, the caller uses the ordinary RPC, which retries, fails over
// and explains errors.

// lookupKind is the type of a lookup's request.
type lookupKind uint8

const (
	readLookup  lookupKind = iota // a ReadRequest, which yields a ReadResult
	queryLookup                   // a QueryRequest, which yields a QueryResponse
)

const (
	// maxLookupRequest is the size of the largest request that is sent as a lookup. A request that exceeds the server's
	// limit would break the shared stream.
	maxLookupRequest = 16 << 10
	// longReadBytes is the size above which a read counts as long. An RPC suits a long read better, because it copies
	// less and overlaps the work of the server and the client.
	longReadBytes = 32 << 10
	// lookupRetryInterval is how long a node that refused the stream is not asked again. It may be upgraded meanwhile.
	lookupRetryInterval = time.Minute
)

var lookupRPC = streamRPC{
	method:   gestav1.Lookups_LookupStream_FullMethodName,
	desc:     grpc.StreamDesc{StreamName: "LookupStream", ClientStreams: true, ServerStreams: true},
	silence:  1500 * time.Millisecond, // a node answers every lookup within a second
	readOnly: true,
}

// lookupResult receives the reply to a lookup.
type lookupResult struct {
	response []byte
	complete bool
	err      *Error
}

// lookup sends an encoded request to the current node. The caller owns response. If complete is false and err is nil,
// the caller must use the ordinary RPC; response may then hold the beginning of a read.
func (c *Client) lookup(ctx context.Context, kind lookupKind, request []byte) (response []byte, complete bool, err *Error) {
	// A client's first call is often its only one.
	if !c.everResponded.Load() || len(request) > maxLookupRequest || needsHeaders(ctx) || !c.nodes.current().servesLookups() {
		return nil, false, nil
	}
	k := c.calls.get()
	k.request, k.query = append(k.request, request...), kind == queryLookup
	k.expires = time.Now().Add(c.opts.Timeout)
	k.deadline = k.expires
	if d, ok := ctx.Deadline(); ok && d.Before(k.deadline) {
		k.deadline = d
	}
	if c.lookups.submit(ctx, k) != nil {
		return nil, false, nil
	}
	if c.lookups.wait(ctx, k); k.err != nil {
		return nil, false, nil
	}
	r := k.found
	k.recycle()
	return r.response, r.complete, r.err
}

// needsHeaders reports whether ctx has a traceparent or gRPC metadata, such as credentials. Only an RPC can carry them.
func needsHeaders(ctx context.Context) bool {
	headers, _ := metadata.FromOutgoingContext(ctx)
	return len(headers) > 0 || traceparentOf(ctx) != ""
}

// servesLookups reports whether n is connected and has not recently refused a stream of lookups.
func (n *node) servesLookups() bool {
	return n.connected() && (n.refusedLookups.at.Load() == 0 || n.refusedLookups.since() > lookupRetryInterval)
}

// deliverLookup completes a lookup with its reply.
func (l *lane) deliverLookup(s *session, k *call, r *wire.Reply) {
	if r.Error == nil {
		l.client.affinity.succeeded()
		k.found = lookupResult{response: bytes.Clone(r.Response), complete: !r.Incomplete}
		l.complete(k, Result{}, nil)
		return
	}
	// Another token or another node may succeed where this one was unauthenticated or unsupported.
	if _, e := outcome(s.addr, r, l.rpc, k); !e.retryable() && e.Code != CodeUnauthenticated && e.Code != CodeUnsupported {
		k.found.err = e
	}
	l.complete(k, Result{}, nil)
}

// endLookups handles the end of a session of lookups, and completes the calls that were in flight without a result.
func (l *lane) endLookups(s *session, calls []*call) {
	e, _ := errorOf(s.addr, s.err)
	switch {
	case s.silent:
		l.client.nodes.markFailed(s.node)
	case e.foreign || e.Code == CodeBusy || !e.retryable() && e.Code != CodeUnauthenticated:
		s.node.refusedLookups.touch()
	}
	for _, k := range calls {
		l.complete(k, Result{}, e)
	}
}
