package node

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
)

// Run runs a dedicated server process: it tunes the Go runtime's memory settings, starts a node, serves until ctx is
// done, and then drains the node. The caller cancels ctx on the first SIGINT or SIGTERM; a second signal during the
// drain stops the node immediately. Run returns nil after a requested shutdown, even if the node was not ready yet.
func Run(ctx context.Context, c Config, opts ...Option) error {
	return run(ctx, nextSignal, c, opts...)
}

// nextSignal returns a context that is canceled by the next SIGINT or SIGTERM.
func nextSignal() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}

func run(ctx context.Context, next func() (context.Context, context.CancelFunc), c Config, opts ...Option) error {
	c.TuneMemory()
	n, err := Start(ctx, c, opts...)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}
	select {
	case err = <-n.Failed():
	case <-ctx.Done():
	}
	force, release := next() // only now, so that the first signal is not counted twice
	defer release()
	defer context.AfterFunc(force, func() { n.log.Warn("forcing immediate shutdown") })()
	return errors.Join(err, n.Close(force))
}
