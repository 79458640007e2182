package subscription

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// follower reads the log for a worker during one epoch of its core. It keeps a reader open only while it is reading or
// waiting at the end of the log, because readers of segment files hold memory.
type follower struct {
	w     *worker
	epoch uint64
	at    position.Position
	room  chan struct{}                      // each signal permits reading more events
	end   atomic.Pointer[context.CancelFunc] // cancels the current read
}

const (
	// A reader that is waiting for room in the window is closed after readerIdleTimeout, or after yieldAfter if other
	// lanes are waiting to read.
	restAfter  = time.Second
	yieldAfter = 20 * time.Millisecond
	// turnBytes is how much a reader reads before it yields to waiting lanes.
	turnBytes = 8 << 20
)

// errReaderIdle closes the current reader. The next reader resumes at the same position.
var errRest = errors.New("the reader is idle")

// run reads the log until ctx is done. It reopens the reader after a failure and after requestProgress.
func (f *follower) run(ctx context.Context) {
	for ctx.Err() == nil {
		reading, cancel := context.WithCancel(ctx)
		f.end.Store(&cancel)
		err := f.read(reading)
		again := reading.Err() != nil || errors.Is(err, errRest)
		cancel()
		if errs.Escalate(ctx, err) {
			return
		}
		if again {
			continue
		}
		if code := errs.CodeOf(err); code == errs.Invalid || code == errs.Trimmed {
			why := &Failure{Fault: FaultStop, Words: err.Error() + thenResume}
			if code == errs.Trimmed {
				why = missed(f.at.Offset, err, f.w.src.Ledger != nil)
			}
			f.w.post(func() { f.w.core.Stop(why) })
			continue // the read blocks until an operator resumes the lane
		}
		f.w.say.Warn("failed to read the log; retrying", "error", err)
		sleep(ctx, time.Second)
	}
}

// requestProgress makes the follower report its position by reopening the reader. A reader reports when it opens and
// rarely afterwards, so that idle subscriptions cost almost nothing.
func (f *follower) look() {
	if end := f.end.Load(); end != nil {
		(*end)()
	}
}

func (f *follower) read(ctx context.Context) error {
	if err := f.waitForRoom(ctx, nil); err != nil {
		return err
	}
	endTurn, err := f.w.held.all.turn(ctx)
	if err != nil {
		return err
	}
	defer endTurn()
	spec := f.w.src.Spec
	spec.Follow, spec.Stale, spec.Quiet = true, true, true
	spec.From = event.Point{Kind: event.AtPosition, Position: f.at}
	r, err := f.w.log.Read(ctx, spec)
	if err != nil {
		return err
	}
	defer r.Close()
	for read, live := 0, false; ; {
		b, err := r.Next(ctx)
		if err != nil {
			return err
		}
		if live = live || b.Live; live {
			endTurn()
		}
		for _, recorded := range b.Events {
			read += len(recorded)
		}
		if err := f.pass(ctx, &b); err != nil {
			return err
		}
		if b.Live && read > 0 || !live && read > turnBytes && f.w.held.all.wanted() {
			return errRest // at the end of the log, a new reader releases the earlier buffers
		}
		if err := f.waitForRoom(ctx, f.tired()); err != nil {
			return err
		}
	}
}

// forwardBatch passes a batch to the worker, split as necessary to stay within the memory budget.
func (f *follower) pass(ctx context.Context, b *event.Batch) error {
	for left := b.Events; ; {
		n, size := f.w.held.take(left)
		events, last, err := f.w.src.take(left[:n], f.w.src.Keep)
		if err != nil {
			f.w.held.add(-size)
			return err
		}
		upTo, live := b.Position, b.Live
		if left = left[n:]; len(left) > 0 {
			upTo.Offset, live = last, false
		}
		f.at = upTo
		f.hand(events, size, upTo, live)
		if len(left) == 0 {
			return nil
		}
		if err := f.waitForRoom(ctx, f.tired()); err != nil {
			return err
		}
	}
}

// postEvents passes the worker events for which size bytes of memory have been reserved.
func (f *follower) hand(events []Event, size int, upTo position.Position, live bool) {
	taken := f.w.post(func() {
		f.w.took(f.epoch, events, upTo, live)
		f.w.held.count(f.w.core.bytes)
		f.w.held.add(-size)
	})
	if !taken {
		f.w.held.add(-size)
	}
}

// shouldYield returns a function that reports whether a blocked reader should be closed, either because it has waited
// too long or because other lanes are waiting to read.
func (f *follower) tired() func() bool {
	began := time.Now()
	return func() bool { return f.w.held.all.wanted() || time.Since(began) > restAfter }
}

// waitForRoom blocks until the worker can accept more events. It returns errReaderIdle if shouldYield reports true.
func (f *follower) waitForRoom(ctx context.Context, tired func() bool) error {
	var look <-chan time.Time
	if tired != nil {
		ticker := time.NewTicker(yieldAfter)
		defer ticker.Stop()
		look = ticker.C
	}
	for {
		select {
		case <-f.room:
			if f.w.held.free() > 0 {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-look:
			if tired() {
				return errRest
			}
		}
	}
}
