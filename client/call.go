package client

import (
	"context"
	"sync"
	"time"
)

// call is one commit, command or lookup in a lane. The lane's lock guards the fields below request until the call is done.
type call struct {
	pool        *callPool
	request     []byte             // an encoded AppendRequest, ExecuteRequest, TransactRequest or lookup
	into        *Outcome           // receives a command's outcome before done is signaled
	transaction *TransactionResult // replaces into if request is a TransactRequest
	kind        string             // of a command, or the kinds of a transaction
	entities    []entityID         // of a command or a transaction
	returnState bool               // the command requests the state
	query       bool               // request is a QueryRequest
	implicit    bool               // an older node accepts request after removeImplicitFields
	done        chan struct{}      // signals the caller of lane.do that the call has completed
	pending     *Pending           // set for calls made with Start; nil for synchronous calls
	expires     time.Time          // when sweep abandons the call; zero if the caller's context has a deadline
	deadline    time.Time          // sent to the server: expires, or the context's deadline
	cutoff      time.Time          // see retryCutoff
	retrying    bool               // an earlier attempt has failed

	// Set by entityQueues.
	queue   entityID // the entity in whose queue the command waits
	active  bool     // it has passed that queue
	backlog bool     // it occupies no window

	state   callState
	session *session // the session that has the slot
	slot    uint32
	res     Result
	found   lookupResult // replaces res for a lookup
	err     *Error
}

// callState is the progress of one attempt of a call.
type callState uint8

const (
	callNew    callState = iota
	callQueued           // waiting for the sender
	callSent             // occupies a slot of the session
	callDone             // completed or abandoned
)

// callPool recycles the calls of one client.
type callPool struct{ pool sync.Pool }

// maxPooledRequest is the capacity, in bytes, up to which a request's buffer is always reused. A larger one is reused
// only while requests fill half of it, so that small commits do not retain the buffers of earlier batches.
const maxPooledRequest = 16 << 10

func (p *callPool) get() *call {
	if k, ok := p.pool.Get().(*call); ok {
		return k
	}
	return &call{pool: p, done: make(chan struct{}, 1)}
}

// recycle returns the call to its pool. It must be used only after the server has responded, because until then the
// sender may still be reading the request.
func (cl *call) recycle() {
	if cap(cl.request) > max(maxPooledRequest, 2*len(cl.request)) {
		cl.request = nil
	}
	*cl = call{pool: cl.pool, request: cl.request[:0], entities: cl.entities[:0], done: cl.done}
	cl.pool.pool.Put(cl)
}

// encode encodes an AppendRequest into cl.request.
func (cl *call) encode(ctx context.Context, streams []Append, opts []AppendOption) *Error {
	cl.request = appendRequest(cl.request[:0], streams, applyAppendOptions(opts), traceparentOf(ctx))
	if len(cl.request) > maxRequest {
		return tooLarge(len(cl.request))
	}
	return nil
}

// weight returns the size of the call's request.
func (cl *call) weight() int { return len(cl.request) }

// framePool recycles the buffers of outgoing frames. gRPC returns a buffer once the transport has written it.
var framePool = &frameBufferPool{}

// frameBufferPool is a gRPC buffer pool for outgoing frames.
type frameBufferPool struct{ pool sync.Pool }

// maxPooledFrame is the capacity, in bytes, of the largest frame buffer that is reused.
const maxPooledFrame = 2 * frameTarget

// Get implements mem.BufferPool. This package passes 0, because a frame's size is not known in advance.
func (f *frameBufferPool) Get(n int) *[]byte {
	if b, ok := f.pool.Get().(*[]byte); ok && cap(*b) >= n {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, max(n, 64<<10))
	return &b
}

func (f *frameBufferPool) Put(b *[]byte) {
	if cap(*b) <= maxPooledFrame {
		f.pool.Put(b)
	}
}
