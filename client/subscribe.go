package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"time"
)

// Delivery is an event delivered by a subscription.
type Delivery struct {
	*Recorded
	// State is the stream's state after the event, if the subscription sets with_state. It is nil after a deletion.
	State *EntityState
	// Failures is the number of earlier failed attempts for this event.
	Failures int
	// Restart is the time of the subscription's last restart in Unix milliseconds, or 0 if there was none. A consumer
	// can detect duplicates by storing the highest pair of Restart and Revision for each stream.
	Restart int64
	// Repeated is true if the event was already delivered before the subscription was restarted.
	Repeated bool
	// Late is true if the event was parked individually, so later events of its stream may have been delivered first.
	Late bool
	// IdempotencyKey identifies the event to another system, such as a payment provider. Unlike the event's ID, it is
	// unique across streams and subscriptions. It is the same on every redelivery, until the subscription is restarted.
	IdempotencyKey string
}

// idempotencyKey returns the key that docs/reference/subscriptions.md specifies for all SDKs. It needs both the ID and
// the revision. A stream can reuse the ID place/0 after the deduplication window, and a node that has been reset gives
// revision 1 to another event.
func idempotencyKey(subscription string, d *Delivery) string {
	revision, restart := strconv.FormatUint(d.Revision, 10), strconv.FormatInt(d.Restart, 10)
	text := make([]byte, 0, 256)
	for _, part := range []string{subscription, d.Topic, d.Key, d.Source, d.ID, revision, restart} {
		text = strconv.AppendInt(text, int64(len(part)), 10)
		text = append(append(text, ':'), part...)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// SubscribeOptions configures a consumer. The zero value handles one event at a time.
type SubscribeOptions struct {
	// Concurrency is the number of events that are handled concurrently, up to 1,000. The default is 1. Events of one
	// stream are always handled sequentially.
	Concurrency int
}

// Subscribe joins the consumer group of a subscription that has no `to` field, and handles events until ctx is done.
// The consumers share the events. Each event is delivered to one of them, at least once, and only after the previous
// event of its stream has been acknowledged.
//
// If handle returns nil, the event is acknowledged. If it returns an error, the event is redelivered. The server checks
// whether other streams succeed to determine whether the event itself is at fault, and parks its stream after the
// configured number of attempts. Return [Park] to park the stream immediately, or [RetryAfter] to delay the event and
// the rest of its stream. The context passed to handle is canceled when ctx is done, or when the server takes the event
// back because the connection was lost.
//
// If the connection breaks or the server stops, Subscribe reconnects to another node, retrying indefinitely. Once ctx
// is done, it waits for the events in progress and returns nil. To run it in the background, use [Client.Consume].
//
// Errors: CodeNotFound if the subscription does not exist, CodeInvalid if it has a sink.
func (c *Client) Subscribe(ctx context.Context, name string, handle func(context.Context, *Delivery) error, o SubscribeOptions) error {
	return c.subscribe(ctx, ctx, name, handle, o)
}

// subscribe is like Subscribe, but derives the contexts that it passes to handle from handleCtx.
func (c *Client) subscribe(
	ctx, handleCtx context.Context, name string, handle func(context.Context, *Delivery) error, o SubscribeOptions,
) error {
	var outageState outage
	var refused authFailures
	accepted := false
	for tries := 1; ; tries++ {
		n, token := c.nodes.current(), c.tokens.ensure(ctx)
		s := &subscriber{
			client: c, node: n, name: name, handle: handle, concurrency: max(o.Concurrency, 1),
			ready: make(chan struct{}, 1), tasks: map[string]context.CancelFunc{},
		}
		began := time.Now()
		err := s.run(ctx, handleCtx)
		if s.responded || time.Since(began) > outageResetInterval { // an idle subscription sends nothing
			refused, accepted = 0, true
		}
		switch e := (*Error)(nil); {
		case ctx.Err() != nil:
			return nil
		case c.ctx.Err() != nil:
			return closedError("")
		case errors.As(err, &e) && refused.shouldRetry(ctx, c, e, token, accepted):
			continue
		case errors.As(err, &e) && (!e.retryable() || c.wrongServer(e, tries)):
			return err
		}
		c.nodes.markFailed(n)
		if outageState.wait(ctx, c.opts.Logger, "subscriber lost its connection; reconnecting to another node", err) != nil {
			return nil
		}
	}
}

// Park returns an error that tells the server not to retry the event. The event's stream is parked until an operator
// replays it or skips the event, while other streams continue. Up to 200 bytes of reason are stored.
func Park(reason string) error { return &parked{reason} }

// parked is the error that Park returns.
type parked struct{ reason string }

func (p *parked) Error() string { return "parked: " + p.reason }
