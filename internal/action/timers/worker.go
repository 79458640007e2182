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
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/health"
)

const (
	// clockPollInterval is how often a worker with pending timers reads the wall clock, which may jump.
	clockPollInterval = time.Second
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
	jobs          jobs
	checkpointing bool
	pausing       bool

	queued, overdue atomic.Int64 // see Stats
}

// RunOnLeader fires the timers of a shard on its leader until ctx is done.
func (ws *Workers) RunOnLeader(ctx context.Context, shard uint32, log Log) {
	w := &worker{Options: &ws.o, shard: shard, log: log, logger: ws.o.Logger.With("shard", shard), results: make(chan func())}
	w.jobs = w.newJobs(ctx)
	defer ws.o.Health.Register(w.problems)()
	from, at, ok := w.start(ctx)
	if !ok {
		return
	}
	ws.mu.Lock()
	ws.running[shard] = w
	ws.mu.Unlock()
	defer func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		delete(ws.running, shard)
	}()
	w.core = newCore(from, ws.limits)
	background.Go(ctx, func() { w.follow(ctx, at, from.Offset) })
	w.run(ctx)
}

// start waits until the cluster can have timers and this node knows whether they are paused. It returns the results of
// readCheckpoint, or false if ctx is done.
func (w *worker) start(ctx context.Context) (cp checkpoint, at position.Position, ok bool) {
	for control, changed := w.Control(); !control.Enabled; control, changed = w.Control() {
		select {
		case <-changed:
		case <-ctx.Done():
			return cp, at, false
		}
	}
	ok = w.jobs.load.Retry(ctx, func() (err error) {
		limited, cancel := context.WithTimeout(ctx, metaTimeout)
		defer cancel()
		if err := w.Refresh(limited); err != nil {
			return fmt.Errorf("cannot check whether timers are paused: %w", err)
		}
		cp, at, err = readCheckpoint(ctx, w.log)
		return err
	})
	return cp, at, ok
}

// run steps the core whenever a result arrives, a timer is due or the control state changes.
func (w *worker) run(ctx context.Context) {
	wakeTimer := time.NewTimer(0)
	defer wakeTimer.Stop()
	for {
		var wait time.Duration
		var changed <-chan struct{}
		w.jobs.schedule.Retry(ctx, func() error {
			var control Control
			control, changed = w.Control()
			wait = w.step(ctx, control)
			return nil
		})
		if w.core.isDormant() {
			wakeTimer.Stop()
		} else {
			wakeTimer.Reset(wait)
		}
		w.markIdleJobs()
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
			background.Go(ctx, func() { w.pause(ctx, jump, control.Confirmed) })
		}
		return clockPollInterval
	}
	if l, ok := c.startLoad(now); ok {
		background.Go(ctx, func() { w.load(ctx, l) })
	}
	if !w.checkpointing {
		if cp, ok := c.startCheckpoint(wall); ok {
			w.checkpointing = true
			background.Go(ctx, func() { w.writeCheckpoint(ctx, cp) })
		}
	}
	if control.Paused {
		return clockPollInterval
	}
	if batch := c.startFiring(now); len(batch) > 0 {
		background.Go(ctx, func() { w.fireBatch(ctx, batch) })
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

// try runs a step once, and reports whether it succeeded. After a failure, it waits before it returns, because the core
// then starts the next attempt.
func try(ctx context.Context, job *background.Job, step func() error) (succeeded bool) {
	err := job.Do(ctx, step)
	if err != nil {
		_ = retry.Sleep(ctx, job.NextDelay()) // the caller checks ctx
	}
	return err == nil
}

// entries returns the entries of a batch of set events, and the recorded time of the first. It logs and skips a timer
// that cannot be decoded.
func (w *worker) entries(b event.Batch) (all []entry, recorded int64) {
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
	read := func() error {
		start := offset
		for b, err := range readAfter(ctx, w.log, spec, at, offset) {
			if err != nil {
				return err
			}
			w.jobs.follow.Advance()
			if b.Live {
				w.jobs.follow.Idle()
			}
			at, offset = b.Position, b.Position.Offset
			f := followBatch{offset: offset, live: b.Live}
			f.sets, f.recorded = w.entries(b)
			w.report(ctx, func() {
				now, wall := w.now()
				w.core.follow(f, now, wall)
			})
			if offset > start && w.jobs.follow.Err() != nil {
				return nil // the read has passed the point of failure, and only the end of a step records that
			}
		}
		return io.ErrUnexpectedEOF // the read has no end
	}
	for ctx.Err() == nil {
		w.jobs.follow.Retry(ctx, read)
	}
}

// load performs a load.
func (w *worker) load(ctx context.Context, l load) {
	spec := dueBetween(l.from.due, l.to)
	spec.Stale = true // this replica has applied l.upTo
	complete := try(ctx, w.jobs.load, func() error {
		for b, err := range logscan.Batches(ctx, w.log.Read, spec) {
			if err != nil {
				return err
			}
			w.jobs.load.Advance()
			found, _ := w.entries(b)
			w.report(ctx, func() {
				for _, e := range found {
					if l.wants(e) {
						w.core.add(e)
					}
				}
			})
			if b.Position.Offset >= l.upTo {
				break
			}
		}
		return nil
	})
	w.report(ctx, func() { w.core.finishLoad(complete) })
}

// fireBatch fires a batch. It delays the next one only if the whole batch has failed.
func (w *worker) fireBatch(ctx context.Context, batch []entry) {
	failed := batch
	try(ctx, w.jobs.fire, func() (err error) {
		failed, err = w.fire(ctx, batch)
		if len(failed) < len(batch) {
			return nil
		}
		return err
	})
	w.report(ctx, func() { w.core.finishFiring(failed) })
}

// writeCheckpoint appends a checkpoint. It retries the same one, because a checkpoint stays true.
func (w *worker) writeCheckpoint(ctx context.Context, cp checkpoint) {
	saved := w.jobs.checkpoint.Retry(ctx, func() error {
		data, err := json.Marshal(cp)
		if err != nil {
			return err
		}
		e := &event.Event{ID: rand.Text(), Type: CheckpointKey, ContentType: "application/json", Data: data}
		return submit(ctx, w.log, []*event.Commit{event.NewSystem(event.Cursors, CheckpointKey, event.Expect{}, e, nil)})[0]
	})
	w.report(ctx, func() {
		w.checkpointing = false
		if saved {
			w.core.checkpointSaved(cp)
		}
	})
}

// pause pauses all timers because the clock has jumped.
func (w *worker) pause(ctx context.Context, jump time.Duration, confirmed time.Time) {
	reason := "the clock is " + describe(jump) + " past the last checkpoint"
	limited, cancel := context.WithTimeout(ctx, metaTimeout)
	defer cancel()
	recorded := try(ctx, w.jobs.pause, func() error { return w.Pause(limited, reason, confirmed) })
	if control, _ := w.Control(); recorded && control.Paused {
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
