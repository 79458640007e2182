package grpc

import (
	"bytes"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// maxLookupWorkers limits the lookups of one stream that run concurrently.
	maxLookupWorkers = 256
	// lookupBytes is the size of a result at which a read is reported as incomplete.
	lookupBytes = 256 * limits.KiB
	// lookupTimeout limits how long a lookup runs. A client cannot cancel one, and fails over from a silent node.
	lookupTimeout = time.Second
	// lookupContextReuse is how long new lookups share one context, which saves a timer for each.
	lookupContextReuse = lookupTimeout / 10
	// maxLookupBuffer is the capacity of the largest result buffer that an idle worker retains.
	maxLookupBuffer = 16 * limits.KiB
)

var lookupsService = grpc.ServiceDesc{
	ServiceName: gestav1.Lookups_ServiceDesc.ServiceName,
	HandlerType: (*any)(nil),
	Streams:     []grpc.StreamDesc{{StreamName: "LookupStream", Handler: serverHandler((*Server).lookupStream), ClientStreams: true, ServerStreams: true}},
	Metadata:    gestav1.Lookups_ServiceDesc.Metadata,
}

// lookups serves one LookupStream call. A lookup can block on a disk or a leader, so each runs in a worker. Workers are
// reused, because a new goroutine would have to grow its stack several times.
type lookups struct {
	callStream
	ctx     context.Context // canceled when the stream has ended
	idle    chan lookup     // idle workers receive from it
	workers chan struct{}   // has one element for each worker

	// Owned by the goroutine that calls submit.
	shared      context.Context // canceled lookupTimeout after sharedSince
	sharedSince time.Time
}

// lookup is a read or a query in flight.
type lookup struct {
	rawCall
	ctx  context.Context
	size int
}

func (srv *Server) lookupStream(stream grpc.ServerStream) error {
	ctx, cancel := context.WithCancel(stream.Context())
	l := &lookups{ctx: ctx, idle: make(chan lookup), workers: make(chan struct{}, maxLookupWorkers)}
	l.pauseForReplies, l.yieldForReplies = true, true
	err := l.serve(srv, stream, l)
	cancel()
	for range maxLookupWorkers { // wait for the workers, and prevent new ones
		l.workers <- struct{}{}
	}
	return err
}

// submit implements submitter.
func (l *lookups) submit(calls []rawCall, overhead int) {
	if now := time.Now(); l.shared == nil || now.Sub(l.sharedSince) > lookupContextReuse {
		ctx, cancel := context.WithCancel(l.ctx)
		time.AfterFunc(lookupTimeout, cancel) // with a deadline, the callee would report a timeout as the caller's own
		l.shared, l.sharedSince = ctx, now
	}
	for _, w := range calls {
		c := lookup{rawCall: w, ctx: l.shared, size: len(w.request) + callOverhead + overhead}
		c.request, overhead = bytes.Clone(w.request), 0
		l.start(c)
	}
}

// start passes a lookup to an idle or new worker. If there is none, it reports the lookup as incomplete.
func (l *lookups) start(c lookup) {
	select {
	case l.idle <- c:
		return
	default:
	}
	select {
	case l.workers <- struct{}{}:
		go l.work(c)
	default:
		l.put(c.size, (&wire.Reply{ID: c.id, Incomplete: true}).Append)
	}
}

// work runs c and then further lookups, until it has been idle for up to lookupTimeout or the stream has ended.
func (l *lookups) work(c lookup) {
	defer func() { <-l.workers }()
	var buffer []byte
	for {
		r := l.run(&c, buffer[:0])
		l.put(c.size, r.Append)
		if n := cap(r.Response); n > cap(buffer) && n <= maxLookupBuffer {
			buffer = r.Response
		}
		select {
		case c = <-l.idle:
		case <-c.ctx.Done():
			return
		}
	}
}

// run executes a lookup. The reply's response is appended to dst.
func (l *lookups) run(c *lookup, dst []byte) wire.Reply {
	if c.err != nil {
		return wire.Reply{ID: c.id, Error: errorOf(c.err)}
	}
	if l.unsent.Acquire(0) != nil { // the client is not reading, and one frame can have thousands of calls
		return wire.Reply{ID: c.id, Incomplete: true}
	}
	ctx := c.ctx
	if c.timeout > 0 && c.timeout < lookupTimeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	serve, isQuery := l.server.lookupRead, c.transaction
	if isQuery {
		serve = l.server.lookupQuery
	}
	response, complete, err := serve(ctx, l.caller, c.request, dst)
	switch {
	case err == nil:
		return wire.Reply{ID: c.id, Response: response, Queried: isQuery, Incomplete: !complete}
	case ctx.Err() != nil:
		return wire.Reply{ID: c.id, Incomplete: true}
	}
	return wire.Reply{ID: c.id, Error: errorOf(err)}
}

// decodeLookup decodes the request of a lookup.
func decodeLookup(request []byte, m interface {
	proto.Message
	GetFollow() bool
}) error {
	if err := cost.CheckProto(request, m.ProtoReflect().Descriptor(), cost.MaxMessage, nil); errs.CodeOf(err) == errs.TooLarge {
		return err
	}
	if proto.Unmarshal(request, m) != nil {
		return invalid("request", "request is not a valid "+string(proto.MessageName(m)))
	}
	if m.GetFollow() {
		return invalid("follow", "follow is not allowed in a lookup; use Log.Read or Queries.Query")
	}
	return checkFields(m)
}

// errLookupFull ends a read whose result has reached lookupBytes.
var errLookupFull = errors.New("result is too large for a lookup")

// lookupRead serves a read and appends its ReadResult to dst. If the read fails after its first response, the result is
// incomplete, and the client gets the error when it continues.
func (srv *Server) lookupRead(ctx context.Context, caller gateway.Caller, request, dst []byte) (result []byte, complete bool, err error) {
	ctx, span := srv.Trace(ctx, gestav1.Log_Read_FullMethodName)
	q := new(gestav1.ReadRequest)
	if err = decodeLookup(request, q); err == nil {
		err = srv.serveRead(ctx, caller, q, span, func(frame any) error {
			e := frame.(rpc.Encoded)
			defer e.Free()
			if dst = wire.AppendReadResult(dst, e.Bytes()); len(dst) >= lookupBytes {
				return errLookupFull
			}
			return ctx.Err()
		})
	}
	if complete = err == nil; len(dst) > 0 {
		err = nil
	}
	endRead(span, err)
	return dst, complete, err
}
