package rpc

import "context"

// Stop lets graceful end what is under way. When ctx ends first, it has now cut off what is left, and returns ctx's
// error.
func Stop(ctx context.Context, graceful, now func()) error {
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		graceful()
	}()
	select {
	case <-finished:
		return nil
	case <-ctx.Done():
		now()
		<-finished
		return ctx.Err()
	}
}
