package shard

import (
	"cmp"
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// wait blocks until there are new events for this read to examine.
func (r *reader) wait(ctx context.Context) error {
	r.releaseBuffers()
	for {
		last, grown, closed := r.s.tail.end()
		if last >= r.next || r.progressDue() {
			r.end = last
			return nil
		}
		if closed {
			return errs.New(errs.NoLeader, "the replica of shard %d on this node stopped; resume from the last position on another node, or retry later", r.s.o.Number)
		}
		if r.checkContact != nil && r.fired {
			if err := r.checkContact(ctx, grown); err != nil {
				return err
			}
			r.resetProgressTimer()
			continue
		}
		if r.spec.Scope != event.ScopeAll {
			if again, err := r.watch(ctx); err != nil || !again {
				return err
			}
			continue
		}
		select {
		case <-grown:
		case <-r.progressTimer.C:
			r.fired = true
			if r.next != r.reported {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watch blocks until an event arrives in this read's stream or topic, skipping all others. again is false when it is
// time to report progress.
func (r *reader) watch(ctx context.Context) (again bool, err error) {
	t := r.s.tail
	w := t.watch.add(&r.spec, r.next)
	defer t.watch.remove(w)
	if last, _, _ := t.end(); last >= r.next {
		return true, nil // an event arrived before the watch was registered
	}
	if r.fired {
		r.resetProgressTimer() // not every event wakes this reader, so it must poll its progress
	}
	select {
	case <-w.hit:
		r.next = w.next
	case <-r.progressTimer.C:
		r.fired = true
		r.next = max(r.next, t.watch.resumeOffset(w))
		return r.next == r.reported, nil
	case <-t.ended:
	case <-ctx.Done():
		return true, ctx.Err()
	}
	return true, nil
}

// progressInterval is how long a read that follows the log stays quiet while only unrelated events arrive. It then
// reports its position.
const progressInterval = time.Second

// resetProgressTimer restarts the progress timer.
func (r *reader) resetProgressTimer() {
	if r.fired = false; r.spec.Quiet {
		r.progressTimer = cmp.Or(r.progressTimer, stoppedTimer())
		return
	}
	if r.progressTimer == nil {
		r.progressTimer = time.NewTimer(r.s.progressInterval)
		return
	}
	r.progressTimer.Reset(r.s.progressInterval)
}

// stoppedTimer returns a timer that never fires.
func stoppedTimer() *time.Timer {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return t
}

// progressTimerFired reports whether the reader has reported nothing for progressInterval.
func (r *reader) progressTimerFired() bool {
	select {
	case <-r.progressTimer.C:
		r.fired = true
	default:
	}
	return r.fired
}

// releaseBuffers frees the buffers that only catching up needs, and the references to past events. Most following reads
// are idle most of the time.
func (r *reader) releaseBuffers() {
	r.arena, r.disk = nil, nil
	if clear(r.batch.Events[:cap(r.batch.Events)]); cap(r.batch.Events) > maxPostings {
		r.batch.Events, r.batch.Commits = nil, nil
	}
}
