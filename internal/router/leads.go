package router

import (
	"context"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

const (
	// handoverWait bounds how long a planned handover of the leadership waits for the workers of the shard.
	handoverWait = time.Second
	// resumeAfter is how long after the last try to hand it over the workers of a shard begin again that is still led
	// here: some times as long as a try takes.
	resumeAfter = 3 * time.Second
	// stuckAfter is how long the work of a term that is over may go on before it is worth a line in the log.
	stuckAfter = 10 * time.Second
)

// leads runs the workers of the shards that this node leads.
type leads struct {
	log      *slog.Logger
	panicked func()

	mu      sync.Mutex
	workers []*worker
	terms   map[uint32]*term
	closed  bool
}

// worker is what Leads was given.
type worker struct {
	work func(context.Context, Lead)
	last map[uint32]*run // by shard: the next one waits for it
}

// term is a shard that is led here, in one term.
type term struct {
	shard   uint32
	number  uint64
	replica Replica

	ctx     context.Context
	end     context.CancelFunc
	runs    []*run
	yielded time.Time   // when it was first to be handed over; zero: it is not
	tried   time.Time   // when it was last to be
	resume  *time.Timer // begins the workers again when the handover came to nothing
}

// run is one worker in one term.
type run struct {
	tenure event.Tenure
	done   chan struct{}
}

func (r *run) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// Leads runs work for every shard that this node leads, in a goroutine of its own for each, from the moment that the
// shard serves appends in the leader's term: at once for those that it leads already, and again in each later term.
//
// Its context ends when the leadership is lost, and before it is handed over or the node stops. Then work may still
// write where it is, through its Lead, and is waited for: for a second at most, after which the Lead writes nothing
// more. One worker never runs twice at a time for one shard. A panic ends only the work that it comes from, until the
// next term.
func (r *Router) Leads(work func(context.Context, Lead)) {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	w := &worker{work: work, last: map[uint32]*run{}}
	l.workers = append(l.workers, w)
	for _, t := range l.terms {
		if t.yielded.IsZero() && !l.closed {
			l.start(t, w)
		}
	}
}

// Leading notes that the replica here leads a shard, from now on, in a term; 0: it no longer does. It does not block.
func (r *Router) Leading(shard uint32, replica Replica, number uint64) {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.terms[shard]; t != nil {
		t.stop()
		t.cut()
		delete(l.terms, shard)
	}
	if number != 0 && !l.closed {
		t := &term{shard: shard, number: number, replica: replica}
		l.terms[shard] = t
		l.begin(t)
	}
}

// Yield ends the work for a shard whose leadership is to be handed over, and reports whether it may be: the workers
// have returned, or had their time. It does not block, and is to be called again until then, and before each further
// try.
func (r *Router) Yield(shard uint32) bool {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.terms[shard]
	if t == nil || len(l.workers) == 0 {
		return true
	}
	t.stop()
	if t.tried = time.Now(); t.yielded.IsZero() {
		t.yielded = t.tried
	}
	t.resume = time.AfterFunc(resumeAfter, func() { l.resume(t) })
	if t.busy() && time.Since(t.yielded) < handoverWait {
		return false
	}
	t.cut()
	return true
}

// Drain ends the work beside all leaders here. It waits for it as a handover does, or until ctx ends; none begins
// later.
func (r *Router) Drain(ctx context.Context) {
	l := &r.leads
	ctx, cancel := context.WithTimeout(ctx, handoverWait)
	defer cancel()
	for _, run := range l.close() {
		select {
		case <-run.done:
		case <-ctx.Done():
		}
		run.tenure.End()
	}
}

func (l *leads) close() (runs []*run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, t := range l.terms {
		t.stop()
		runs = append(runs, t.runs...)
	}
	return runs
}

// begin starts all workers in a term. l.mu is held.
func (l *leads) begin(t *term) {
	t.ctx, t.end = context.WithCancel(context.Background())
	t.runs, t.yielded = nil, time.Time{}
	for _, w := range l.workers {
		l.start(t, w)
	}
}

// start starts a worker in a term, after what it still does for the shard since an earlier one. l.mu is held.
func (l *leads) start(t *term, w *worker) {
	before, ctx := w.last[t.shard], t.ctx
	r := &run{done: make(chan struct{})}
	r.tenure.Term = t.number
	w.last[t.shard], t.runs = r, append(t.runs, r)
	go func() {
		defer close(r.done)
		defer r.tenure.End()
		l.await(before, t)
		if ctx.Err() == nil {
			l.run(ctx, w, Lead{Shard: t.shard, Term: t.number, replica: t.replica, tenure: &r.tenure})
		}
	}()
}

// await waits for what a worker still does since an earlier term, and says so when that takes long.
func (l *leads) await(before *run, t *term) {
	if before == nil {
		return
	}
	select {
	case <-before.done:
	case <-time.After(stuckAfter):
		l.log.Warn("shard worker from the previous term is still running; waiting for it to stop",
			"shard", t.shard, "ended_term", before.tenure.Term, "term", t.number)
		<-before.done
	}
}

// run keeps a panic of the work from the rest of the node.
func (l *leads) run(ctx context.Context, w *worker, lead Lead) {
	defer func() {
		if why := recover(); why != nil {
			l.log.Error("shard worker panicked; it will restart after the next leader change",
				"shard", lead.Shard, "term", lead.Term, "panic", why, "stack", string(debug.Stack()))
			l.panicked()
		}
	}()
	w.work(ctx, lead)
}

// resume begins the workers again in a term that was to end by a handover, and did not.
func (l *leads) resume(t *term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.terms[t.shard] == t && !l.closed && time.Since(t.tried) >= resumeAfter {
		t.cut() // those that were asked to end have had their time
		l.begin(t)
	}
}

// stop asks the workers of a term to end.
func (t *term) stop() {
	t.end()
	if t.resume != nil {
		t.resume.Stop()
	}
}

// cut lets them write nothing more.
func (t *term) cut() {
	for _, r := range t.runs {
		r.tenure.End()
	}
}

func (t *term) busy() bool {
	return slices.ContainsFunc(t.runs, func(r *run) bool { return !r.ended() })
}
