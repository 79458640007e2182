package subscription

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// streamLease is how long events are a connection's without a sign of the node that has it; extendEvery is when it gives one.
	streamLease = 10 * time.Second
	extendEvery = 3 * time.Second
	// lastVerdicts is how long a node that stops waits for what its consumers have in hand.
	lastVerdicts = 5 * time.Second
	// requestsAhead is how many requests of a consumer are read before the first is answered: their verdicts go on together.
	requestsAhead = 64
)

// Frames is the connection of a consumer.
type Frames interface {
	Context() context.Context
	Recv() (*gestav1.ConsumeRequest, error)
	Send(*gestav1.ConsumeResponse) error
	// Draining is closed when the node stops.
	Draining() <-chan struct{}
}

// connected is a consumer whose events are its own as long as its connection lasts.
type connected struct {
	*consumer
	frames   Frames
	requests chan *gestav1.ConsumeRequest
	over     chan struct{} // closed when no more requests come, and why
	why      error
	most     int
	has      map[string]bool // attempts
	// there is an error when the subscription was deleted.
	there func() error
}

// ServeConsumer serves a consumer until it leaves, or the node stops.
func (s *Server) ServeConsumer(frames Frames) error {
	first, err := frames.Recv()
	if err != nil {
		return err
	}
	id, _, err := s.shared(first.GetName())
	if err != nil {
		return err
	}
	if first.Max == nil {
		return errs.New(errs.Invalid, "max is required: set the maximum number of events in flight for the consumer").With("field", "max")
	}
	ctx, cancel := context.WithCancel(frames.Context())
	defer cancel()
	name := first.GetName()
	c := &connected{
		there: func() error {
			now, _, err := s.shared(name)
			if err == nil && now != id {
				err = errNotDeclared(name) // it was, and is another one
			}
			return err
		},
		consumer: s.here.newConsumer(ctx, id, streamLease), frames: frames, has: map[string]bool{},
		requests: make(chan *gestav1.ConsumeRequest, requestsAhead), over: make(chan struct{}),
	}
	go c.receive(ctx)
	first.Name = ""
	if err = c.accept(first); err == nil {
		err = c.run()
	}
	c.leave(err != nil)
	return err
}

func (c *connected) receive(ctx context.Context) {
	defer close(c.over)
	for {
		q, err := c.frames.Recv()
		if err != nil {
			c.why = err
			return
		}
		select {
		case c.requests <- q:
		case <-ctx.Done():
			return
		}
	}
}

func (c *connected) run() error {
	tick := time.NewTicker(extendEvery)
	defer tick.Stop()
	var last <-chan time.Time
	for draining := c.frames.Draining(); ; {
		if err := c.fill(); err != nil || last != nil && len(c.has) == 0 {
			return err
		}
		var err error
		select {
		case q := <-c.requests:
			err = c.accept(q)
		case <-c.over:
			return c.end()
		case <-c.news:
		case <-tick.C:
			c.meet()
			if err = c.there(); err == nil {
				err = c.keep()
			}
		case <-draining:
			draining, last = nil, time.After(lastVerdicts)
			c.most = 0
		case <-last:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// end takes the last requests. The client ended its side, or the connection is lost.
func (c *connected) end() error {
	if len(c.requests) > 0 {
		if err := c.accept(<-c.requests); err != nil {
			return err
		}
	}
	if errors.Is(c.why, io.EOF) {
		return nil
	}
	return c.why
}

// fill gives the consumer what is due and it has room for.
func (c *connected) fill() error {
	for len(c.has) < c.most {
		got := c.take(c.most - len(c.has))
		if len(got) == 0 {
			return nil
		}
		for _, d := range got {
			c.has[d.GetAttempt()] = true
		}
		if err := c.frames.Send(&gestav1.ConsumeResponse{Deliveries: got}); err != nil {
			return err
		}
	}
	return nil
}

// accept takes a request, and those that have come behind it.
func (c *connected) accept(q *gestav1.ConsumeRequest) error {
	var all []verdict
	for ; q != nil; q = c.next() {
		if q.GetName() != "" {
			return errs.New(errs.Invalid, "name is allowed only in the first request: a stream consumes one subscription").With("field", "name")
		}
		if q.Max != nil {
			if err := checkMost(q.GetMax()); err != nil {
				return err
			}
			c.most = int(q.GetMax())
		}
		verdicts, err := readVerdicts(q.GetVerdicts())
		if err != nil {
			return err
		}
		all = append(all, verdicts...)
	}
	if len(all) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, answerWithin)
	defer cancel()
	late, err := c.all.settle(ctx, c.of, all)
	for _, v := range all {
		delete(c.has, v.Attempt)
	}
	return c.tell(late, err)
}

func (c *connected) next() *gestav1.ConsumeRequest {
	select {
	case q := <-c.requests:
		return q
	default:
		return nil
	}
}

// keep extends what the consumer has.
func (c *connected) keep() error {
	if len(c.has) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, answerWithin)
	defer cancel()
	late, err := c.all.extend(ctx, c.of, slices.Collect(maps.Keys(c.has)), c.lease)
	return c.tell(late, err)
}

// tell says which attempts are over. A node that did not answer is not the consumer's matter: what it knows of comes again when it is time.
func (c *connected) tell(late []string, _ error) error {
	for _, name := range late {
		delete(c.has, name)
	}
	if len(late) == 0 {
		return nil
	}
	return c.frames.Send(&gestav1.ConsumeResponse{Late: late})
}
