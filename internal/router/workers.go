package router

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
)

const (
	// transferWaitTimeout limits how long a planned leadership transfer waits for the shard's workers.
	transferWaitTimeout = time.Second
	// resumeDelay is the delay after the last transfer attempt before the workers restart on a shard that this node
	// still leads. It is a few times the duration of an attempt.
	resumeDelay = 3 * time.Second
)

// workerSupervisor starts and stops workers as this node gains and loses the leadership of shards.
type workerSupervisor struct {
	runner background.Runner

	mu      sync.Mutex
	workers []*worker
	terms   map[uint32]*term // by shard
	closed  bool
}

// worker is a function registered with RegisterWorker.
type worker struct {
	name    string
	problem health.Code
	work    func(context.Context, LeaderHandle)
	last    map[uint32]*run // the latest run by shard; the next one waits for it
}

// term is one term in which this node leads a shard.
type term struct {
	shard   uint32
	number  uint64 // the Raft term
	replica Replica

	ctx             context.Context
	cancel          context.CancelFunc
	runs            []*run
	firstTransferAt time.Time   // time of the first transfer attempt, or zero
	lastTransferAt  time.Time   // time of the latest transfer attempt
	resume          *time.Timer // restarts the workers if the transfer fails
}

// run is the execution of one worker in one term.
type run struct {
	token atomic.Pointer[event.FencingToken] // replaced at each restart; nil until the worker starts
	done  chan struct{}
}

// fence rejects the worker's further writes. Its context must be canceled first, or it could restart with a new token.
func (r *run) fence() {
	if token := r.token.Load(); token != nil {
		token.Revoke()
	}
}

// ended reports whether the worker has returned.
func (r *run) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// RegisterWorker registers a worker that runs for every shard that this node leads, each in its own goroutine. It
// starts once the leader serves appends: immediately for shards that are already led, and again in every later term.
//
// The worker's context is canceled when leadership is lost, before it is transferred, and before the node stops. The
// worker may then still write its checkpoint through its LeaderHandle. It is given at most a second, after which the
// LeaderHandle rejects writes. A worker never runs twice concurrently for the same shard.
//
// Package background restarts the worker after a panic, and reports it with the given problem code.
func (r *Router) RegisterWorker(name string, problem health.Code, work func(context.Context, LeaderHandle)) {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	w := &worker{name: name, problem: problem, work: work, last: map[uint32]*run{}}
	l.workers = append(l.workers, w)
	for _, t := range l.terms {
		if t.firstTransferAt.IsZero() && !l.closed {
			l.start(t, w)
		}
	}
}

// Workers returns the names of the registered workers.
func (r *Router) Workers() (names []string) {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.workers {
		names = append(names, w.name)
	}
	return names
}

// SetLeaderTerm records that the local replica leads a shard in the given term, or no longer leads it if the term is 0.
// It does not block.
func (r *Router) SetLeaderTerm(shard uint32, replica Replica, number uint64) {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.terms[shard]; t != nil {
		t.stop()
		t.fence()
		delete(l.terms, shard)
	}
	if number != 0 && !l.closed {
		t := &term{shard: shard, number: number, replica: replica}
		l.terms[shard] = t
		l.startAll(t)
	}
}

// Yield stops a shard's workers ahead of a leadership transfer. It reports whether the transfer may proceed, because
// the workers have returned or their time is up. It does not block. Call it until it returns true, and again before
// every further attempt.
func (r *Router) Yield(shard uint32) bool {
	l := &r.leads
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.terms[shard]
	if t == nil || len(l.workers) == 0 {
		return true
	}
	t.stop()
	if t.lastTransferAt = time.Now(); t.firstTransferAt.IsZero() {
		t.firstTransferAt = t.lastTransferAt
	}
	t.resume = time.AfterFunc(resumeDelay, func() { l.resume(t) })
	if t.busy() && time.Since(t.firstTransferAt) < transferWaitTimeout {
		return false
	}
	t.fence()
	return true
}

// Drain stops the workers of all shards and prevents new ones from starting. It waits for them as long as a leadership
// transfer would, or until ctx is done.
func (r *Router) Drain(ctx context.Context) {
	l := &r.leads
	ctx, cancel := context.WithTimeout(ctx, transferWaitTimeout)
	defer cancel()
	for _, run := range l.close() {
		select {
		case <-run.done:
		case <-ctx.Done():
		}
		run.fence()
	}
}

// close cancels all workers, prevents new ones from starting, and returns the runs to wait for.
func (l *workerSupervisor) close() (runs []*run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, t := range l.terms {
		t.stop()
		runs = append(runs, t.runs...)
	}
	return runs
}

// startAll starts all workers for a term. The caller must hold l.mu.
func (l *workerSupervisor) startAll(t *term) {
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.runs, t.firstTransferAt = nil, time.Time{}
	for _, w := range l.workers {
		l.start(t, w)
	}
}

// start starts a worker for a term, once its previous run for the shard has finished. The caller must hold l.mu.
func (l *workerSupervisor) start(t *term, w *worker) {
	before, termCtx := w.last[t.shard], t.ctx
	r := &run{done: make(chan struct{})}
	w.last[t.shard], t.runs = r, append(t.runs, r)
	attempt := func(ctx context.Context) {
		token := &event.FencingToken{Term: t.number}
		defer token.Revoke()
		r.token.Store(token)
		if termCtx.Err() == nil { // otherwise fence may have missed the token
			w.work(ctx, LeaderHandle{Shard: t.shard, Term: t.number, replica: t.replica, token: token})
		}
	}
	go func() {
		defer close(r.done)
		if before != nil {
			<-before.done
		}
		l.runner.Run(termCtx, background.Worker{Name: w.name, Shard: t.shard, Problem: w.problem}, attempt)
	}()
}

// resume restarts the workers of a term after a failed leadership transfer.
func (l *workerSupervisor) resume(t *term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.terms[t.shard] == t && !l.closed && time.Since(t.lastTransferAt) >= resumeDelay {
		t.fence() // the old runs have had their time to finish
		l.startAll(t)
	}
}

// stop cancels the term's workers.
func (t *term) stop() {
	t.cancel()
	if t.resume != nil {
		t.resume.Stop()
	}
}

// fence rejects all further writes of the term's workers.
func (t *term) fence() {
	for _, r := range t.runs {
		r.fence()
	}
}

// busy reports whether any worker of the term has not returned yet.
func (t *term) busy() bool {
	return slices.ContainsFunc(t.runs, func(r *run) bool { return !r.ended() })
}
