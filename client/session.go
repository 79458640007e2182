package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
)

// session is one gRPC stream of a lane. It lasts until the first error. Each call in flight occupies a slot, whose
// index is the ID that matches the reply to the call. The lane's lock guards slots and free.
type session struct {
	stream     grpc.ClientStream
	cancel     context.CancelFunc
	addr       string
	node       *node
	slots      []*call
	free       []uint32
	ended      chan struct{} // closed by the receiver after it sets err
	err        error
	token      *secret // the token with which it was opened
	renewed    bool    // it ended because of its token, and a newer token is available
	staleToken bool    // a call was rejected and a newer token is available; guarded by the lane's lock
	switchNode bool    // switch to another node; set by the receiver before it closes ended
	migrating  bool    // the sender closes the session once it is idle; guarded by the lane's lock
	only       *call   // set if the stream is a unary RPC for this call

	everResponded bool // a node had responded to the client when the session was opened

	headers     chan struct{} // closed by the receiver after it sets the next two fields
	accepted    bool          // the server has sent its headers, so it may have executed calls
	independent bool          // the server accepts cancellations

	// Owned by the sender.
	sentCalls int
	largest   int       // weight of the largest call sent
	sentBytes int       // as counted by streamCost
	lastUsed  time.Time // when accepts last returned true
	checked   bool      // the sender has waited for the headers

	// Guarded by the lane's lock.
	cancels      []uint32  // slots whose cancellations have not been sent
	lastCheck    time.Time // when checkUnresponsive last checked the connection
	lastResponse time.Time // time of the last reply, or of the first call after being idle
	probing      bool      // checkUnresponsive is probing the node
	silent       bool      // abandoned as unresponsive
}

// abandonedCall occupies the slot of a call whose caller has stopped waiting, until the server responds.
var abandonedCall = &call{}

// streamRPC describes the streaming RPC that a lane uses. The frames of these RPCs differ only in their request and
// response types.
type streamRPC struct {
	method string
	desc   grpc.StreamDesc
	// silence is how long a node may leave all calls unanswered before the lane fails over. It must exceed the duration
	// of an election.
	silence time.Duration
	// readOnly is set for lookups, which leave retries and failover to their callers and need none of the fields below.
	readOnly bool
	// independent is set if the server is asked to admit and cancel each call separately.
	independent bool
	// awaitsHandlers is set if a healthy node may stay silent until a call's deadline.
	awaitsHandlers bool
	// unaryMethod is the RPC for a single call.
	unaryMethod string
	// failsOver reports whether a CodeUnavailable reply should cause a switch to another node.
	failsOver func(e *Error) bool
	// read decodes the response to a successful call.
	read func(k *call, response []byte) (Result, error)
	// ids returns the IDs in an encoded request.
	ids func(request []byte) []string
}

var (
	appendRPC = streamRPC{
		method:      gestav1.Log_AppendStream_FullMethodName,
		desc:        grpc.StreamDesc{StreamName: "AppendStream", ClientStreams: true, ServerStreams: true},
		unaryMethod: gestav1.Log_Append_FullMethodName,
		silence:     1500 * time.Millisecond,
		failsOver:   func(*Error) bool { return true },
		read:        func(_ *call, response []byte) (Result, error) { return decodeResult(response) },
		ids:         eventIDs,
	}
	executeRPC = streamRPC{
		method:      gestav1.Entities_ExecuteStream_FullMethodName,
		desc:        grpc.StreamDesc{StreamName: "ExecuteStream", ClientStreams: true, ServerStreams: true},
		unaryMethod: gestav1.Entities_Execute_FullMethodName,
		independent: true,
		// Handlers can be slow, and a node waits 5 seconds for one to attach before it reports that there is none.
		silence:        6 * time.Second,
		awaitsHandlers: true,
		// a missing handler must not disrupt other kinds
		failsOver: func(e *Error) bool { return e.Details["reason"] == "draining" },
		read: func(k *call, response []byte) (Result, error) {
			if k.transaction != nil {
				return Result{}, k.transaction.decode(response)
			}
			return Result{}, decodeOutcome(response, k.into)
		},
		ids: commandIDs,
	}
)

