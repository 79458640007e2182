package source

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// AwaitStreamed waits until a database source has committed the changes that were in the upstream log at the time of
// the call. Unlike Drain, it waits for no snapshot and forces no checkpoint, so it can be polled.
func (s *Server) AwaitStreamed(ctx context.Context, name string) error {
	return s.broadcast(ctx, commandAwaitStreamed, name)
}

// awaitStreamed implements Server.AwaitStreamed for the workers on this node.
func (m *Sources) awaitStreamed(ctx context.Context, name string) (parts int, err error) {
	return m.forEachShard(ctx, name, func(r *sourceRunner) error {
		w, _ := r.Worker()
		if w == nil {
			return errNotStreaming(name)
		}
		return r.Guard(func() error { return w.awaitStreamed(ctx, name) })
	})
}

func (w *worker) awaitStreamed(ctx context.Context, name string) error {
	w.mu.Lock()
	feed := w.open
	w.mu.Unlock()
	database, isOpen := feed.(CoverageFeed)
	if !isOpen {
		return errNotStreaming(name)
	}
	point, err := database.Sync(ctx)
	if err != nil {
		return err
	}
	return w.await(ctx, func() (bool, error) {
		if w.feed == nil || w.feed.Feed != feed {
			return false, errNotStreaming(name)
		}
		return w.core.hasCommitted(point.Batch), nil
	})
}

func errNotStreaming(name string) error {
	return errs.New(errs.Unavailable, "source %s is not connected to a database; see its status", name)
}
