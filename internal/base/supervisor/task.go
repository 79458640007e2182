package supervisor

import (
	"context"
	"log/slog"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// Config describes the work of a Task.
type Config struct {
	// Kind names the kind of resource in log messages, for example "source".
	Kind   string
	Logger *slog.Logger
	// Paused makes the task a placeholder that never runs. None of the functions below is called.
	Paused bool
	// Work creates a worker, publishes it with Task.Set and runs it until ctx is done. If it returns an error earlier,
	// it is called again after the next delay of Backoff. A panic cancels ctx; see errs.Contain.
	Work    func(ctx context.Context) error
	Backoff retry.Backoff
	// Panicked, if not nil, is called once Work has returned after a panic.
	Panicked func(cause error)
	// Stopped, if not nil, is called when the task has stopped permanently.
	Stopped func()
}

// Task runs a worker of type W for one version of a definition. Embed it in the type that a Group holds. It is safe for
// concurrent use.
type Task[W any] struct {
	lifecycle
	worker *W // guarded by mu; nil if no worker is running
}

// lifecycle is the part of a Task that does not depend on the worker's type.
type lifecycle struct {
	panics *errs.Supervisor
	run    func(ctx context.Context)
	cancel context.CancelFunc // set by start, and used only by the reconcile loop
	done   chan struct{}      // closed when run has returned

	paused bool

	mu       sync.Mutex
	running  bool          // a worker has been published
	failure  error         // the last error passed to Set
	retiring bool          // the task is about to be replaced or removed
	changed  chan struct{} // closed and replaced whenever the task's state changes
}

// NewTask returns a task that has not been started. The Group starts it.
func NewTask[W any](c Config) *Task[W] {
	t := &Task[W]{}
	t.panics, t.paused = errs.NewSupervisor(c.Logger), c.Paused
	t.done, t.changed = make(chan struct{}), make(chan struct{})
	t.run = func(ctx context.Context) {
		t.panics.Run(ctx, func(ctx context.Context) { t.keepRunning(ctx, &c) })
		if c.Stopped != nil {
			c.Stopped()
		}
	}
	return t
}

// keepRunning calls c.Work until ctx is done, which includes a panic.
func (t *Task[W]) keepRunning(ctx context.Context, c *Config) {
	defer func() {
		t.Set(nil, nil)
		if cause := t.Panic(); cause != nil && c.Panicked != nil {
			c.Panicked(cause)
		}
	}()
	defer errs.Contain(ctx)
	for backoff := c.Backoff; ; {
		err := c.Work(ctx)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		delay := backoff.Next()
		c.Logger.Error(c.Kind+" failed; retrying", "error", err, "in", delay.String())
		t.Set(nil, err)
		if retry.Sleep(ctx, delay) != nil {
			return
		}
	}
}

// Set publishes the running worker, which may be nil, and an error that keeps it from starting or making progress.
func (t *Task[W]) Set(worker *W, failure error) {
	t.update(func() { t.worker, t.running, t.failure = worker, worker != nil, failure })
}

// Worker returns the values last passed to Set. After a panic, it returns no worker and the panic. Both results are nil
// while the task is paused, starting or stopped.
func (t *Task[W]) Worker() (*W, error) {
	if cause := t.Panic(); cause != nil {
		return nil, cause
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.worker, t.failure
}

// Panic returns the panic that has stopped the task, or nil if there is none.
func (l *lifecycle) Panic() error { return l.panics.Err() }

// Guard calls f on behalf of the task from another goroutine. A panic in f stops the task and is returned as an error.
func (l *lifecycle) Guard(f func() error) error {
	err := l.panics.Guard(f)
	if errs.AsPanic(err) != nil {
		l.update(func() {})
	}
	return err
}

// Resume restarts the task if a panic has stopped it.
func (l *lifecycle) Resume() { l.panics.Resume() }

func (l *lifecycle) base() *lifecycle { return l }

// update calls change with mu held, and wakes the callers of Group.Do.
func (l *lifecycle) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	close(l.changed)
	l.changed = make(chan struct{})
}

// settled reports whether the task is neither starting nor about to be replaced. The channel is closed when that may
// have changed.
func (l *lifecycle) settled() (bool, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.retiring && (l.paused || l.running || l.failure != nil || l.Panic() != nil), l.changed
}

// start runs the task in a new goroutine until ctx is done or cancel is called.
func (l *lifecycle) start(ctx context.Context) {
	ctx, l.cancel = context.WithCancel(ctx)
	if l.paused {
		close(l.done)
		return
	}
	go func() {
		defer close(l.done)
		l.run(ctx)
	}()
}