// open starts a session with the target node that suits the call first. After an error, nothing has been sent.
func (l *lane) open(first *call) (*session, *Error) {
	n, token := l.target(), l.client.tokens.ensure(l.client.ctx)
	s := &session{addr: n.addr, node: n, token: token, ended: make(chan struct{}), headers: make(chan struct{})}
	s.everResponded = l.client.everResponded.Load()
	// closeSession checks the error if calls are affected
	ctx := context.WithValue(l.client.ctx, internalCall{}, true)
	if l.rpc.independent {
		ctx = metadata.AppendToOutgoingContext(ctx, wire.CallsHeader, wire.IndependentCalls)
	}
	desc, method := &l.rpc.desc, l.rpc.method
	if n.needsUnary(first) {
		s.only = first
		desc, method = &grpc.StreamDesc{}, l.rpc.unaryMethod
		if first.transaction != nil {
			method = gestav1.Entities_Transact_FullMethodName
		}
		ctx, s.cancel = context.WithDeadline(ctx, first.deadline)
	} else {
		ctx, s.cancel = context.WithCancel(ctx)
	}
	var err error
	s.stream, err = n.conn.NewStream(ctx, desc, method, grpc.ForceCodecV2(rawCodec{}))
	if err != nil {
		s.cancel()
		e, _ := errorOf(n.addr, err)
		l.client.nodes.markFailed(n)
		return nil, e
	}
	go l.receive(s)
	return s, nil
}

// connect opens a session with the first node that accepts one.
func (l *lane) connect(first *call) (*session, *Error) {
	if l.rpc.readOnly {
		return l.open(first)
	}
	var e *Error
	for range l.client.nodes.count() {
		var s *session
		if s, e = l.open(first); e == nil {
			l.client.everConnected.Store(true)
			l.client.nodes.requestRefresh()
			return s, nil
		}
	}
	if e.final = e.Code == CodeUnavailable && !l.client.everConnected.Load(); !e.final {
		l.outageState.failed(l.client.opts.Logger, "server is unavailable; calls are waiting to reconnect", e)
	}
	return nil, e
}

// assignSlot assigns a free slot to a call that is about to be sent.
func (s *session) assignSlot(k *call) {
	k.session = s
	s.sentCalls++
	s.largest = max(s.largest, k.weight())
	s.sentBytes += streamCost(k)
	if s.idle() {
		s.lastResponse = time.Now()
	}
	if n := len(s.free); n > 0 {
		k.slot, s.free = s.free[n-1], s.free[:n-1]
		s.slots[k.slot] = k
		return
	}
	k.slot = uint32(len(s.slots))
	s.slots = append(s.slots, k)
}

// releaseSlot frees the slot of a reply and returns its call, or nil if the call was abandoned.
func (s *session) releaseSlot(id uint64) (*call, error) {
	if id >= uint64(len(s.slots)) || s.slots[id] == nil {
		return nil, wire.ErrMalformed
	}
	k := s.slots[id]
	s.slots[id] = nil
	s.free = append(s.free, uint32(id))
	if k == abandonedCall {
		return nil, nil
	}
	return k, nil
}

// takeCancels returns the cancellations that can be sent now. The lane's lock must be held.
func (s *session) takeCancels() []uint32 {
	if len(s.cancels) == 0 || !isClosed(s.headers) {
		return nil
	}
	cancels := s.cancels
	s.cancels = nil
	if !s.independent {
		return nil
	}
	return cancels
}

// receiveHeaders waits for the response headers. A stream that has failed has none, and neither has that of an embedded
// node, which has the client's version.
func (s *session) receiveHeaders() {
	defer close(s.headers)
	headers, _ := s.stream.Header() // RecvMsg returns the error
	s.accepted = headers != nil
	s.independent = headers == nil || slices.Contains(headers[wire.CallsHeader], wire.IndependentCalls)
	if s.accepted {
		s.node.limited.Store(limitsRequests(headers))
	}
}

// receive is the receiver goroutine. It completes calls until the stream ends.
func (l *lane) receive(s *session) {
	defer l.wakeSender()
	defer close(s.ended)
	defer s.cancel()
	s.receiveHeaders()
	l.wakeSender() // cancellations may have been waiting
	var in inFrame
	var replies []wire.Reply
	var calls []*call
	for s.err == nil {
		if s.err = s.stream.RecvMsg(&in); s.err != nil {
			return
		}
		if s.only != nil {
			replies = []wire.Reply{{Response: in.data}}
		} else {
			replies, s.err = wire.ReadReplies(in.data, replies)
		}
		if s.err != nil {
			return
		}
		calls, s.err = l.releaseSlots(s, replies, calls[:0])
		for i, k := range calls {
			if k != nil {
				s.switchNode = l.deliver(s, k, &replies[i]) || s.switchNode
			}
		}
		clear(calls)
		l.wakeIfIdle(s)
		if s.switchNode {
			return
		}
	}
}

// releaseSlots frees the slots of replies and appends their calls, nil if abandoned, to calls.
func (l *lane) releaseSlots(s *session, replies []wire.Reply, calls []*call) ([]*call, error) {
	l.client.markResponded()
	s.node.lastResponse.touch()
	l.mu.Lock()
	defer l.mu.Unlock()
	s.lastResponse, l.unresponsiveCount, l.authFailures = time.Now(), 0, 0
	for i := range replies {
		k, err := s.releaseSlot(replies[i].ID)
		if err != nil {
			return calls, err
		}
		if k != nil {
			l.detach(k)
		}
		calls = append(calls, k)
	}
	return calls, nil
}

