package goethe

import (
	"context"
	"errors"
	"io"
	"slices"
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
	last            position.Position // position after the newest event sent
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
	defer t.feed.release()
	run := t.run
	if slices.Contains(d.shared, t.consumer) || slices.Contains(d.shared, "*") {
		run = t.runShared
	}
	err = run(ctx, first.GetCurrentEvent().GetId())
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

// run sends every event of the topic, starting at id.
func (t *session) run(ctx context.Context, id string) error {
	opened := time.Now()
	from, err := t.startPoint(ctx, id)
	t.metrics.observeOpen(time.Since(opened), err)
	if err != nil {
		return err
	}
	t.seek(from, 0)
	for first := true; ; first = false {
		timeout, done := t.beginWait(ctx)
		e, err := t.feed.next(ctx, timeout)
		if done(); err != nil {
			return err
		}
		acked, err := t.deliver(ctx, e, first)
		if err != nil {
			return err
		}
		if acked > 0 {
			t.ack(acked)
		}
	}
}

// seek makes the feed read up to limit events from a starting point. A limit of 0 means all.
func (t *session) seek(from event.Point, limit uint64) {
	topic, key := streamOf(t.topic)
	t.feed.reset(t.Gateway(), t.caller, event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key), From: from, Limit: limit, Follow: true, Quiet: true,
	})
}

// beginWait counts the consumer as waiting for an event until done is called. The timeout grows with the number of
// waiting consumers.
func (t *session) beginWait(ctx context.Context) (timeout time.Duration, done func()) {
	timeout = min(max(minWait, time.Duration(t.waiting.Add(1))*waitPerConsumer), maxWait)
	if until, hasDeadline := ctx.Deadline(); hasDeadline {
		timeout = max(min(timeout, time.Until(until)/2), 0)
	}
	return timeout, func() { t.waiting.Add(-1) }
}

// deliver sends an event and waits for the client's next cursor. It returns the offset of the event that the cursor
// acknowledges, or 0 if it names none.
func (t *session) deliver(ctx context.Context, e feedEvent, first bool) (acked uint64, err error) {
	c := &goethepb.Cursor{Topic: &goethepb.Topic{Id: t.topic}, Consumer: t.consumer}
	c.CurrentEvent = &goethepb.Event{Id: idOf(e.at.Offset), Topic: c.Topic, Payload: e.data}
	if err := t.stream.Send(c); err != nil {
		return 0, err
	}
	if e.at.Offset > t.last.Offset {
		t.last = e.at
	}
	if first {
		defer t.unacked.add(t.Conn(ctx), t.end)()
	}
	busy := time.AfterFunc(idleTimeout, t.feed.release)
	c, err = nextCursor(ctx, t.in)
	busy.Stop()
	if err != nil {
		return 0, err
	}
	if c.GetConsumer() != t.consumer || c.GetTopic().GetId() != t.topic {
		return 0, errs.New(errs.Invalid, "this gRPC stream belongs to consumer %.80q in topic %.80q; open another stream for %.80q in %.80q", t.consumer, t.topic, c.GetConsumer(), c.GetTopic().GetId())
	}
	id := c.GetCurrentEvent().GetId()
	if id == "" {
		return 0, nil
	}
	p, err := parseID(id)
	if err != nil || p.offset == 0 || p.offset > t.last.Offset {
		return 0, errs.New(errs.Invalid, "current_event.id %.80q was not sent on this stream; acknowledge an event with the cursor that was received", id)
	}
	return p.offset, nil
}

// ack moves the consumer's cursor to the event at an offset.
func (t *session) ack(offset uint64) {
	at := t.last
	at.Offset = offset
	t.checkpoint.ack(at)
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
			// Nothing is read yet, but a caller without permission must get that error, not the end of the topic.
			if _, err := t.head(ctx); err != nil && errs.CodeOf(err) != errs.NotFound {
				return from, err
			}
			return from, endAfter(ctx, min(wait, minWait))
		}
		return event.Point{Kind: event.AtTime, Time: p.time}, nil
	}
	if p.offset <= 1 {
		return from, nil
	}
	at, err := t.head(ctx)
	if err != nil {
		return from, err
	}
	if p.offset-1 > at.Offset {
		return from, endAfter(ctx, minWait)
	}
	at.Offset = p.offset - 1
	return after(at), nil
}

// head returns the end of the log that has the topic, if the caller may read the topic.
func (t *session) head(ctx context.Context) (at position.Position, err error) {
	topic, key := streamOf(t.topic)
	err = withRetry(ctx, func() error {
		_, at, err = t.Gateway().Head(ctx, t.caller, []byte(topic), []byte(key))
		return err
	})
	return at, err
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
