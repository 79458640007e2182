package supervisor

import (
	"context"
	"sync"
	"time"
)

// Loop describes one reconcile loop. Except for BeforeStop, its functions are called from the goroutine of Group.Run.
type Loop[K comparable, D any, M Member] struct {
	// Plan returns the desired state.
	Plan func() Plan[K, D]
	// Keep reports whether a task can continue under the given definition. Otherwise, the task is replaced.
	Keep func(task M, next D) bool
	// BeforeStop, if not nil, is called concurrently for the tasks that will be replaced, while they still run.
	BeforeStop func(task M, next D)
	// New returns the task for a definition. previous is the stopped task that it replaces, or nil. All new tasks are
	// created before the first of them starts.
	New func(key K, definition D, previous M) M
	// Monitor, if not nil, runs each step of the loop, and can thus detect one that hangs. It skips the step and returns
	// false only if ctx is done.
	Monitor func(ctx context.Context, step func() error) bool
}

// do runs a step of the loop.
func (l *Loop[K, D, M]) do(ctx context.Context, step func()) {
	if l.Monitor == nil {
		step()
		return
	}
	l.Monitor(ctx, func() error {
		step()
		return nil
	})
}

// plan returns the desired state. Its Outdated runs as a step, because it may read files.
func (l *Loop[K, D, M]) plan(ctx context.Context) Plan[K, D] {
	p := l.Plan()
	if check := p.Outdated; check != nil {
		p.Outdated = func() (outdated bool) {
			l.do(ctx, func() { outdated = check() })
			return outdated
		}
	}
	return p
}

// Plan is the desired state of a reconcile loop.
type Plan[K comparable, D any] struct {
	// Want holds the definition of each task that should exist.
	Want map[K]D
	// Version is the resource version from which Want was derived.
	Version uint64
	// Resources and Placement are closed when the definitions or their assignment to shards change. Both may be nil.
	Resources, Placement <-chan struct{}
	// Outdated, if not nil, is polled to detect a change for which there is no channel.
	Outdated func() bool
}

// pollInterval is how often Plan.Outdated is called.
const pollInterval = time.Second

// Run keeps a share of the group's tasks in line with the loop's plan until ctx is done, and then stops them.
func (g *Group[K, D, M]) Run(ctx context.Context, loop Loop[K, D, M]) {
	in := &inbox{requests: make(chan syncRequest), closed: make(chan struct{})}
	g.mu.Lock()
	if g.loops == nil {
		g.loops = map[*inbox]bool{}
	}
	g.loops[in] = true
	g.mu.Unlock()
	own := map[K]M{}
	defer func() {
		g.mu.Lock()
		delete(g.loops, in)
		g.mu.Unlock()
		close(in.closed)
		retire(own)
		stop(own)
		g.swap(own, nil)
	}()
	for pending := (chan struct{})(nil); ctx.Err() == nil; {
		var plan Plan[K, D]
		loop.do(ctx, func() {
			plan = loop.plan(ctx)
			g.reconcile(ctx, &loop, own, plan.Want)
		})
		if pending != nil {
			close(pending)
		}
		pending = plan.waitForChange(ctx, in.requests)
	}
}

// reconcile stops the tasks in own that are obsolete or have changed, starts the missing ones, and updates own.
func (g *Group[K, D, M]) reconcile(ctx context.Context, loop *Loop[K, D, M], own map[K]M, want map[K]D) {
	old := map[K]M{}
	for key, m := range own {
		if d, wanted := want[key]; !wanted || !loop.Keep(m, d) {
			old[key] = m
		}
	}
	retire(old)
	var prepared sync.WaitGroup
	for key, m := range old {
		if d, wanted := want[key]; wanted && loop.BeforeStop != nil {
			prepared.Go(func() { _ = m.base().Guard(func() error { loop.BeforeStop(m, d); return nil }) })
		}
	}
	prepared.Wait()
	stop(old)
	next := map[K]M{}
	defer g.replace(ctx, own, old, next) // also if New panics, because a task releases its resources when it stops
	for key, d := range want {
		_, replaced := old[key]
		if _, exists := own[key]; !exists || replaced {
			next[key] = loop.New(key, d, old[key])
		}
	}
}

// replace removes the stopped tasks in old, starts those in next, and updates own.
func (g *Group[K, D, M]) replace(ctx context.Context, own, old, next map[K]M) {
	g.swap(old, next)
	for key := range old {
		delete(own, key)
	}
	for key, m := range next {
		m.base().start(ctx)
		own[key] = m
	}
}

// retire marks tasks as about to stop, which makes Group.Do wait for their replacements.
func retire[K comparable, M Member](tasks map[K]M) {
	for _, m := range tasks {
		l := m.base()
		l.update(func() { l.retiring = true })
	}
}

// stop cancels tasks and waits until all of them have stopped.
func stop[K comparable, M Member](tasks map[K]M) {
	for _, m := range tasks {
		m.base().cancel()
	}
	for _, m := range tasks {
		<-m.base().done
	}
}

// waitForChange blocks until the plan is out of date or ctx is done, and answers sync requests meanwhile. If a request
// finds the plan out of date, it returns that request's channel, which the caller must close after the next reconcile.
func (p *Plan[K, D]) waitForChange(ctx context.Context, requests <-chan syncRequest) (pending chan struct{}) {
	var ticks <-chan time.Time
	if p.Outdated != nil {
		ticker := time.NewTicker(pollInterval)
		defer ticker.Stop()
		ticks = ticker.C
	}
	for !p.stale() {
		select {
		case q := <-requests:
			if p.Version < q.version || p.stale() {
				return q.done
			}
			close(q.done)
		case <-ticks:
		case <-p.Resources:
		case <-p.Placement:
		case <-ctx.Done():
			return nil
		}
	}
	select { // continuous changes must not starve a request
	case q := <-requests:
		return q.done
	default:
		return nil
	}
}

// stale reports whether anything that the plan was derived from has changed.
func (p *Plan[K, D]) stale() bool {
	return isClosed(p.Resources) || isClosed(p.Placement) || p.Outdated != nil && p.Outdated()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// inbox passes sync requests to a reconcile loop.
type inbox struct {
	requests chan syncRequest
	closed   chan struct{} // closed when the loop ends
}

// syncRequest asks a loop to close done once it runs a current plan of at least the given version.
type syncRequest struct {
	version uint64
	done    chan struct{}
}

// sync sends a request and waits until it is answered, the loop ends or ctx is done.
func (in *inbox) sync(ctx context.Context, version uint64) {
	q := syncRequest{version, make(chan struct{})}
	select {
	case in.requests <- q:
	case <-in.closed:
	case <-ctx.Done():
	}
	select {
	case <-q.done:
	case <-in.closed:
	case <-ctx.Done():
	}
}
