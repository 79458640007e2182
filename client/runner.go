package client

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// runner is a goroutine that receives frames and executes their tasks.
type runner struct {
	a       *attachment
	scratch scratch
	job     *job

	current  atomic.Pointer[job] // nil while waiting for a frame
	queued   atomic.Bool         // its job waits for other attachments, which is not a stall
	admitted chan bool           // receives the result of a wait at a gate

	// The fields below are owned by the watchdog.
	lastProgress int64
	idleTicks    int // watchdog ticks without progress
}

// job is a frame in progress. Results accumulate in the job, so that the watchdog can send them if its runner stalls.
type job struct {
	frame frame

	mu       sync.Mutex
	next     int // index of the next task
	out      outbox
	progress int64 // incremented whenever a task starts or ends
	shared   bool  // another runner has taken part, so the job must not be reused
}

// outbox holds results that are waiting to be sent, either encoded or by reference, depending on the connection.
type outbox struct {
	data    *[]byte // encoded results
	results []*handling.Result
	credit  int
}

func (o *outbox) empty() bool { return o.data == nil && len(o.results) == 0 }

// drop releases the buffer of results that will not be sent.
func (o *outbox) drop() {
	if o.data != nil {
		framePool.Put(o.data)
	}
}

// startRunner starts a runner. If j is not nil, the runner executes its remaining tasks before waiting for frames.
func (a *attachment) startRunner(j *job) {
	r := &runner{a: a, scratch: scratch{buffer: newResultBuffer(a.conn.retainsResults())}}
	r.admitted = make(chan bool, 1)
	r.scratch.report, r.scratch.logger = a.report, a.service.Logger
	r.scratch.strict = a.service.Strict
	r.scratch.started = a.service.started
	r.current.Store(j)
	a.mu.Lock()
	a.runners[r] = struct{}{}
	a.mu.Unlock()
	a.runnersWG.Add(1)
	go r.run(j)
}

// report logs a panic in user code.
func (a *attachment) report(p panicError) {
	a.service.Logger.Error("handler panicked", "kind", p.kind, "key", p.key, "in", p.where, "panic", p.value, "stack", string(p.stack))
}

// run finishes j, if it is not nil, and then executes frames until the connection closes or the runner is surplus.
func (r *runner) run(j *job) {
	a := r.a
	defer a.runnersWG.Done()
	if j != nil {
		r.finish(j)
	}
	for r.needed() {
		j := r.nextJob()
		if !a.next(&j.frame) {
			break
		}
		r.current.Store(j)
		r.finish(j)
	}
	a.mu.Lock()
	delete(a.runners, r)
	a.mu.Unlock()
}

// needed reports whether the runner should wait for another frame. There is a surplus after stalled runners have
// resumed.
func (r *runner) needed() bool {
	r.a.mu.Lock()
	defer r.a.mu.Unlock()
	return r.a.idle < r.a.service.Workers
}

// nextJob returns the job for the next frame, reusing the previous one if possible.
func (r *runner) nextJob() *job {
	r.a.mu.Lock()
	defer r.a.mu.Unlock()
	if r.job == nil || r.job.shared {
		r.job = &job{}
	}
	r.job.next = 0
	return r.job
}

// finish executes the remaining tasks of a job and sends the results.
func (r *runner) finish(j *job) {
	a := r.a
	defer r.current.Store(nil)
	r.queued.Store(true)
	admitted := a.gates.workers.enter(r)
	r.queued.Store(false)
	if !admitted {
		return
	}
	defer a.gates.workers.leave(r)
	for i := j.claim(); i >= 0; {
		result, credit := r.do(j, i)
		full := false
		if i, full = j.add(result, credit, r.scratch.buffer.retained); full {
			a.flush(j)
		}
	}
	a.flush(j)
}

// claim returns the index of the next task, or -1 if there is none.
func (j *job) claim() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.advance()
}

// advance is like claim, but j.mu must be held.
func (j *job) advance() int {
	j.progress++
	if j.next == len(j.frame.Tasks) {
		return -1
	}
	j.next++
	return j.next - 1
}

// add records a task's result, which may be nil, and claims the next task. full reports whether the results should be
// flushed.
func (j *job) add(r *handling.Result, credit int, retained bool) (next int, full bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	full = j.put(r, credit, retained)
	return j.advance(), full
}

// put adds a result to the outbox. j.mu must be held.
func (j *job) put(r *handling.Result, credit int, retained bool) (full bool) {
	switch o := &j.out; {
	case r == nil:
	case retained:
		o.results = append(o.results, r)
		o.credit += credit
		full = len(o.results) >= retainedResultTarget
	default:
		if o.data == nil {
			o.data = framePool.Get(0)
		}
		*o.data = wire.AppendResult(*o.data, r)
		o.credit += credit
		full = len(*o.data) >= resultTarget
	}
	return full
}

// flush sends the accumulated results of a job.
func (a *attachment) flush(j *job) {
	j.mu.Lock()
	out := j.out
	j.out = outbox{}
	j.mu.Unlock()
	if !out.empty() {
		a.send(&out)
	}
}

// watch is the watchdog. It replaces stalled runners, and sends Goodbye when a draining handler is idle.
func (a *attachment) watch(stop <-chan struct{}) {
	ticker := time.NewTicker(watchdogInterval)
	defer ticker.Stop()
	quiet := time.Duration(0)
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		busy := a.checkRunners()
		draining, serverDraining := a.drainState()
		if quiet += watchdogInterval; busy || !draining {
			quiet = 0
		}
		if quiet >= drainQuietPeriod || quiet > 0 && serverDraining {
			a.sendControl(true, "finished")
		}
	}
}

// drainState reports whether a drain has started, and whether the server has announced it.
func (a *attachment) drainState() (draining, serverDraining bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.draining, a.serverDraining
}

// checkRunners starts replacements for stalled runners, and reports whether any job is in progress.
func (a *attachment) checkRunners() (busy bool) {
	var hung, left []*job // left has one entry per new runner: its job, or nil if it only waits for frames
	a.mu.Lock()
	for r := range a.runners {
		j := r.current.Load()
		busy = busy || j != nil
		if j == nil || r.queued.Load() {
			r.idleTicks = 0
			continue
		}
		stalled := r.stalled(j)
		a.gates.releaseStalled(r)
		if !stalled || len(a.runners)+len(left) >= maxRunners {
			continue
		}
		hung = append(hung, j)
		if j.hasRemaining() {
			j.shared = true
			left = append(left, j)
		} else if a.idle == 0 {
			left = append(left, nil)
		}
	}
	a.mu.Unlock()
	for _, j := range hung {
		a.flush(j)
	}
	for _, j := range left {
		a.startRunner(j)
	}
	return busy
}

// stalled reports whether j has made no progress for two ticks. It returns true only once per stall.
func (r *runner) stalled(j *job) bool {
	j.mu.Lock()
	moved := j.progress
	j.mu.Unlock()
	if moved != r.lastProgress {
		r.lastProgress, r.idleTicks = moved, 0
		return false
	}
	r.idleTicks++
	return r.idleTicks == stallTicks
}

// hasRemaining reports whether the job has tasks that no runner has claimed yet.
func (j *job) hasRemaining() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.next < len(j.frame.Tasks)
}
