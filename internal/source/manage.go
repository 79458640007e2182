package source

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/event"
)

// Drainer is implemented by a Feed that can determine when it has caught up.
type Drainer interface {
	// Drain waits until the feed has returned every change made upstream before the call. It returns the number of the
	// batch that completes them.
	Drain(ctx context.Context) (number uint64, err error)
}

// ErrReopen is returned by Drain if the feed has ended itself because only a new feed can deliver the remaining
// changes, for example with a new snapshot. The drain continues with that feed. If Feed.Next returns it, the worker
// opens a new feed at the checkpoint and reports no failure.
var ErrReopen = errors.New("the feed must be reopened")

// condition is a predicate that a caller is waiting for. The worker's loop evaluates it after each step.
type condition struct {
	met  func() (bool, error)
	done chan error
}

// await waits until a predicate, which runs on the worker's loop, is true or fails.
func (w *worker) await(ctx context.Context, met func() (bool, error)) error {
	done := make(chan error, 1)
	w.post(func() { w.awaited = append(w.awaited, condition{met, done}) })
	select {
	case err := <-done:
		return err
	case <-w.ended:
		return supervisor.ErrWorkerStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// notifyWaiters completes the conditions that are met or have failed.
func (w *worker) notifyWaiters() {
	w.awaited = slices.DeleteFunc(w.awaited, func(c condition) bool {
		met, err := c.met()
		if met || err != nil {
			c.done <- err
		}
		return met || err != nil
	})
}

// resume applies a resume patch such as Resync or Accept, and waits until it is committed. If mode is empty, resume
// only triggers an immediate retry.
func (w *worker) resume(ctx context.Context, mode string) error {
	var ticket uint64 // used only on the worker's loop
	w.post(func() {
		if mode == "" {
			w.core.Retry()
		} else {
			ticket = w.core.Resume(mode)
		}
	})
	return w.await(ctx, func() (bool, error) { return w.core.Resumed(ticket), nil })
}

// drain waits until every change made upstream before the call is committed. If the worker is still connecting for the
// first time, drain waits for the outcome.
func (w *worker) drain(ctx context.Context, name string) error {
	err := w.await(ctx, func() (bool, error) {
		status := w.core.status()
		state, _ := status.state(name)
		return state != Starting, nil
	})
	if err != nil {
		return err
	}
	w.mu.Lock()
	feed := w.open
	state, reason := w.coreStatus.state(name)
	w.mu.Unlock()
	if feed == nil {
		if w.supervised.Err() != nil {
			return supervisor.ErrWorkerStopped
		}
		return errs.New(errs.Unavailable, "cannot drain source %s while it is %s: %s", name, state, reason)
	}
	can, is := feed.(Drainer)
	if !is {
		return errs.New(errs.Invalid, "cannot drain source %s: it has no upstream system; pause it without draining", name)
	}
	draining, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.supervised, func() { // a feed that panicked never finishes draining
		defer errs.Contain(w.supervised)
		cancel()
	})()
	number, err := can.Drain(draining)
	if errors.Is(err, ErrReopen) {
		if err = w.awaitNextFeed(ctx, feed); err != nil {
			return err
		}
		return w.drain(ctx, name)
	}
	if err != nil && w.supervised.Err() != nil && errs.AsPanic(err) == nil {
		return supervisor.ErrWorkerStopped
	}
	if err != nil {
		return errs.New(errs.Unavailable, "source %s lost its connection before it was drained: %w", name, err)
	}
	err = w.await(ctx, func() (bool, error) {
		if w.feed == nil || w.feed.Feed != feed {
			return false, errs.New(errs.Unavailable, "source %s lost its connection before it was drained; retry", name)
		}
		return w.core.CommittedBatch() >= number, nil
	})
	if err != nil {
		return err
	}
	return w.awaitHeartbeat(ctx, feed)
}

// awaitNextFeed waits until a feed has been replaced, or the source has stopped.
func (w *worker) awaitNextFeed(ctx context.Context, feed Feed) error {
	return w.await(ctx, func() (bool, error) {
		if w.feed != nil {
			return w.feed.Feed != feed, nil
		}
		status := w.core.status()
		return status.stopped() != nil, nil
	})
}

// Resume applies a resume patch, as Core.Resume does, to the source's workers on this node. It returns their number.
func (m *Sources) Resume(ctx context.Context, name, mode string) (parts int, err error) {
	return m.forEachShard(ctx, name, func(r *sourceRunner) (err error) {
		m.retryLogin(r)
		if w, _ := r.Worker(); w != nil {
			err = w.resume(ctx, mode)
		} else if mode != "" {
			err = writeResumePatch(ctx, r.log, checkpointKey(r.def.id), mode, m.opts.Limits)
		}
		if err != nil {
			return err
		}
		if r.Resume(); r.def.backing != nil {
			m.opts.Observer(r.def.name).Resume()
		}
		return nil
	})
}

// forEachShard calls f for the named source on each shard that this node leads, and returns the number of successful
// calls. It waits for a source that is starting or being replaced, and stops at the first error.
func (m *Sources) forEachShard(ctx context.Context, name string, f func(*sourceRunner) error) (parts int, err error) {
	for _, r := range m.local(name) {
		switch err := m.all.Do(ctx, r.key(), f); {
		case err == nil:
			parts++
		case !errors.Is(err, supervisor.ErrRemoved): // the caller detects a shard that no node has covered
			return parts, err
		}
	}
	return parts, nil
}

// writeResumePatch writes a resume patch directly to the checkpoint of a source that has no running worker.
func writeResumePatch(ctx context.Context, log Log, key, mode string, lim *limits.Limits) error {
	s, err := loadCheckpoint(ctx, log, key)
	if err != nil || len(s.at.connectorState()) == 0 {
		return err // a source without a checkpoint starts from scratch anyway
	}
	writerID := strings.ToLower(rand.Text()[:13])
	patch := document{coreMember: document{}}
	if err = patch.apply([]byte(mode)); err == nil {
		err = patch.apply(s.at.writerPatch(writerID))
	}
	if err != nil {
		return err
	}
	c, err := newCommitBuilder(key, "", "", lim, writerID).build(&Write{Patch: patch.encode(), Expect: s.revision})
	if err != nil {
		return err
	}
	written := make(chan error, 1)
	log.Submit([]*event.Call{{Commit: c, Done: func(c *event.Call) { written <- c.Err }}})
	select {
	case err = <-written:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Drain waits until the source's workers on this node have committed every change made upstream before the call.
func (m *Sources) Drain(ctx context.Context, name string) (parts int, err error) {
	return m.forEachShard(ctx, name, func(r *sourceRunner) error {
		switch w, reason := r.Worker(); {
		case r.def.paused:
			return errs.New(errs.Conflict, "cannot drain source %s while it is paused; resume it first", name)
		case w != nil:
			return r.Guard(func() error { return w.drain(ctx, name) })
		case reason != nil:
			return errs.New(errs.Unavailable, "source %s is not running: %w", name, reason)
		}
		return supervisor.ErrWorkerStopped
	})
}

// WaitPaused waits until the workers of a paused source have stopped on this node. It returns their number.
func (m *Sources) WaitPaused(ctx context.Context, name string) (parts int, err error) {
	return m.forEachShard(ctx, name, func(r *sourceRunner) error {
		if !r.def.paused {
			return supervisor.ErrWorkerStopped // makes each wait for the replacement
		}
		return nil
	})
}

// Remove waits for a paused source to stop, and then drops the objects that it created upstream.
func (m *Sources) Remove(ctx context.Context, name string) (parts int, err error) {
	if _, err = m.WaitPaused(ctx, name); err != nil {
		return 0, err
	}
	for _, r := range m.local(name) {
		s, err := loadCheckpoint(ctx, r.log, checkpointKey(r.def.id))
		if err != nil {
			return parts, err
		}
		err = r.Guard(func() error {
			connector, err := m.open(&r.def, r.shard, r.log)
			if err != nil {
				return err
			}
			return connector.Remove(ctx, s.at.connectorState())
		})
		if err != nil {
			return parts, errs.New(errs.Unavailable, "%w", err)
		}
		parts++
	}
	return parts, nil
}
