package goethe

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// At the end of a topic, a stream waits for a new event before it ends, because the consumer reconnects
	// immediately. The wait grows with the number of waiting consumers, which keeps reconnections under 500 per second
	// until it reaches maxWait.
	minWait         = 100 * time.Millisecond
	maxWait         = 2 * time.Second
	waitPerConsumer = 2 * time.Millisecond
)

// session is a Consume stream, on which the server's events alternate with the consumer's acknowledgments.
type session struct {
	*Server
	stream          goethepb.Goethe_ConsumeServer
	end             context.CancelCauseFunc
	in              <-chan message
	caller          gateway.Caller
	consumer, topic string
	checkpoint      *checkpoint
	feed            feed
	last            position.Position // position after the last event sent
}

// message is a cursor received from the client, or the error that ended the stream.
type message struct {
	cursor *goethepb.Cursor
	err    error
}

// receive forwards the stream's messages to a channel until the stream or ctx ends. This lets the node shut down while
// a client is idle.
func receive(ctx context.Context, stream goethepb.Goethe_ConsumeServer) <-chan message {
	in := make(chan message)
	go func() {
		for {
			var m message
			m.cursor, m.err = stream.Recv()
			select {
			case in <- m:
			case <-ctx.Done():
				return
			}
			if m.err != nil {
				return
			}
		}
	}()
	return in
}

// nextCursor waits for the next message and checks that it names a consumer and a topic.
func nextCursor(ctx context.Context, in <-chan message) (*goethepb.Cursor, error) {
	select {
	case m := <-in:
		if m.err != nil {
			return nil, m.err
		}
		return m.cursor, checkCursor(m.cursor)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// consume serves a Consume stream until it ends or the node drains.
func (d *Server) consume(stream goethepb.Goethe_ConsumeServer) error {
	ctx, end := context.WithCancelCause(stream.Context())
	defer end(nil)
	defer context.AfterFunc(d.Draining(), func() { end(nil) })()
	err := d.serve(ctx, stream, end)
	switch {
	case errors.Is(context.Cause(ctx), errAbandoned):
		return errAbandoned
	case d.Draining().Err() != nil && stream.Context().Err() == nil:
		return gateway.ErrDraining()
	case errors.Is(err, io.EOF), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return nil // the client has disconnected
	}
	return err
}

func (d *Server) serve(ctx context.Context, stream goethepb.Goethe_ConsumeServer, end context.CancelCauseFunc) error {
	in := receive(ctx, stream)
	first, err := nextCursor(ctx, in)
	if err != nil {
		return err
	}
	t := &session{Server: d, stream: stream, end: end, in: in, caller: d.Caller(ctx), consumer: first.GetConsumer(), topic: first.GetTopic().GetId()}
	t.checkpoint = d.checkpoints.acquire(cursorOf(t.consumer, t.topic))
	defer d.checkpoints.release(t.checkpoint)
	err = t.run(ctx, first.GetCurrentEvent().GetId())
	if unsaved := d.checkpoints.save(ctx, t.checkpoint); unsaved != nil && errors.Is(err, errEndOfTopic) {
		return unsaved // a reconnecting consumer would restart at an earlier event
	}
	if errors.Is(err, errEndOfTopic) {
		return status.Errorf(codes.ResourceExhausted, "no more events in topic: %s", t.topic)
	}
	return err
}

func checkCursor(c *goethepb.Cursor) error {
	if c.GetConsumer() == "" {
		return errs.New(errs.Invalid, "cursor's service id must be set")
	}
	if c.GetTopic().GetId() == "" {
		return errs.New(errs.Invalid, "cursor's topic must be set")
	}
	return nil
}

func (t *session) run(ctx context.Context, id string) error {
	opened := time.Now()
	from, err := t.startPoint(ctx, id)
	t.metrics.observeOpen(time.Since(opened), err)
	if err != nil {
		return err
	}
	topic, key := streamOf(t.topic)
	t.feed = feed{gateway: t.Gateway(), caller: t.caller, spec: event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key), From: from, Follow: true, Quiet: true,
	}}
	defer t.feed.release()
	for first := true; ; first = false {
		e, err := t.next(ctx)
		if err != nil {
			return err
		}
		c := &goethepb.Cursor{Topic: &goethepb.Topic{Id: t.topic}, Consumer: t.consumer}
		c.CurrentEvent = &goethepb.Event{Id: idOf(e.at.Offset), Topic: c.Topic, Payload: e.data}
		if err := t.stream.Send(c); err != nil {
			return err
		}
		t.last = e.at
		if err := t.awaitAck(ctx, first); err != nil {
			return err
		}
	}
}

