package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
)

// subscriber is a consumer's connection to one node.
type subscriber struct {
	client      *Client
	node        *node
	name        string // of the subscription
	handle      func(context.Context, *Delivery) error
	concurrency int
	stream      grpc.ClientStream
	responded   bool // the server has sent a message

	working sync.WaitGroup
	ready   chan struct{} // signals new verdicts or a shutdown

	mu       sync.Mutex
	verdicts []*gestav1.Verdict
	tasks    map[string]context.CancelFunc // by attempt ID
	queue    []handlerTask
	starting bool // a goroutine has been started for the queue, but has not dequeued a task yet
	leaving  bool
}

var consumeDesc = grpc.StreamDesc{StreamName: "Consume", ClientStreams: true, ServerStreams: true}

// finalAckTimeout is how long the server has to process the final verdicts.
const finalAckTimeout = 2 * time.Second

// run handles deliveries until ctx is done or the connection closes, and then waits for the running handlers.
// Their contexts derive from handleCtx.
func (s *subscriber) run(ctx, handleCtx context.Context) error {
	lifetimeCtx, cancel := context.WithCancel(withTraceMetadata(context.WithoutCancel(ctx)))
	defer cancel()
	defer s.client.health.watch(s.node, cancel)()
	defer context.AfterFunc(s.client.ctx, cancel)()
	var err error
	s.stream, err = s.node.conn.NewStream(lifetimeCtx, &consumeDesc, gestav1.Subscriptions_Consume_FullMethodName, grpc.ForceCodecV2(rawCodec{}))
	if err == nil {
		err = s.send(&gestav1.ConsumeRequest{Name: s.name, Max: proto.Uint32(uint32(s.concurrency))})
	}
	if err != nil {
		return s.failure(err)
	}
	tasks, end := context.WithCancel(handleCtx)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		s.sendAll(lifetimeCtx)
	}()
	defer context.AfterFunc(ctx, func() { s.leave(cancel) })()
	err = s.receive(tasks)
	end()
	s.working.Wait()
	cancel()
	<-sent
	return s.failure(err)
}

// failure converts the error that ended the stream to an *Error.
func (s *subscriber) failure(err error) error {
	if err == nil || err == io.EOF {
		return nil
	}
	e, fromServer := errorOf(s.node.addr, err)
	if fromServer {
		s.client.markResponded()
	}
	return e
}

// leave stops accepting deliveries, waits for the running handlers, and closes the stream.
func (s *subscriber) leave(cancel func()) {
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	s.working.Wait()
	s.wake()
	time.AfterFunc(finalAckTimeout, cancel)
}

// wake signals sendAll.
func (s *subscriber) wake() {
	select {
	case s.ready <- struct{}{}:
	default:
	}
}

func (s *subscriber) send(q *gestav1.ConsumeRequest) error {
	data, err := proto.Marshal(q)
	if err != nil {
		return err
	}
	if err := s.stream.SendMsg(&outFrame{&data}); err != io.EOF { // on io.EOF, RecvMsg returns the cause
		return err
	}
	return nil
}

// sendAll sends verdicts until the stream ends, batching those that accumulate during a send.
func (s *subscriber) sendAll(lifetimeCtx context.Context) {
	for {
		select {
		case <-s.ready:
			runtime.Gosched() // let the handlers of the same frame finish, so that their verdicts share a message
		case <-lifetimeCtx.Done():
			return
		}
		s.mu.Lock()
		q, last := &gestav1.ConsumeRequest{Verdicts: s.verdicts}, s.leaving && len(s.tasks) == 0
		s.verdicts = nil
		s.mu.Unlock()
		if len(q.GetVerdicts()) > 0 {
			_ = s.send(q) // receive reports a broken stream
		}
		if last {
			_ = s.stream.CloseSend()
			return
		}
	}
}

// receive processes the server's messages until the stream ends.
func (s *subscriber) receive(ctx context.Context) error {
	in := inFrame{keep: true}
	for {
		if err := s.stream.RecvMsg(&in); err != nil {
			return err
		}
		s.responded = true
		s.client.markResponded()
		s.client.affinity.succeeded()
		s.node.lastResponse.touch()
		if err := s.accept(ctx, in.data); err != nil {
			return err
		}
	}
}

// accept processes a gesta.v1.ConsumeResponse. It starts handlers for new deliveries and cancels revoked ones.
func (s *subscriber) accept(ctx context.Context, frame []byte) error {
	for len(frame) > 0 {
		var f wire.Field
		rest, ok := f.Next(frame)
		if !ok {
			return errDelivery
		}
		switch frame = rest; {
		case f.Is(1, wire.Bytes):
			attempt, d, err := readDelivery(f.Bytes)
			if err != nil {
				return err
			}
			d.IdempotencyKey = idempotencyKey(s.name, d)
			s.startHandler(ctx, attempt, d)
		case f.Is(2, wire.Bytes):
			s.mu.Lock()
			if end := s.tasks[string(f.Bytes)]; end != nil {
				end()
			}
			s.mu.Unlock()
		}
	}
	return nil
}

