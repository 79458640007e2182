package client

import (
	"errors"
	"runtime/debug"

	"github.com/gesta-db/gesta/api/handling"
)

// The user's code may end its goroutine, as t.FailNow does, or a mock that was not expected. That is a failure like a
// panic; but the runner ends with it, and another takes its place.

var errExited = errors.New("handler called runtime.Goexit (for example through t.FailNow)")

// do does a job's task. When the user's code ends the goroutine, it does not return.
func (r *runner) do(j *job, task int) (result *handling.Result, credit int) {
	returned := false
	defer func() {
		if !returned {
			r.exit(j, task)
		}
	}()
	result, credit = r.a.worker.do(&r.desk, &j.frame, task)
	returned = true
	return result, credit
}

// exit answers the task that ended the runner, and has another one go on.
func (r *runner) exit(j *job, task int) {
	a, t := r.a, j.frame.Tasks[task]
	a.report(panicked{t.Kind, t.Key, "Decide or Fold", errExited, debug.Stack()})
	result, credit := a.worker.exited(&r.desk, &j.frame, task)
	j.mu.Lock()
	j.put(result, credit, r.desk.answer.lasting)
	j.mu.Unlock()
	a.flush(j)
	a.startRunner(j)
	a.mu.Lock()
	delete(a.runners, r)
	a.mu.Unlock()
}

// exited gives the result of a task that ended its goroutine; nil when more of it is to come.
func (w *worker) exited(d *desk, f *frame, task int) (r *handling.Result, credit int) {
	t := f.Tasks[task]
	if l := f.load(task); l != nil {
		return l.exited(w, d)
	}
	if d.copy != nil {
		w.kinds[t.Kind].abandon(d.copy)
		d.copy = nil
	}
	return d.answer.exited(len(t.Commands)), max(1, len(t.Commands))
}

// exited goes on with the parts of a load: what has come of it is lost.
func (l *load) exited(w *worker, d *desk) (r *handling.Result, credit int) {
	l.mu.Lock()
	part := l.current
	if l.err = errExited; l.held != nil {
		l.kind.abandon(l.held)
		l.held = nil
	}
	l.busy = false
	l.mu.Unlock()
	if part.More {
		return w.doLoad(d, l)
	}
	if d.answer.TaskID != part.ID {
		d.answer = d.answer.begin(part.ID)
	}
	return d.answer.exited(len(part.Commands)), max(1, len(part.Commands))
}

// exited makes it the answer to a task that ended its goroutine. What was decided before stands; what follows is wanted
// again, on a copy that is whole.
func (a *answer) exited(commands int) *handling.Result {
	n := len(a.Decisions)
	if n == 0 {
		return a.failed(errExited)
	}
	a.Decisions[n-1] = failedDecision(errExited)
	for range commands - n {
		a.Decisions = append(a.Decisions, later(leastRetry, "the previous command invalidated the entity's state"))
	}
	a.Kept, a.State = false, nil
	return &a.Result
}
