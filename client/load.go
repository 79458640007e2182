package client

import (
	"sync"

	"github.com/gesta-db/gesta/api/handling"
)

// multipartTask is a task whose events span several frames. Its parts are executed in order, by one runner at a time.
type load struct {
	session uint64

	mu    sync.Mutex
	parts []*handling.Task
	busy  bool
	ended bool // the session was evicted, so no more parts will arrive

	// The fields below are owned by the runner that set busy.
	current *handling.Task
	first   handling.Task
	kind    kindWorker
	held    any
	lost    bool // the handler has no copy of the entity
	err     error
	started bool
}

// add queues a copy of a part, because the part may be executed after its frame has been reused.
func (l *load) add(t *handling.Task) {
	p := *t
	p.Events = append([][]byte(nil), t.Events...)
	p.Commands = make([]*handling.Command, len(t.Commands))
	for i, c := range t.Commands {
		own := *c
		if c.Payload != nil {
			payload := *c.Payload
			own.Payload = &payload
		}
		p.Commands[i] = &own
	}
	l.mu.Lock()
	l.parts = append(l.parts, &p)
	l.mu.Unlock()
}

// next returns the next part, or nil if there is none or another runner is executing the task. mine is true if the
// caller executed the previous part.
func (l *load) next(mine bool) *handling.Task {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.busy && !mine {
		return nil
	}
	if l.ended {
		l.abandon()
	}
	if l.busy = len(l.parts) > 0; !l.busy {
		return nil
	}
	p := l.parts[0]
	l.parts = l.parts[1:]
	return p
}

// end cancels the task. Its state is discarded as soon as no runner is executing it.
func (l *load) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended = true; !l.busy {
		l.abandon()
	}
}

// abandon discards the queued parts and the entity copy. l.mu must be held.
func (l *load) abandon() {
	l.parts = nil
	if l.held != nil {
		l.kind.abandon(l.held)
		l.held = nil
	}
}

func (w *worker) doLoad(d *desk, l *load) (r *handling.Result, credit int) {
	for p := l.next(false); p != nil; p = l.next(true) {
		l.current = p
		w.part(d, l, p)
		if !p.More {
			r, credit = l.finish(d, p), max(1, len(p.Commands))
		}
	}
	return r, credit
}

// part folds the events of one part.
func (w *worker) part(d *desk, l *load, p *handling.Task) {
	if !l.started {
		l.started, l.first = true, *p
		if l.kind = w.kinds[p.Kind]; l.kind == nil {
			l.err = errNotServed(p)
			return
		}
		l.held, l.err = l.kind.begin(d, p)
		l.lost = l.held == nil && l.err == nil
	}
	if l.err != nil || l.lost {
		return
	}
	if l.err = l.kind.fold(d, l.held, p.Events); l.err != nil {
		l.kind.abandon(l.held)
	}
}

// finish decides the commands of the last part.
func (l *load) finish(d *desk, p *handling.Task) *handling.Result {
	d.answer = d.answer.begin(p.ID)
	switch {
	case l.err != nil:
		return d.answer.failed(l.err)
	case l.lost:
		return d.answer.missing()
	}
	t := l.first
	t.StateAt, t.WantState, t.Commands = max(t.StateAt, p.StateAt), t.WantState || p.WantState, p.Commands
	t.EveryState = t.EveryState || p.EveryState
	return l.kind.finish(d, l.held, &t, d.answer)
}
