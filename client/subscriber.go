package client

import (
	"context"
	"errors"
	"fmt"
	"io"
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

// subscriber is a subscription's connection to one node.
type subscriber struct {
	client *Client
	node   *node
	handle func(context.Context, *Delivery) error
	most   int
	stream grpc.ClientStream
	met    bool // the server has sent something

	working sync.WaitGroup
	ready   chan struct{} // there are verdicts, or the subscriber leaves

	mu       sync.Mutex
	verdicts []*gestav1.Verdict
	tasks    map[string]context.CancelFunc // by their attempts
	leaving  bool
}

var consumeDesc = grpc.StreamDesc{StreamName: "Consume", ClientStreams: true, ServerStreams: true}

// lastWords is how long the server may take for the last verdicts.
const lastWords = 2 * time.Second

// run handles what comes until ctx ends or the connection does. What is in hand is finished then.
func (s *subscriber) run(ctx context.Context, name string) error {
	life, hangUp := context.WithCancel(telling(context.WithoutCancel(ctx)))
	defer hangUp()
	defer s.client.watching.watch(s.node, hangUp)()
	defer context.AfterFunc(s.client.ctx, hangUp)()
	var err error
	s.stream, err = s.node.conn.NewStream(life, &consumeDesc, gestav1.Subscriptions_Consume_FullMethodName, grpc.ForceCodecV2(rawCodec{}))
	if err == nil {
		err = s.send(&gestav1.ConsumeRequest{Name: name, Max: proto.Uint32(uint32(s.most))})
	}
	if err != nil {
		return s.failure(err)
	}
	tasks, end := context.WithCancel(ctx)
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		s.sendAll(life)
	}()
	defer context.AfterFunc(ctx, func() { s.leave(hangUp) })()
	err = s.receive(tasks)
	end()
	s.working.Wait()
	hangUp()
	<-sent
	return s.failure(err)
}

func (s *subscriber) failure(err error) error {
	if err == nil || err == io.EOF {
		return nil
	}
	e, named := errorOf(s.node.addr, err)
	if named {
		s.client.met()
	}
	return e
}

// leave takes no more, finishes what is in hand, and ends the stream.
func (s *subscriber) leave(hangUp func()) {
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	s.working.Wait()
	s.wake()
	time.AfterFunc(lastWords, hangUp)
}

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
	if err := s.stream.SendMsg(&outFrame{&data}); err != io.EOF { // EOF: RecvMsg tells why
		return err
	}
	return nil
}

// sendAll sends verdicts as they come, together when they come faster, until the stream ends.
func (s *subscriber) sendAll(life context.Context) {
	for {
		select {
		case <-s.ready:
		case <-life.Done():
			return
		}
		s.mu.Lock()
		q, last := &gestav1.ConsumeRequest{Verdicts: s.verdicts}, s.leaving && len(s.tasks) == 0
		s.verdicts = nil
		s.mu.Unlock()
		if len(q.GetVerdicts()) > 0 {
			_ = s.send(q) // receiving tells why
		}
		if last {
			_ = s.stream.CloseSend()
			return
		}
	}
}

func (s *subscriber) receive(ctx context.Context) error {
	in := inFrame{keep: true}
	for {
		if err := s.stream.RecvMsg(&in); err != nil {
			return err
		}
		s.met = true
		s.client.met()
		s.client.member.works()
		s.node.heard.now()
		if err := s.accept(ctx, in.data); err != nil {
			return err
		}
	}
}

// accept begins to handle the events of a gesta.v1.ConsumeResponse, and ends what is not the subscriber's any more.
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
			s.begin(ctx, attempt, d)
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

// begin handles an event beside the others, unless the subscriber leaves.
func (s *subscriber) begin(ctx context.Context, attempt string, d *Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving {
		return
	}
	ctx, end := context.WithCancel(ctx)
	s.tasks[attempt] = end
	s.working.Go(func() {
		v := &gestav1.Verdict{Attempt: attempt, Retry: true, Reason: "handler called runtime.Goexit"}
		defer func() {
			s.finish(v, ctx.Err() != nil)
			end()
		}()
		v = verdictOf(attempt, s.guarded(ctx, d))
	})
}

// guarded makes an error of a panic.
func (s *subscriber) guarded(ctx context.Context, d *Delivery) (err error) {
	defer func() {
		if why := recover(); why != nil {
			err = fmt.Errorf("panic: %v", why)
			s.client.opts.Logger.Error("subscription handler panicked; the event will be redelivered", "topic", d.Topic, "key", d.Key,
				"revision", d.Revision, "panic", why, "stack", string(debug.Stack()))
		}
	}()
	return s.handle(ctx, d)
}

// finish sends a verdict. What was interrupted and is not done goes back, which is no failure.
func (s *subscriber) finish(v *gestav1.Verdict, interrupted bool) {
	s.mu.Lock()
	delete(s.tasks, v.GetAttempt())
	if !interrupted || !v.GetRetry() {
		s.verdicts = append(s.verdicts, v)
	}
	s.mu.Unlock()
	s.wake()
}

// longestReason is what the server keeps of one.
const longestReason = 200

func verdictOf(attempt string, err error) *gestav1.Verdict {
	v := &gestav1.Verdict{Attempt: attempt}
	var park *parked
	var later *Retry
	switch {
	case err == nil:
		return v
	case errors.As(err, &park):
		v.Park, v.Reason = true, park.reason
	case errors.As(err, &later):
		v.Retry, v.After, v.Reason = true, durationpb.New(max(later.After, 0)), later.Message
	default:
		v.Retry, v.Reason = true, err.Error()
	}
	v.Reason = strings.ToValidUTF8(v.Reason[:min(len(v.Reason), longestReason)], "")
	return v
}