// next waits for an event. The timeout grows with the number of waiting consumers.
func (t *session) next(ctx context.Context) (feedEvent, error) {
	timeout := min(max(minWait, time.Duration(t.waiting.Add(1))*waitPerConsumer), maxWait)
	defer t.waiting.Add(-1)
	if until, hasDeadline := ctx.Deadline(); hasDeadline {
		timeout = min(timeout, time.Until(until)/2)
	}
	return t.feed.next(ctx, timeout)
}

// awaitAck receives the client's next cursor and acknowledges the event that it names, if any.
func (t *session) awaitAck(ctx context.Context, first bool) error {
	if first {
		defer t.unacked.add(t.Conn(ctx), t.end)()
	}
	busy := time.AfterFunc(idleTimeout, t.feed.release)
	c, err := nextCursor(ctx, t.in)
	busy.Stop()
	if err != nil {
		return err
	}
	if c.GetConsumer() != t.consumer || c.GetTopic().GetId() != t.topic {
		return errs.New(errs.Invalid, "this gRPC stream belongs to consumer %.80q in topic %.80q; open another stream for %.80q in %.80q", t.consumer, t.topic, c.GetConsumer(), c.GetTopic().GetId())
	}
	id := c.GetCurrentEvent().GetId()
	if id == "" {
		return nil
	}
	p, err := parseID(id)
	if err != nil || p.offset == 0 || p.offset > t.last.Offset {
		return errs.New(errs.Invalid, "current_event.id %.80q was not sent on this stream; acknowledge an event with the cursor that was received", id)
	}
	at := t.last
	at.Offset = p.offset
	t.checkpoint.ack(at)
	return nil
}

// startPoint returns where the stream starts. With an ID, that is the event with that ID or the next one. Otherwise it
// is the last acknowledged event, or the first event. It returns errEndOfTopic if the ID is beyond the end of the log.
func (t *session) startPoint(ctx context.Context, id string) (from event.Point, err error) {
	if id != "" {
		p, err := parseID(id)
		if err != nil {
			return from, err
		}
		return t.resolve(ctx, p)
	}
	var at position.Position
	err = withRetry(ctx, func() error {
		at, err = t.checkpoints.load(ctx, t.checkpoint)
		return err
	})
	if err != nil || at.Offset == 0 {
		return from, err
	}
	at.Offset--
	return after(at), nil
}

// resolve converts a parsed ID to a starting point.
func (t *session) resolve(ctx context.Context, p parsedID) (from event.Point, err error) {
	if !p.time.IsZero() {
		if wait := time.Until(p.time); wait > 0 {
			return from, endAfter(ctx, min(wait, minWait))
		}
		return event.Point{Kind: event.AtTime, Time: p.time}, nil
	}
	if p.offset <= 1 {
		return from, nil
	}
	var at position.Position
	topic, key := streamOf(t.topic)
	err = withRetry(ctx, func() error {
		_, at, err = t.Gateway().Head(ctx, t.caller, []byte(topic), []byte(key))
		return err
	})
	if err != nil {
		return from, err
	}
	if p.offset-1 > at.Offset {
		return from, endAfter(ctx, minWait)
	}
	at.Offset = p.offset - 1
	return after(at), nil
}

// withRetry calls do, retrying transient errors for up to leaderTimeout.
func withRetry(ctx context.Context, do func() error) error {
	for until := time.Now().Add(leaderTimeout); ; {
		err := do()
		if err == nil || !isTransient(err) || time.Now().After(until) {
			return err
		}
		if err := retry.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}
