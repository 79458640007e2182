package rpc

import "context"

// Stop calls graceful and waits for it to return. If ctx ends first, Stop calls force to abort the remaining work, and
// returns ctx's error.
func Stop(ctx context.Context, graceful, force func()) error {
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		graceful()
	}()
	select {
	case <-finished:
		return nil
	case <-ctx.Done():
		force()
		<-finished
		return ctx.Err()
	}
}