var errDelivery = &Error{Code: CodeInternal, Message: "malformed delivery from server"}

// readDelivery decodes one delivery. attempt is the ID that its verdict must carry.
func readDelivery(b []byte) (attempt string, d *Delivery, err error) {
	d = &Delivery{Recorded: &Recorded{}}
	for len(b) > 0 {
		var f wire.Field
		rest, ok := f.Next(b)
		if !ok {
			return "", nil, errDelivery
		}
		switch b = rest; {
		case f.Is(1, wire.Bytes):
			attempt = string(f.Bytes)
		case f.Is(2, wire.Bytes):
			if eventwire.AliasRecorded(f.Bytes, d.Recorded) != nil {
				return "", nil, errDelivery
			}
		case f.Is(3, wire.Varint):
			d.Failures = int(f.Value)
		case f.Is(4, wire.Varint):
			d.Restart = int64(f.Value)
		case f.Is(5, wire.Varint):
			d.Repeated = f.Value != 0
		case f.Is(6, wire.Varint):
			d.Late = f.Value != 0
		case f.Is(7, wire.Bytes):
			var state gestav1.EntityState
			if proto.Unmarshal(f.Bytes, &state) != nil {
				return "", nil, errDelivery
			}
			of := stateOf(&state)
			d.State = &of
		}
	}
	return attempt, d, nil
}

// handlerTask is a delivery that is waiting for its handler.
type handlerTask struct {
	ctx      context.Context
	end      context.CancelFunc
	attempt  string
	delivery *Delivery
}

// startHandler queues a delivery for its handler, unless the subscriber is shutting down.
func (s *subscriber) startHandler(ctx context.Context, attempt string, d *Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving {
		return
	}
	ctx, end := context.WithCancel(ctx)
	s.tasks[attempt] = end
	s.queue = append(s.queue, handlerTask{ctx, end, attempt, d})
	s.ensureRunner()
}

// ensureRunner starts a goroutine for the queued tasks, unless one is about to start. A task therefore never waits for
// another task's handler, but fast handlers share a goroutine. The caller must hold s.mu.
func (s *subscriber) ensureRunner() {
	if len(s.queue) == 0 || s.starting {
		return
	}
	s.starting = true
	s.working.Go(func() {
		for t, ok := s.nextTask(true); ok; t, ok = s.nextTask(false) {
			s.runTask(t)
		}
	})
}

// nextTask removes the first queued task, if there is one. first is set in the first call of each goroutine.
func (s *subscriber) nextTask(first bool) (t handlerTask, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first {
		s.starting = false
	}
	if len(s.queue) == 0 {
		return t, false
	}
	t, s.queue[0] = s.queue[0], handlerTask{}
	s.queue = s.queue[1:]
	s.ensureRunner()
	return t, true
}

// errGoexit is the result of a handler that ended its goroutine.
var errGoexit = errors.New("handler called runtime.Goexit")

// runTask calls the handler for a delivery and queues the verdict, also if the handler or a method of its error panics
// or calls runtime.Goexit.
func (s *subscriber) runTask(t handlerTask) {
	var v *gestav1.Verdict
	defer func() {
		cause, d := recover(), t.delivery
		returned := v != nil
		switch {
		case cause != nil:
			v = verdictOf(t.attempt, fmt.Errorf("panic: %v", cause))
		case !returned:
			v, cause = verdictOf(t.attempt, errGoexit), errGoexit
		}
		s.finish(v, t.ctx.Err() != nil)
		t.end()
		if !returned {
			s.client.opts.Logger.Error("subscription handler panicked; the event will be redelivered", "topic", d.Topic, "key", d.Key,
				"revision", d.Revision, "panic", cause, "stack", string(debug.Stack()))
		}
	}()
	v = verdictOf(t.attempt, s.handle(t.ctx, t.delivery))
}

// finish queues the verdict (acknowledge, retry or park) for a delivery. It sends none for an interrupted attempt that
// failed, so that the event is redelivered without counting as a failure.
func (s *subscriber) finish(v *gestav1.Verdict, interrupted bool) {
	s.mu.Lock()
	delete(s.tasks, v.GetAttempt())
	if !interrupted || !v.GetRetry() {
		s.verdicts = append(s.verdicts, v)
	}
	s.mu.Unlock()
	s.wake()
}

// maxReasonBytes is the length of the longest reason that the server stores.
const maxReasonBytes = 200

// verdictOf converts the result of the user's handler to a verdict for the server.
func verdictOf(attempt string, err error) *gestav1.Verdict {
	v := &gestav1.Verdict{Attempt: attempt}
	if err == nil {
		return v
	}
	var park *parked
	var later *Retry
	switch {
	case errors.As(err, &park):
		v.Park, v.Reason = true, park.reason
	case errors.As(err, &later):
		v.Retry, v.After, v.Reason = true, durationpb.New(max(later.After, 0)), later.Message
	default:
		v.Retry, v.Reason = true, err.Error()
	}
	v.Reason = strings.ToValidUTF8(v.Reason[:min(len(v.Reason), maxReasonBytes)], "")
	return v
}
