package client

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"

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
	migrating  bool    // the sender replaces the session once it is idle; guarded by the lane's lock

	// Guarded by the lane's lock.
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
	// failsOver reports whether a CodeUnavailable reply should cause a switch to another node.
	failsOver func(e *Error) bool
	// read decodes the response to a successful call.
	read func(k *call, response []byte) (Result, error)
	// ids returns the IDs in an encoded request.
	ids func(request []byte) []string
}

var (
	appendRPC = streamRPC{
		method:    gestav1.Log_AppendStream_FullMethodName,
		desc:      grpc.StreamDesc{StreamName: "AppendStream", ClientStreams: true, ServerStreams: true},
		silence:   1500 * time.Millisecond,
		failsOver: func(*Error) bool { return true },
		read:      func(_ *call, response []byte) (Result, error) { return decodeResult(response) },
		ids:       eventIDs,
	}
	executeRPC = streamRPC{
		method: gestav1.Entities_ExecuteStream_FullMethodName,
		desc:   grpc.StreamDesc{StreamName: "ExecuteStream", ClientStreams: true, ServerStreams: true},
		// Handlers can be slow, and a node waits 5 seconds for one to attach before it reports that there is none.
		silence: 6 * time.Second,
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

// open starts a session with the target node. After an error, nothing has been sent.
func (l *lane) open() (*session, *Error) {
	n, token := l.target(), l.client.tokens.ensure(l.client.ctx)
	// closeSession checks the error if calls are affected
	ctx, cancel := context.WithCancel(context.WithValue(l.client.ctx, internalCall{}, true))
	stream, err := n.conn.NewStream(ctx, &l.rpc.desc, l.rpc.method, grpc.ForceCodecV2(rawCodec{}))
	if err != nil {
		cancel()
		e, _ := errorOf(n.addr, err)
		l.client.nodes.markFailed(n)
		return nil, e
	}
	s := &session{stream: stream, cancel: cancel, addr: n.addr, node: n, token: token, ended: make(chan struct{})}
	go l.receive(s)
	return s, nil
}

// connect opens a session with the first node that accepts one.
func (l *lane) connect() (*session, *Error) {
	if l.rpc.readOnly {
		return l.open()
	}
	var e *Error
	for range l.client.nodes.count() {
		var s *session
		if s, e = l.open(); e == nil {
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

// receive is the receiver goroutine. It completes calls until the stream ends.
func (l *lane) receive(s *session) {
	defer close(s.ended)
	defer s.cancel()
	var in inFrame
	var replies []wire.Reply
	var calls []*call
	for s.err == nil {
		if s.err = s.stream.RecvMsg(&in); s.err != nil {
			return
		}
		if replies, s.err = wire.ReadReplies(in.data, replies); s.err != nil {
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

// deliver completes a call with its reply, and reports whether the lane should switch to another node.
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
	// retry on a session with the new token
	if err != nil && l.authFailures.shouldRetry(l.client.ctx, l.client, err, s.token, false) {
		err = &Error{Code: CodeUnavailable, Message: err.Message}
		l.mu.Lock()
		s.staleToken = true
		l.mu.Unlock()
	}
	l.complete(k, res, err)
	return switchNode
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
	if !l.rpc.readOnly && !s.migrating && !s.tokenRejected() {
		l.client.nodes.markFailed(s.node)
	}
	l.mu.Lock()
	l.session = nil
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
		s.renewed = l.authFailures.shouldRetry(l.client.ctx, l.client, e, s.token, false)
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
	e := writeErrorOf(s.addr, s.err)
	if s.renewed { // the server answered every call that it accepted before it ended the stream
		return &Error{Code: CodeUnavailable, Message: e.Message}
	}
	if e.Code == CodeTooLarge && k.weight() < frameTarget {
		// A different commit exceeded the server's limit and broke the shared stream.
		e.Code = CodeUnknownOutcome
	}
	return e
}
