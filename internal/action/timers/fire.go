package timers

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Replica reads the local replica of a shard.
type Replica interface {
	Reader
	// EventAt returns the recorded event at an offset, or nil if it has been removed.
	EventAt(offset uint64) ([]byte, error)
}

// Log is the leader's access to a shard. It is valid for one term.
type Log struct {
	Replica
	// Submit queues commits in order, and calls the Done function of each call once.
	Submit func(calls []*event.Call)
}

// maxFiringBytes limits the size of the set events that are in memory while they fire.
const maxFiringBytes = 2 << 20

// fire fires the timers of a batch that are still pending. It returns those that may still be, and the first error.
func (w *worker) fire(ctx context.Context, batch []entry) (failed []entry, first error) {
	for len(batch) > 0 {
		var all []*Timer
		for size := 0; len(batch) > 0 && size < maxFiringBytes; batch = batch[1:] {
			recorded, err := w.log.EventAt(batch[0].offset)
			var t *Timer
			if size += len(recorded); recorded != nil {
				t, err = Decode(recorded)
			}
			if err != nil {
				failed, first = append(failed, batch[0]), cmp.Or(first, err)
			} else if t != nil {
				all = append(all, t)
			}
		}
		unfinished, err := w.fireDecoded(ctx, all)
		for _, t := range unfinished {
			failed = append(failed, t.entry())
		}
		first = cmp.Or(first, err)
	}
	return failed, first
}

// fireDecoded fires or, if their sender was deleted, cancels the timers that are still pending. It returns those that
// may still be, and the first error.
func (w *worker) fireDecoded(ctx context.Context, all []*Timer) (failed []*Timer, first error) {
	pending, err := stillPending(ctx, w.log, all)
	if err != nil {
		return all, err
	}
	deleted, err := sendersDeleted(ctx, w.log, pending)
	if err != nil {
		return pending, err
	}
	commits := make([]*event.Commit, len(pending))
	for i, t := range pending {
		if deleted[i] = deleted[i] || w.TopicDeleted(t.From.Kind, w.shard); deleted[i] {
			commits[i] = t.Cancel()
		} else {
			commits[i] = t.Fire()
		}
	}
	results := submit(ctx, w.log, commits)
	now, _ := w.now()
	for i, err := range results {
		switch {
		case err == nil && !deleted[i]:
			w.Fired(time.Duration(max(now-pending[i].Due, 0)))
		case err != nil && errs.CodeOf(err) != errs.Conflict:
			failed, first = append(failed, pending[i]), cmp.Or(first, err)
		}
	}
	return failed, first
}

// submit writes commits and returns the error of each. If ctx is done first, all outcomes are unknown.
func submit(ctx context.Context, log Log, commits []*event.Commit) []error {
	if len(commits) == 0 {
		return nil
	}
	var (
		mu      sync.Mutex
		waiting = len(commits)
		done    = make(chan struct{})
	)
	finish := func(*event.Call) {
		mu.Lock()
		defer mu.Unlock()
		if waiting--; waiting == 0 {
			close(done)
		}
	}
	calls, submitted := make([]event.Call, len(commits)), make([]*event.Call, len(commits))
	for i, c := range commits {
		calls[i] = event.Call{Commit: c, Done: finish}
		submitted[i] = &calls[i]
	}
	log.Submit(submitted)
	results := make([]error, len(commits))
	select {
	case <-done:
		for i := range calls {
			results[i] = calls[i].Err
		}
	case <-ctx.Done():
		for i := range results {
			results[i] = ctx.Err()
		}
	}
	return results
}
