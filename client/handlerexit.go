package client

import (
	"errors"
	"runtime/debug"

	"github.com/gesta-db/gesta/api/handling"
)

// User code can call runtime.Goexit, for example through t.FailNow or an unexpected call to a mock. This is treated
// like a panic, except that the runner's goroutine exits and a new runner replaces it.

// errExited is the failure of a task in which user code called runtime.Goexit.
var errExited = errors.New("handler called runtime.Goexit (for example through t.FailNow)")

// do executes the task with the given index in j. It returns the result and the flow-control credit to give back to the
// server. It does not return if user code calls runtime.Goexit.
func (r *runner) do(j *job, task int) (result *handling.Result, credit int) {
	kindGate, creditGate := r.a.gates.kinds[j.frame.kindOf(task)], r.a.gates.credit
	defer kindGate.leave(r)
	defer creditGate.leave(r)
	admitted := kindGate.enter(r) && creditGate.enter(r)
	if !admitted {
		return nil, 0
	}
	returned := false
	defer func() {
		if !returned {
			r.exit(j, task)
		}
	}()
	result, credit = r.a.worker.do(&r.scratch, &j.frame, task)
	returned = true
	return result, credit
}

// exit fails the task that called runtime.Goexit, and starts a new runner for the rest of the job.
func (r *runner) exit(j *job, task int) {
	a, t := r.a, j.frame.Tasks[task]
	a.report(panicError{t.Kind, t.Key, "Decide or Fold", errExited, debug.Stack()})
	result, credit := a.worker.exited(&r.scratch, &j.frame, task)
	j.mu.Lock()
	j.put(result, credit, r.scratch.buffer.retained)
	j.mu.Unlock()
	a.flush(j)
	a.startRunner(j)
	a.mu.Lock()
	delete(a.runners, r)
	a.mu.Unlock()
}

// exited returns the result of a task that called runtime.Goexit, or nil if more parts of the task are still to come.
func (w *worker) exited(d *scratch, f *frame, task int) (r *handling.Result, credit int) {
	t := f.Tasks[task]
	if l := f.multipart(task); l != nil {
		return l.exited(w, d)
	}
	if d.copy != nil {
		w.kinds[t.Kind].abandon(d.copy)
		d.copy = nil
	}
	return d.buffer.exited(len(t.Commands)), max(1, len(t.Commands))
}

// exited discards the partially loaded copy after runtime.Goexit, and consumes the remaining parts.
func (mt *multipartTask) exited(w *worker, d *scratch) (r *handling.Result, credit int) {
	mt.mu.Lock()
	part := mt.current
	if mt.err = errExited; mt.copy != nil {
		mt.kind.abandon(mt.copy)
		mt.copy = nil
	}
	mt.busy = false
	mt.mu.Unlock()
	if part.More {
		return w.doParts(d, mt)
	}
	if d.buffer.TaskID != part.ID {
		d.buffer = d.buffer.reset(part.ID)
	}
	return d.buffer.exited(len(part.Commands)), max(1, len(part.Commands))
}

// exited sets the result of a task that called runtime.Goexit. Earlier decisions stand, and later commands are returned
// for a retry on an intact copy.
func (rb *resultBuffer) exited(commands int) *handling.Result {
	n := len(rb.Decisions)
	if n == 0 {
		return rb.failed(errExited)
	}
	rb.Decisions[n-1] = failedDecision(errExited)
	for range commands - n {
		rb.Decisions = append(rb.Decisions, retryDecision(minRetryDelay, "the previous command invalidated the entity's state"))
	}
	rb.Kept, rb.State = false, nil
	return &rb.Result
}
