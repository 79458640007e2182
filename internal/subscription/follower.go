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

// follower reads the log for a worker from a position on, for one epoch of its core. It has a reader only as long as it
// reads, or waits at the end of the log: readers of the log's files hold memory.
type follower struct {
	w     *worker
	epoch uint64
	at    position.Position
	room  chan struct{}                      // each lets it read some more events
	end   atomic.Pointer[context.CancelFunc] // of the read that is under way
}

const (
	// restAfter is how long a reader is kept though the worker has no room, and yieldAfter if others wait to read.
	restAfter  = time.Second
	yieldAfter = 20 * time.Millisecond
	// turnBytes is how much is read before others have their turn.
	turnBytes = 8 << 20
)

// errRest ends a reader; the next one goes on where it was.
var errRest = errors.New("the reader is idle")

// run reads, and begins again where that fails, or somebody looks.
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
			continue // there is no room until somebody resumes it
		}
		f.w.say.Warn("failed to read the log; retrying", "error", err)
		sleep(ctx, time.Second)
	}
}

// look has it say how far it came: a reader does that when it begins, and otherwise seldom, so that a thousand
// subscriptions at rest cost nothing.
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
			return errRest // at the end of the log a new reader holds nothing of what came before
		}
		if err := f.waitForRoom(ctx, f.tired()); err != nil {
			return err
		}
	}
}

// pass gives the worker a batch, in as many parts as there is room for.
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

// hand gives the worker events for which it has taken room.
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

// tired makes a function that reports whether a reader which has waited for room is to rest: for long, or while others
// wait to read.
func (f *follower) tired() func() bool {
	began := time.Now()
	return func() bool { return f.w.held.all.wanted() || time.Since(began) > restAfter }
}

// waitForRoom waits until the worker can take more, or tired reports true.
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
