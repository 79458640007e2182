package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// maxConcurrency is the server's limit on the events that one consumer holds.
const maxConcurrency = 1000

// Consume joins the consumer group of a subscription, and handles its events in the background until the client is
// closed. It calls handle as [Client.Subscribe] does. ctx limits only the check of the subscription.
//
// Once Consume has returned, it retries every error with backoff and logs each once, even if the subscription is
// deleted. [Client.Close] waits up to 10 seconds for the events in progress without canceling their contexts, so handle
// can still send commands. For that reason, handle must not call Close.
//
// Errors: CodeNotFound if the subscription does not exist, CodeInvalid if it has a sink or an argument is invalid.
func (c *Client) Consume(
	ctx context.Context, name string, handle func(context.Context, *Delivery) error, o SubscribeOptions,
) error {
	if handle == nil {
		return &Error{Code: CodeInvalid, Message: "handle is nil; pass the function that handles the events"}
	}
	if o.Concurrency > maxConcurrency {
		message := fmt.Sprintf("Concurrency must be at most %d, got %d", maxConcurrency, o.Concurrency)
		return &Error{Code: CodeInvalid, Message: message}
	}
	// Without verdicts, Settle only checks the subscription and the caller's permission to consume it.
	_, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.SettleResponse, error) {
		return gestav1.NewSubscriptionsClient(conn).Settle(ctx, &gestav1.SettleRequest{Name: name})
	})
	if err != nil {
		return err
	}
	handleCtx := context.WithoutCancel(ctx)
	return c.consumers.start(handleCtx, func(ctx context.Context) {
		c.retryConsumer(ctx, name, func() error { return c.subscribe(ctx, handleCtx, name, handle, o) })
	})
}

// retryConsumer repeats subscribe until ctx is done.
func (c *Client) retryConsumer(ctx context.Context, name string, subscribe func() error) {
	logger := c.opts.Logger
	if c.build != nil {
		logger = c.build.service.Logger
	}
	logger = warningLogger(logger).With("subscription", name)
	var failures outage
	var last string
	for ctx.Err() == nil {
		err := subscribe()
		if err == nil {
			return
		}
		if err.Error() != last { // another error is logged again
			failures, last = outage{}, err.Error()
		}
		_ = failures.wait(ctx, logger, "consumer failed; retrying", err) // fails only if ctx is done
	}
}

// consumers tracks the goroutines that Consume has started. The zero value is ready for use.
type consumers struct {
	mu      sync.Mutex
	closed  bool
	running []runningConsumer
}

type runningConsumer struct {
	stop context.CancelFunc
	done chan struct{}
}

// start calls run in a goroutine, with a context that drain cancels.
func (g *consumers) start(ctx context.Context, run func(context.Context)) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return closedError("")
	}
	ctx, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	g.running = append(g.running, runningConsumer{stop, done})
	go func() {
		defer close(done)
		run(ctx)
	}()
	return nil
}

// drain stops all consumers, and waits a limited time for their events in progress.
func (g *consumers) drain() {
	g.mu.Lock()
	g.closed = true
	running := g.running
	g.mu.Unlock()
	for _, one := range running {
		one.stop()
	}
	timeout := time.After(defaultDrainTimeout)
	for _, one := range running {
		select {
		case <-one.done:
		case <-timeout:
			return
		}
	}
}
