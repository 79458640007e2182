package timers

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
)

const (
	// clockPollInterval is how often a worker with pending timers reads the wall clock, which may jump.
	clockPollInterval = time.Second
	// retryInterval is the delay after a failed read or write.
	retryInterval = 250 * time.Millisecond
	// metaTimeout limits each request to the meta group.
	metaTimeout = 5 * time.Second
)

// defaultLimits takes 4 MB for the queue.
var defaultLimits = limits{queue: 250_000, firing: 1024}

// Control is the cluster-wide state that controls the workers.
type Control struct {
	// Enabled is set if the cluster can have timers. Until then, the workers do not read the log.
	Enabled bool
	Paused  bool
	// Confirmed is when an operator last resumed timers, or zero.
	Confirmed time.Time
	// Shift is how far the test clock is ahead of the wall clock.
	Shift time.Duration
}

// Options configures the workers of a node. All fields except MaxClockJump and Health are required.
type Options struct {
	// Control returns the current state. The channel is closed when that may have changed.
	Control func() (Control, <-chan struct{})
	// Refresh waits until Control reflects every change that was made before the call.
	Refresh func(ctx context.Context) error
	// Pause pauses all timers for the given reason, unless Control.Confirmed no longer equals confirmed.
	Pause func(ctx context.Context, reason string, confirmed time.Time) error
	// TopicDeleted reports whether a topic is being deleted from a shard. Retention then ends its timers.
	TopicDeleted func(topic string, shard uint32) bool
	// Fired is called for each timer that has fired, with the time since it was due.
	Fired func(late time.Duration)
	// MaxClockJump is the largest step of the wall clock that does not pause timers. 0 means no limit.
	MaxClockJump time.Duration
	Clock        clock.Clock
	Logger       *slog.Logger
	Health       *health.Registry
}

// Workers runs the timer workers of the shards that a node leads.
type Workers struct {
	o      Options
	limits limits

	mu      sync.Mutex
	running map[uint32]*worker
}

// New returns the workers of a node. They are idle until RunOnLeader is called.
func New(o Options) *Workers {
	return &Workers{o: o, limits: defaultLimits, running: map[uint32]*worker{}}
}

// Stats describes the timers of the shards that a node leads.
type Stats struct {
	// Queued counts the timers in memory, which are overdue or due soon. It includes cancelled ones until they are due.
	Queued int
	// Overdue is how long the earliest of them has been due.
	Overdue time.Duration
}

// Stats returns the current statistics.
func (ws *Workers) Stats() (s Stats) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.running {
		s.Queued += int(w.queued.Load())
		s.Overdue = max(s.Overdue, time.Duration(w.overdue.Load()))
	}
	return s
}

// worker drives the core of one shard during one term. Only the goroutine of run uses the core; reads and writes run in
// other goroutines and report through results.
type worker struct {
	*Options
	shard  uint32
	log    Log
	logger *slog.Logger
	core   *core

	results       chan func()
	tasks         sync.WaitGroup
	checkpointing bool
	pausing       bool

	queued, overdue atomic.Int64 // see Stats
	// progress tracks loading and firing, and following the reader of new timers.
	progress, following *health.Progress
}

// RunOnLeader fires the timers of a shard on its leader until ctx is done.
func (ws *Workers) RunOnLeader(ctx context.Context, shard uint32, log Log) {
	w := &worker{Options: &ws.o, shard: shard, log: log, logger: ws.o.Logger.With("shard", shard), results: make(chan func())}
	w.progress, w.following = ws.o.Health.NewProgress(), ws.o.Health.NewProgress()
	defer ws.o.Health.Register(w.problems)()
	from, at, ok := w.start(ctx)
	if !ok {
		return
	}
	ws.mu.Lock()
	ws.running[shard] = w
	ws.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		w.tasks.Wait()
		ws.mu.Lock()
		defer ws.mu.Unlock()
		delete(ws.running, shard)
	}()
	w.core = newCore(from, ws.limits)
	w.tasks.Go(func() { w.follow(ctx, at, from.Offset) })
	w.run(ctx)
}

