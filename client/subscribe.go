package client

import (
	"context"
	"errors"
	"time"
)

// Delivery is an event that a subscription has brought.
type Delivery struct {
	*Recorded
	// State is what the event's stream amounts to after it, where the subscription is declared with_state; nil after a deletion.
	State *EntityState
	// Failures is how often the event has failed before.
	Failures int
	// Restart is when somebody had the subscription go back the last time, in milliseconds since 1970; 0: never. Who keeps the newest pair
	// of Restart and Revision for each stream knows what it had before.
	Restart int64
	// Repeated: it came before somebody had the subscription go back.
	Repeated bool
	// Late: it was parked alone, so later events of its stream may have come before.
	Late bool
}

// SubscribeOptions says how a program takes its share of a subscription. The zero value takes one event at a time.
type SubscribeOptions struct {
	// Concurrency is how many events are handled at the same time, up to 1,000; default 1. Those of a stream come one after the other.
	Concurrency int
}

// Subscribe handles events of a subscription that is declared without `to`, until ctx ends. All programs that subscribe to it share its events:
// each comes to one of them, at least once, and after the one before it in its stream is done.
//
// What handle returns decides what becomes of the event. With nil it is done. With an error it comes again: the server looks at other streams to
// learn whether the event is to blame, and parks its stream after the attempts that the subscription declares. [Park] does that at once, and
// [RetryAfter] says when the event, with its stream behind it, is to come again. handle's context ends with ctx, and when the event has gone back to the server,
// since the connection was lost.
//
// When the connection breaks, or its server stops, Subscribe goes on at another, for as long as it takes. It returns nil after ctx has ended and
// what is in hand is finished. Errors: CodeNotFound when there is no such subscription, CodeInvalid for one that the server delivers elsewhere.
func (c *Client) Subscribe(ctx context.Context, name string, handle func(context.Context, *Delivery) error, o SubscribeOptions) error {
	var away outage
	var refused refusals
	accepted := false
	for tries := 1; ; tries++ {
		n, shown := c.nodes.use(), c.proof.ready(ctx)
		s := &subscriber{client: c, node: n, handle: handle, most: max(o.Concurrency, 1), ready: make(chan struct{}, 1), tasks: map[string]context.CancelFunc{}}
		began := time.Now()
		err := s.run(ctx, name)
		if s.met || time.Since(began) > steady { // where nothing happens, nothing is sent
			refused, accepted = 0, true
		}
		switch e := (*Error)(nil); {
		case ctx.Err() != nil:
			return nil
		case c.ctx.Err() != nil:
			return closedError("")
		case errors.As(err, &e) && refused.goOn(ctx, c, e, shown, accepted):
			continue
		case errors.As(err, &e) && (!e.retryable() || c.misled(e, tries)):
			return err
		}
		c.nodes.leave(n)
		if away.wait(ctx, c.opts.Logger, "subscriber lost its connection; reconnecting to another node", err) != nil {
			return nil
		}
	}
}

// Park is what a handler returns when no other try can help: the event's stream waits, and the others go on, until somebody replays it or skips the
// event. The reason is stored, up to 200 bytes of it.
func Park(reason string) error { return &parked{reason} }

type parked struct{ reason string }

func (p *parked) Error() string { return "parked: " + p.reason }
