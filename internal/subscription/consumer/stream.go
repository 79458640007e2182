package consumer

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// streamLease is the lease on a streaming consumer's events. The consumer's node renews it every renewInterval.
	streamLease   = 10 * time.Second
	renewInterval = 3 * time.Second
	// drainTimeout is how long a stopping node waits for its consumers to settle their events.
	drainTimeout = 5 * time.Second
	// requestsAhead is how many of a consumer's requests are buffered, so that their verdicts can be forwarded in one
	// batch.
	requestsAhead = 64
)

// ConsumerStream is the bidirectional stream of a consumer.
type ConsumerStream interface {
	Context() context.Context
	Recv() (*gestav1.ConsumeRequest, error)
	Send(*gestav1.ConsumeResponse) error
	// Draining returns a channel that is closed when the node begins to shut down.
	Draining() <-chan struct{}
}

// streamConsumer is a consumer that holds its events for as long as its stream stays open.
type streamConsumer struct {
	*Consumer
	stream   ConsumerStream
	requests chan *gestav1.ConsumeRequest
	recvDone chan struct{} // closed when receiving ends; recvErr then holds the cause
	recvErr  error
	limit    int
	inFlight map[string]bool // names of the attempts in flight
	// checkExists returns an error if the subscription has been deleted.
	checkExists func() error
}

// Serve serves a streaming consumer of the subscription with the given ID until it disconnects or the node stops. first
// is its first request. checkExists returns an error once the subscription has been deleted.
func (g *Groups) Serve(frames ConsumerStream, first *gestav1.ConsumeRequest, id string, checkExists func() error) error {
	ctx, cancel := context.WithCancel(frames.Context())
	defer cancel()
	c := &streamConsumer{
		Consumer: g.NewConsumer(ctx, id, streamLease), stream: frames, inFlight: map[string]bool{}, checkExists: checkExists,
		requests: make(chan *gestav1.ConsumeRequest, requestsAhead), recvDone: make(chan struct{}),
	}
	c.opaque = true
	go c.receive(ctx)
	first.Name = ""
	err := c.accept(first)
	if err == nil {
		err = c.run()
	}
	c.Leave(err != nil)
	return err
}

// receive forwards the client's requests to c.requests until the stream fails or ctx is done.
func (c *streamConsumer) receive(ctx context.Context) {
	defer close(c.recvDone)
	for {
		q, err := c.stream.Recv()
		if err != nil {
			c.recvErr = err
			return
		}
		select {
		case c.requests <- q:
		case <-ctx.Done():
			return
		}
	}
}

// run sends events and processes verdicts until the client disconnects. When the node shuts down, it stops sending and
// waits up to drainTimeout for the outstanding verdicts.
func (c *streamConsumer) run() error {
	tick := time.NewTicker(renewInterval)
	defer tick.Stop()
	var last <-chan time.Time
	for draining := c.stream.Draining(); ; {
		if err := c.fill(); err != nil || last != nil && len(c.inFlight) == 0 {
			return err
		}
		var err error
		select {
		case q := <-c.requests:
			err = c.accept(q)
		case <-c.recvDone:
			return c.end()
		case <-c.Available:
		case <-tick.C:
			c.discoverNodes()
			if err = c.checkExists(); err == nil {
				err = c.renewLeases()
			}
		case <-draining:
			draining, last = nil, time.After(drainTimeout)
			c.limit = 0
		case <-last:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// end processes the remaining requests after the client has closed its side or the connection has failed.
func (c *streamConsumer) end() error {
	if len(c.requests) > 0 {
		if err := c.accept(<-c.requests); err != nil {
			return err
		}
	}
	if errors.Is(c.recvErr, io.EOF) {
		return nil
	}
	return c.recvErr
}

// fill sends available events until the consumer reaches its in-flight limit.
func (c *streamConsumer) fill() error {
	for len(c.inFlight) < c.limit {
		got := c.Take(c.limit - len(c.inFlight))
		if len(got) == 0 {
			return nil
		}
		for _, d := range got {
			c.inFlight[d.GetAttempt()] = true
		}
		if err := c.stream.Send(&gestav1.ConsumeResponse{Deliveries: got}); err != nil {
			return err
		}
	}
	return nil
}

// accept processes a request together with any that are buffered after it.
func (c *streamConsumer) accept(q *gestav1.ConsumeRequest) error {
	var all []Verdict
	for ; q != nil; q = c.next() {
		if q.GetName() != "" {
			return errs.New(errs.Invalid, "name can be set only in the first request of a gRPC stream; open another stream for another subscription").With("field", "name")
		}
		if q.Max != nil {
			if err := CheckMaxInFlight(q.GetMax()); err != nil {
				return err
			}
			c.limit = int(q.GetMax())
		}
		verdicts, err := ReadVerdicts(q.GetVerdicts())
		if err != nil {
			return err
		}
		all = append(all, verdicts...)
	}
	if len(all) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, peerTimeout)
	defer cancel()
	delay, err := c.groups.Settle(ctx, c.subscriptionID, all)
	for _, v := range all {
		delete(c.inFlight, v.Attempt)
	}
	return c.reportLate(delay, err)
}

// next returns the next buffered request, or nil if there is none.
func (c *streamConsumer) next() *gestav1.ConsumeRequest {
	select {
	case q := <-c.requests:
		return q
	default:
		return nil
	}
}

// renewLeases extends the leases of the consumer's events.
func (c *streamConsumer) renewLeases() error {
	if len(c.inFlight) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, peerTimeout)
	defer cancel()
	delay, err := c.groups.Extend(ctx, c.subscriptionID, slices.Collect(maps.Keys(c.inFlight)), c.lease)
	return c.reportLate(delay, err)
}

// reportLate notifies the consumer of attempts that had already ended. It ignores the error of an unresponsive node,
// because that node redelivers its events when their leases expire.
func (c *streamConsumer) reportLate(delay []string, _ error) error {
	for _, name := range delay {
		delete(c.inFlight, name)
	}
	if len(delay) == 0 {
		return nil
	}
	return c.stream.Send(&gestav1.ConsumeResponse{Late: delay})
}

// maxInFlight is the maximum number of unacknowledged events per consumer.
const maxInFlight = 1000

// CheckMaxInFlight validates a consumer's limit on unacknowledged events.
func CheckMaxInFlight(n uint32) error {
	if n > maxInFlight {
		return errs.New(errs.TooLarge, "max is %d; a consumer can have at most %d events in flight", n, maxInFlight).With("field", "max")
	}
	return nil
}