// start waits until the cluster can have timers and this node knows whether they are paused. It returns the results of
// readCheckpoint, or false if ctx is done.
func (w *worker) start(ctx context.Context) (checkpoint, position.Position, bool) {
	for ctx.Err() == nil {
		if control, changed := w.Control(); !control.Enabled {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		w.progress.Working("loading timers")
		limited, cancel := context.WithTimeout(ctx, metaTimeout)
		err := w.Refresh(limited)
		if cancel(); err != nil {
			w.backOff(ctx, w.progress, "cannot check whether timers are paused; retrying", err)
			continue
		}
		cp, at, err := readCheckpoint(ctx, w.log)
		if err == nil {
			return cp, at, true
		}
		w.backOff(ctx, w.progress, "failed to read the timer checkpoint; retrying", err)
	}
	return checkpoint{}, position.Position{}, false
}

// run steps the core whenever a result arrives, a timer is due or the control state changes.
func (w *worker) run(ctx context.Context) {
	wakeTimer := time.NewTimer(0)
	defer wakeTimer.Stop()
	for {
		control, changed := w.Control()
		if wait := w.step(ctx, control); w.core.isDormant() {
			wakeTimer.Stop()
		} else {
			wakeTimer.Reset(wait)
		}
		w.track(control)
		select {
		case apply := <-w.results:
			apply()
		case <-wakeTimer.C:
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// now returns the time of the timers and of the wall clock.
func (w *worker) now() (now, wall int64) {
	control, _ := w.Control()
	wall = w.Clock.Now().UnixNano()
	return wall + int64(control.Shift), wall
}

// step starts the work that is due, and returns the time until the next step.
func (w *worker) step(ctx context.Context, control Control) (wait time.Duration) {
	c := w.core
	now, wall := w.now()
	w.queued.Store(int64(len(c.queue) + len(c.firing)))
	w.overdue.Store(now - c.earliest(now))
	if !c.live {
		return clockPollInterval
	}
	confirmed := int64(0)
	if !control.Confirmed.IsZero() {
		confirmed = control.Confirmed.UnixNano()
	}
	if jump := c.checkClock(wall, confirmed, w.MaxClockJump); jump > 0 {
		if !control.Paused && !w.pausing {
			w.pausing = true
			w.tasks.Go(func() { w.pause(ctx, jump, control.Confirmed) })
		}
		return clockPollInterval
	}
	if l, ok := c.startLoad(now); ok {
		w.tasks.Go(func() { w.load(ctx, l) })
	}
	if !w.checkpointing {
		if cp, ok := c.startCheckpoint(wall); ok {
			w.checkpointing = true
			w.tasks.Go(func() { w.writeCheckpoint(ctx, cp) })
		}
	}
	if control.Paused {
		return clockPollInterval
	}
	if batch := c.startFiring(now); len(batch) > 0 {
		w.tasks.Go(func() { w.fireBatch(ctx, batch) })
	}
	if due, ok := c.nextDue(); ok && due > now {
		return min(time.Duration(due-now), clockPollInterval)
	}
	return clockPollInterval
}

// report runs apply in the goroutine that owns the core, unless the term has ended.
func (w *worker) report(ctx context.Context, apply func()) {
	select {
	case w.results <- apply:
	case <-ctx.Done():
	}
}

// backOff logs an error unless it is due to overload or a change of leader, and waits before the next attempt. It
// records the error in the progress of the work that it blocks, which may be nil.
func (w *worker) backOff(ctx context.Context, blocked *health.Progress, message string, err error) {
	blocked.Fail(err)
	if code := errs.CodeOf(err); ctx.Err() == nil && code != errs.NoLeader && code != errs.Busy {
		w.logger.Warn(message, "error", err)
	}
	_ = retry.Sleep(ctx, retryInterval) // the caller checks ctx
}

// entries returns the entries of a batch of set events, and the recorded time of the first. It logs and skips a timer
// that cannot be decoded.
func (w *worker) entries(b *event.Batch) (all []entry, recorded int64) {
	for _, e := range b.Events {
		if t, _ := Decode(e); t == nil {
			var v eventwire.View
			_ = eventwire.ViewRecorded(e, &v) // the offset is 0 if this fails too
			w.logger.Error("skipping a timer that cannot be decoded; it never fires, and retention deletes it", "offset", v.Offset)
		} else if all = append(all, t.entry()); len(all) == 1 {
			recorded = t.Recorded
		}
	}
	return all, recorded
}

// follow reports the timers that are set after an offset, until ctx is done. at is a position of the shard.
func (w *worker) follow(ctx context.Context, at position.Position, offset uint64) {
	spec := setEvents()
	spec.Follow, spec.Quiet = true, true
	for ctx.Err() == nil {
		err := readAfter(ctx, w.log, spec, at, offset, func(b *event.Batch) error {
			w.following.Idle()
			at, offset = b.Position, b.Position.Offset
			f := followBatch{offset: offset, live: b.Live}
			f.sets, f.recorded = w.entries(b)
			w.report(ctx, func() {
				if !w.core.live {
					w.progress.Advance()
				}
				now, wall := w.now()
				w.core.follow(f, now, wall)
			})
			return nil
		})
		w.backOff(ctx, w.following, "failed to read new timers; retrying", err)
	}
}

// load performs a load.
func (w *worker) load(ctx context.Context, l load) {
	spec := dueBetween(l.from.due, l.to)
	spec.Stale = true // this replica has applied l.upTo
	err := read(ctx, w.log, spec, func(b *event.Batch) error {
		found, _ := w.entries(b)
		w.report(ctx, func() {
			for _, e := range found {
				if l.wants(e) {
					w.core.add(e)
				}
			}
		})
		if b.Position.Offset >= l.upTo {
			return io.EOF
		}
		return nil
	})
	if err != nil {
		w.backOff(ctx, w.progress, "failed to load timers; retrying", err)
	} else {
		w.progress.Advance()
	}
	w.report(ctx, func() { w.core.finishLoad(err == nil) })
}

// fireBatch fires a batch. It delays the next one only if the whole batch has failed.
func (w *worker) fireBatch(ctx context.Context, batch []entry) {
	failed, err := w.fire(ctx, batch)
	if len(failed) == len(batch) {
		w.backOff(ctx, w.progress, "failed to fire timers; retrying", err)
	} else {
		w.progress.Advance()
	}
	w.report(ctx, func() { w.core.finishFiring(failed) })
}

// writeCheckpoint appends a checkpoint. After a failure, a later one replaces it.
func (w *worker) writeCheckpoint(ctx context.Context, cp checkpoint) {
	data, err := json.Marshal(cp)
	if err == nil {
		e := &event.Event{ID: rand.Text(), Type: CheckpointKey, ContentType: "application/json", Data: data}
		err = submit(ctx, w.log, []*event.Commit{event.NewSystem(event.Cursors, CheckpointKey, event.Expect{}, e, nil)})[0]
	}
	if err != nil {
		w.backOff(ctx, nil, "failed to write the timer checkpoint", err)
	}
	w.report(ctx, func() {
		if w.checkpointing = false; err == nil {
			w.core.checkpointSaved(cp)
		}
	})
}

// pause pauses all timers because the clock has jumped.
func (w *worker) pause(ctx context.Context, jump time.Duration, confirmed time.Time) {
	reason := "the clock is " + describe(jump) + " past the last checkpoint"
	limited, cancel := context.WithTimeout(ctx, metaTimeout)
	defer cancel()
	if err := w.Pause(limited, reason, confirmed); err != nil {
		w.backOff(ctx, w.progress, "failed to record that timers are paused: "+reason, err)
	} else if control, _ := w.Control(); control.Paused {
		w.logger.Warn("timers are paused: "+reason, "remedy", "check the clock, then run gesta timers resume")
	}
	w.report(ctx, func() { w.pausing = false })
}

// describe formats the size of a clock jump.
func describe(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return fmt.Sprintf("%d days", d/day)
	}
	return fmt.Sprintf("%d minutes", d/time.Minute)
}
