package node

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
)

// Run is a server as a process: it starts a node, serves until ctx ends, then drains. The caller ends ctx at the first interrupt or
// SIGTERM; another one while the node drains stops it at once. It tunes the Go runtime's memory for a server. It returns nil after a
// stop that was asked for, also when that came before the node was ready.
func Run(ctx context.Context, c Config, with ...Option) error {
	return run(ctx, nextSignal, c, with...)
}

// nextSignal gives a context that the next signal ends.
func nextSignal() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}

func run(ctx context.Context, next func() (context.Context, context.CancelFunc), c Config, with ...Option) error {
	c.TuneMemory()
	n, err := Start(ctx, c, with...)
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
	hurry, release := next() // not before: the signal that ended ctx is no second one
	defer release()
	defer context.AfterFunc(hurry, func() { n.log.Warn("forcing immediate shutdown") })()
	return errors.Join(err, n.Close(hurry))
}
