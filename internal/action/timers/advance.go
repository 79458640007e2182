package timers

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// maxShift keeps the test clock within the range of Unix nanoseconds.
const maxShift = 100 * 365 * 24 * time.Hour

// TestClock advances the time of timers and commands in a cluster for development or tests. It works on any node.
type TestClock struct {
	// Shards lists the cluster's shards.
	Shards []Reader
	// Control returns the current state, and SetShift raises its Shift.
	Control  func() (Control, <-chan struct{})
	SetShift func(ctx context.Context, shift time.Duration) error
	// Undelivered describes an action in an outbox that is still being delivered. It returns "" if there is none.
	Undelivered func(ctx context.Context) (string, error)
	Clock       clock.Clock
}

// Advance moves the clock forward by d, and returns the new time. It stops at each due time until the timers have fired
// and all resulting actions are delivered, so that handlers see the same sequence as in real time, including the timers
// that they set on the way. After an error, the clock may have moved part of the way.
//
// It holds the due times of all pending timers in memory.
func (tc *TestClock) Advance(ctx context.Context, d time.Duration) (time.Time, error) {
	control, _ := tc.Control()
	if d < 0 || d > maxShift-control.Shift {
		return time.Time{}, errs.New(errs.Invalid, "cannot advance the clock by %s: it moves only forward, and by at most 100 years in total", d).With("field", "duration")
	}
	views := make([]shardView, len(tc.Shards))
	for i, log := range tc.Shards {
		views[i] = shardView{log: log, due: map[string]int64{}}
	}
	for shift, target := control.Shift, control.Shift+d; ; {
		next, err := tc.settle(ctx, views, shift)
		if err != nil {
			return time.Time{}, errs.New(errs.Unavailable, "the clock has advanced by %s of %s: %w", shift-control.Shift, d, err)
		}
		if shift == target {
			return tc.Clock.Now().Add(shift), nil
		}
		shift = max(shift, min(target, time.Duration(next-tc.Clock.Now().UnixNano())))
		if err := tc.setShift(ctx, shift); err != nil {
			return time.Time{}, err
		}
	}
}

// setShift calls SetShift, and retries transient errors until ctx is done. Repeating it is safe, because the shift is
// absolute.
func (tc *TestClock) setShift(ctx context.Context, shift time.Duration) error {
	backoff := retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	for {
		err := tc.SetShift(ctx, shift)
		code := errs.CodeOf(err)
		transient := code == errs.NoLeader || code == errs.Unavailable || code == errs.Busy || code == errs.UnknownOutcome
		if !transient || backoff.Wait(ctx) != nil {
			return err
		}
	}
}

// settle waits until no timer is due and no action is being delivered, and returns the next due time. It ignores timers
// while they are paused. Errors are retried until ctx is done.
//
// The outcome of an action is stored together with the actions that it causes. The cluster has therefore settled if
// everything was delivered between two polls that found the same events.
func (tc *TestClock) settle(ctx context.Context, views []shardView, shift time.Duration) (next int64, err error) {
	backoff, delivered := retry.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}, false
	for reason := "actions are still being sent"; ; {
		var changed bool
		next, changed, err = poll(ctx, views)
		if control, _ := tc.Control(); control.Paused {
			next = math.MaxInt64
		}
		waiting := ""
		switch {
		case err != nil:
		case next <= tc.Clock.Now().Add(shift).UnixNano():
			waiting = "a timer that was due at " + time.Unix(0, next).UTC().Format(time.RFC3339) + " has not fired"
		case delivered && !changed:
			return next, nil
		default:
			waiting, err = tc.Undelivered(ctx)
		}
		if delivered = err == nil && waiting == ""; delivered {
			continue
		}
		if err == nil {
			reason = waiting
		} else if ctx.Err() == nil {
			reason = err.Error()
		}
		if backoff.Wait(ctx) != nil {
			return 0, fmt.Errorf("stopped waiting because %s", reason)
		}
	}
}

// poll updates the views. It returns the earliest due time, and whether any view has changed.
func poll(ctx context.Context, views []shardView) (next int64, changed bool, err error) {
	next = math.MaxInt64
	for i := range views {
		v := &views[i]
		was := v.newest
		if err := v.update(ctx); err != nil {
			return 0, false, err
		}
		changed = changed || v.newest != was
		for _, due := range v.due {
			next = min(next, due)
		}
	}
	return next, changed, ctx.Err()
}

// shardView tracks the actions of one shard.
type shardView struct {
	log    Reader
	at     position.Position // the end of the timer events that were read
	due    map[string]int64  // of the pending timers, by stream
	newest uint64            // offset of the newest timer event or outbox event
}

// update reads the new timer events and the end of the outbox.
func (v *shardView) update(ctx context.Context) error {
	timers := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Timers)}
	for b, err := range readAfter(ctx, v.log, timers, v.at, v.at.Offset) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if err := v.observe(b); err != nil {
			return err
		}
	}
	sent, err := logscan.Newest(ctx, v.log.Read, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Outbox)})
	if sent != nil {
		v.newest = max(v.newest, sent.Offset)
	}
	return err
}

// observe applies a batch of timer events.
func (v *shardView) observe(b event.Batch) error {
	for e, err := range logscan.EventsOf(b) {
		if err != nil {
			return err
		}
		v.newest = max(v.newest, e.Offset)
		t, err := Decode(e.Encoded)
		if err != nil {
			return err
		}
		if delete(v.due, string(e.Key)); t != nil {
			v.due[t.Stream] = t.Due
		}
		v.at = b.Position
	}
	return nil
}
