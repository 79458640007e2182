package goethe

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// A consumer at the end waits for the next event before its stream ends, since it opens another one at once. The more there are, the
	// longer each waits, so that they open no more than 500 streams a second together, until each waits for mostWait.
	leastWait = 100 * time.Millisecond
	mostWait  = 2 * time.Second
	waitEach  = 2 * time.Millisecond
)

// turns is a stream on which a consumer and the server take turns.
type turns struct {
	*Door
	stream          goethepb.Goethe_ConsumeServer
	in              <-chan message
	who             gateway.Caller
	consumer, topic string
	mark            *bookmark
	feed            feed
	last            position.Position // behind the event that was sent last
}

// message is what a client sent, or how its stream ended.
type message struct {
	cursor *goethepb.Cursor
	err    error
}

// receive takes messages until the stream or ctx ends: the node can stop while a client says nothing.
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

// take waits for a message that says whose it is.
func take(ctx context.Context, in <-chan message) (*goethepb.Cursor, error) {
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

// consume gives a consumer one event after another.
func (d *Door) consume(stream goethepb.Goethe_ConsumeServer) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(d.Draining(), cancel)()
	err := d.serve(ctx, stream)
	switch {
	case d.Draining().Err() != nil && stream.Context().Err() == nil:
		return gateway.ErrDraining()
	case errors.Is(err, io.EOF), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return nil // the client has gone
	}
	return err
}

func (d *Door) serve(ctx context.Context, stream goethepb.Goethe_ConsumeServer) error {
	in := receive(ctx, stream)
	first, err := take(ctx, in)
	if err != nil {
		return err
	}
	t := &turns{Door: d, stream: stream, in: in, who: d.Caller(ctx), consumer: first.GetConsumer(), topic: first.GetTopic().GetId()}
	t.mark = d.marks.take(cursorOf(t.consumer, t.topic))
	defer d.marks.release(t.mark)
	err = t.run(ctx, first.GetCurrentEvent().GetId())
	if unsaved := d.marks.save(ctx, t.mark); unsaved != nil && errors.Is(err, errEnd) {
		return unsaved // who opens again would begin at an earlier event
	}
	if errors.Is(err, errEnd) {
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

func (t *turns) run(ctx context.Context, id string) error {
	opened := time.Now()
	from, err := t.begin(ctx, id)
	t.metrics.opened(time.Since(opened), err)
	if err != nil {
		return err
	}
	topic, key := streamOf(t.topic)
	t.feed = feed{gate: t.Gate(), who: t.who, spec: event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key), From: from, Follow: true, Quiet: true,
	}}
	defer t.feed.rest()
	for {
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
		if err := t.answer(ctx); err != nil {
			return err
		}
	}
}

// next waits for an event, the longer the more consumers do.
func (t *turns) next(ctx context.Context) (fact, error) {
	patience := min(max(leastWait, time.Duration(t.waiting.Add(1))*waitEach), mostWait)
	defer t.waiting.Add(-1)
	if until, ends := ctx.Deadline(); ends {
		patience = min(patience, time.Until(until)/2)
	}
	return t.feed.next(ctx, patience)
}

// answer takes the client's next cursor, which confirms the event that it names; none: nothing is confirmed.
func (t *turns) answer(ctx context.Context) error {
	busy := time.AfterFunc(restAfter, t.feed.rest)
	c, err := take(ctx, t.in)
	busy.Stop()
	if err != nil {
		return err
	}
	if c.GetConsumer() != t.consumer || c.GetTopic().GetId() != t.topic {
		return errs.New(errs.Invalid, "this stream belongs to consumer %.80q in topic %.80q; open another stream for %.80q in %.80q", t.consumer, t.topic, c.GetConsumer(), c.GetTopic().GetId())
	}
	id := c.GetCurrentEvent().GetId()
	if id == "" {
		return nil
	}
	p, err := parsePlace(id)
	if err != nil || p.offset == 0 || p.offset > t.last.Offset {
		return errs.New(errs.Invalid, "current_event.id %.80q was not sent on this stream; acknowledge an event with the cursor that was received", id)
	}
	at := t.last
	at.Offset = p.offset
	t.mark.confirm(at)
	return nil
}

// begin finds where the stream begins: at the event with the id or the next one after it; else at the one that was confirmed last, else at the
// first. errEnd: there can be none yet.
func (t *turns) begin(ctx context.Context, id string) (from event.Point, err error) {
	if id != "" {
		p, err := parsePlace(id)
		if err != nil {
			return from, err
		}
		return t.place(ctx, p)
	}
	var at position.Position
	err = patiently(ctx, func() error {
		at, err = t.marks.where(ctx, t.mark)
		return err
	})
	if err != nil || at.Offset == 0 {
		return from, err
	}
	at.Offset--
	return after(at), nil
}

// place makes a starting point of an id's place.
func (t *turns) place(ctx context.Context, p place) (from event.Point, err error) {
	if !p.time.IsZero() {
		if wait := time.Until(p.time); wait > 0 {
			return from, pause(ctx, min(wait, leastWait), errEnd)
		}
		return event.Point{Kind: event.AtTime, Time: p.time}, nil
	}
	if p.offset <= 1 {
		return from, nil
	}
	var at position.Position
	topic, key := streamOf(t.topic)
	err = patiently(ctx, func() error {
		_, at, err = t.Gate().Head(ctx, t.who, []byte(topic), []byte(key))
		return err
	})
	if err != nil {
		return from, err
	}
	if p.offset-1 > at.Offset {
		return from, pause(ctx, leastWait, errEnd)
	}
	at.Offset = p.offset - 1
	return after(at), nil
}

// patiently tries again what has no leader for a moment.
func patiently(ctx context.Context, do func() error) error {
	for until := time.Now().Add(logWithin); ; {
		err := do()
		if err == nil || !passing(err) || time.Now().After(until) {
			return err
		}
		if err := pause(ctx, readAgain, nil); err != nil {
			return err
		}
	}
}