// deliver completes a call with its reply, and reports whether the lane should abandon the session for another node.
func (l *lane) deliver(s *session, k *call, r *wire.Reply) (switchNode bool) {
	if l.rpc.readOnly {
		l.deliverLookup(s, k, r)
		return false
	}
	res, err := outcome(s.addr, r, l.rpc, k)
	if err == nil {
		l.client.affinity.succeeded()
	}
	if err != nil && l.client.nodes.count() > 1 {
		switchNode = err.Code == CodeNoLeader || err.Code == CodeUnavailable && l.rpc.failsOver(err)
	}
	if switchNode && l.rpc.independent { // the sender retires the session, so the other calls get their own replies
		l.client.nodes.markFailed(s.node)
		switchNode = false
	}
	// retry on a session with the new token
	if err != nil && l.renewToken(s, err) {
		err = &Error{Code: CodeUnavailable, Message: err.Message}
		l.mu.Lock()
		s.staleToken = true
		l.mu.Unlock()
	}
	l.complete(k, res, err)
	return switchNode
}

// renewToken reports whether e rejects the session's token and a newer one is available. l.mu must not be held.
func (l *lane) renewToken(s *session, e *Error) bool {
	l.mu.Lock()
	failures := l.authFailures
	l.mu.Unlock()
	renewed := failures.shouldRetry(l.client.ctx, l.client, e, s.token, false) // may block
	l.mu.Lock()
	l.authFailures = failures
	l.mu.Unlock()
	return renewed
}

// idle reports whether all calls of the session have been answered. The lane's lock must be held.
func (s *session) idle() bool { return len(s.free) == len(s.slots) }

// wakeIfIdle wakes the sender if it is waiting for the session's last reply in order to migrate.
func (l *lane) wakeIfIdle(s *session) {
	l.mu.Lock()
	wake := s.migrating && s.idle()
	l.mu.Unlock()
	if wake {
		l.wakeSender()
	}
}

// closeSession waits for the receiver to exit and fails the calls that were still in flight. Only the sender calls it.
func (l *lane) closeSession(s *session) {
	<-s.ended
	completed := s.only != nil && errors.Is(s.err, io.EOF)
	if !l.rpc.readOnly && !s.migrating && !completed && !s.tokenRejected() {
		l.client.nodes.markFailed(s.node)
	}
	l.mu.Lock()
	l.sessions = slices.DeleteFunc(l.sessions, func(other *session) bool { return other == s })
	var calls []*call
	for _, k := range s.slots {
		if k != nil && k != abandonedCall {
			l.detach(k)
			calls = append(calls, k)
		}
	}
	queues := l.recall(calls)
	l.mu.Unlock()
	if l.rpc.readOnly {
		l.endLookups(s, calls)
		return
	}
	if len(calls) > 0 {
		s.err = l.client.affinity.checkError(l.client.ctx, l.rpc.method, s.err)
	}
	if len(calls) > 0 && s.tokenRejected() {
		e, _ := errorOf(s.addr, s.err)
		s.renewed = l.renewToken(s, e)
	}
	for _, k := range calls {
		l.complete(k, Result{}, s.failure(k))
	}
	l.mu.Lock()
	l.sendReady(queues)
	l.mu.Unlock()
}

// tokenRejected reports whether the session ended because its token was rejected.
func (s *session) tokenRejected() bool {
	if s.err == nil {
		return false
	}
	e, _ := errorOf(s.addr, s.err)
	return e.Code == CodeUnauthenticated
}

// failure returns the error for a call that was in flight when the session ended.
func (s *session) failure(k *call) *Error {
	if s.silent {
		return &Error{Code: CodeUnknownOutcome, Message: s.addr + " stopped responding; the write may have been committed"}
	}
	if s.switchNode || errors.Is(s.err, io.EOF) {
		return &Error{Code: CodeUnknownOutcome, Message: s.addr + " closed the connection before responding; the write may have been committed"}
	}
	if errors.Is(s.err, wire.ErrMalformed) {
		return &Error{Code: CodeUnknownOutcome, Message: s.addr + " sent a frame that this client cannot decode", cause: s.err, final: true}
	}
	e, fromServer := errorOf(s.addr, s.err)
	switch {
	case e.Code == CodeTooLarge:
		// The error may be about another call: a proxy limits the whole stream, and the server limits each frame.
		largestFrame := k.weight() == s.largest && k.weight() >= frameTarget
		alone := s.sentCalls == 1 && (fromServer || !s.accepted)
		if alone || (largestFrame && httpStatusOf(s.err) == 0) {
			return e
		}
		return lostError(e)
	case !fromServer && s.accepted:
		return lostError(e)
	case s.renewed: // the server answered every call that it accepted before it ended the stream
		return &Error{Code: CodeUnavailable, Message: e.Message}
	}
	return writeErrorOf(s.addr, s.err, s.everResponded)
}
