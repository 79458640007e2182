package client

import (
	"sync"

	"github.com/gesta-db/gesta/api/handling"
)

// multipartTask is a task whose events span several frames. Its parts are executed in order, by one runner at a time.
type multipartTask struct {
	session  uint64
	kindName string

	mu    sync.Mutex
	parts []*handling.Task
	busy  bool
	ended bool // the session was evicted, so no more parts will arrive

	// The fields below are owned by the runner that set busy.
	current *handling.Task
	first   handling.Task
	kind    kindWorker
	copy    any
	missing bool // the handler has no copy of the entity
	err     error
	started bool
}

// add queues a copy of a part, because the part may be executed after its frame has been reused.
func (mt *multipartTask) add(t *handling.Task) {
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
	mt.mu.Lock()
	mt.parts = append(mt.parts, &p)
	mt.mu.Unlock()
}

// next returns the next part, or nil if there is none or another runner is executing the task. mine is true if the
// caller executed the previous part.
func (mt *multipartTask) next(mine bool) *handling.Task {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	if mt.busy && !mine {
		return nil
	}
	if mt.ended {
		mt.abandon()
	}
	if mt.busy = len(mt.parts) > 0; !mt.busy {
		return nil
	}
	p := mt.parts[0]
	mt.parts = mt.parts[1:]
	return p
}

// end cancels the task. Its state is discarded as soon as no runner is executing it.
func (mt *multipartTask) end() {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	if mt.ended = true; !mt.busy {
		mt.abandon()
	}
}

// abandon discards the queued parts and the entity copy. mt.mu must be held.
func (mt *multipartTask) abandon() {
	mt.parts = nil
	if mt.copy != nil {
		mt.kind.abandon(mt.copy)
		mt.copy = nil
	}
}

// doParts executes the queued parts of a multipart task. The result is nil unless the last part was among them.
func (w *worker) doParts(d *scratch, l *multipartTask) (r *handling.Result, credit int) {
	for p := l.next(false); p != nil; p = l.next(true) {
		l.current = p
		w.foldPart(d, l, p)
		if !p.More {
			r, credit = l.finish(d, p), max(1, len(p.Commands))
		}
	}
	return r, credit
}

// foldPart folds the events of one part.
func (w *worker) foldPart(d *scratch, l *multipartTask, p *handling.Task) {
	if !l.started {
		l.started, l.first = true, *p
		if l.kind = w.kinds[p.Kind]; l.kind == nil {
			l.err = errNotServed(p)
			return
		}
		l.copy, l.err = l.kind.begin(d, p)
		l.missing = l.copy == nil && l.err == nil
	}
	if l.err != nil || l.missing {
		return
	}
	if l.err = l.kind.fold(d, l.copy, p.Events); l.err != nil {
		l.kind.abandon(l.copy)
	}
}

// finish decides the commands of the last part.
func (mt *multipartTask) finish(d *scratch, p *handling.Task) *handling.Result {
	d.buffer = d.buffer.reset(p.ID)
	switch {
	case mt.err != nil:
		return d.buffer.failed(mt.err)
	case mt.missing:
		return d.buffer.missing()
	}
	t := mt.first
	t.StateAt, t.WantState, t.Commands = max(t.StateAt, p.StateAt), t.WantState || p.WantState, p.Commands
	t.EveryState = t.EveryState || p.EveryState
	return mt.kind.finish(d, mt.copy, &t, d.buffer)
}
