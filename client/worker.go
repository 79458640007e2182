package client

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
)

// Kind is an entity kind that a handler serves. It is implemented by [*Entity].
type Kind interface {
	kindName() string
	describe() (*gestav1.EntityKind, error)
	commandFields() (fields map[string]*commandFields, unlisted []string)
	bind(c *cache) (kindWorker, error)
	descriptors(add func(proto.Message))
}

func (d *Entity[S, C, E]) kindName() string { return d.Kind }

func (d *Entity[S, C, E]) describe() (*gestav1.EntityKind, error) {
	m, err := d.modelOf()
	if err != nil {
		return nil, err
	}
	return m.describe(), nil
}

// commandFields returns the fields of each command, and the JSON commands that cannot list them. describe must have
// succeeded.
func (d *Entity[S, C, E]) commandFields() (fields map[string]*commandFields, unlisted []string) {
	return d.lazy.model.fields, d.lazy.model.unlisted
}

// bind returns a worker for the entity kind that caches its copies in c.
func (d *Entity[S, C, E]) bind(c *cache) (kindWorker, error) {
	m, err := d.modelOf()
	if err != nil {
		return nil, err
	}
	return &entityWorker[S, C, E]{model: m, cache: c, copies: map[string]*entityCopy[S]{}}, nil
}

// fork implements kindWorker.
func (ew *entityWorker[S, C, E]) fork() kindWorker {
	return &entityWorker[S, C, E]{
		model: ew.model, cache: ew.cache, copies: map[string]*entityCopy[S]{}, origin: ew.primary(),
	}
}

// primary returns the worker that records the logged warnings for itself and its forks.
func (ew *entityWorker[S, C, E]) primary() *entityWorker[S, C, E] { return cmp.Or(ew.origin, ew) }

// worker executes the tasks of frames and produces results. It is independent of the connection.
type worker struct {
	kinds map[string]kindWorker
	// multiparts holds the incomplete multipart tasks by task ID. Only accept uses it, and calls of accept are
	// serialized.
	multiparts map[uint64]*multipartTask
}

// newWorker returns a worker for kinds, whose entity copies share a cache of budget bytes.
func newWorker(kinds []Kind, budget int64) (*worker, error) {
	w := &worker{kinds: map[string]kindWorker{}, multiparts: map[uint64]*multipartTask{}}
	c := newCache(budget)
	for _, k := range kinds {
		bound, err := k.bind(c)
		if err != nil {
			return nil, err
		}
		if w.kinds[k.kindName()] != nil {
			return nil, &Error{Code: CodeInvalid, Message: fmt.Sprintf("duplicate entity kind %q; list each kind only once", k.kindName())}
		}
		w.kinds[k.kindName()] = bound
	}
	return w, nil
}

// fork returns a worker for another attachment. It shares the cache's budget but no copies, because each node numbers
// its own sessions.
func (w *worker) fork() *worker {
	forked := &worker{kinds: map[string]kindWorker{}, multiparts: map[uint64]*multipartTask{}}
	for name, k := range w.kinds {
		forked.kinds[name] = k.fork()
	}
	return forked
}

// reset discards all state that belongs to an attachment.
func (w *worker) reset() {
	clear(w.multiparts)
	for _, k := range w.kinds {
		k.clear()
	}
}

// accept processes a frame's evictions and registers its multipart tasks. It must be called in the order of arrival,
// before the frame's tasks are executed.
func (w *worker) accept(f *frame) {
	for i := range f.Evicts {
		e := &f.Evicts[i]
		if k := w.kinds[e.Kind]; k != nil {
			k.evict(e.Key, e.Session)
		}
		for id, l := range w.multiparts {
			if l.session == e.Session {
				delete(w.multiparts, id)
				l.end()
			}
		}
	}
	f.parts = f.parts[:0]
	for i, t := range f.Tasks {
		l := w.multiparts[t.ID]
		if l == nil && !t.More {
			continue
		}
		if l == nil {
			l = &multipartTask{session: t.Session, kindName: t.Kind}
			w.multiparts[t.ID] = l
		}
		if !t.More {
			delete(w.multiparts, t.ID)
		}
		l.add(t)
		f.parts = append(f.parts, partRef{i, l})
		f.memory = nil // the parts point into the buffer, so it cannot be reused
	}
}

// partRef links a task of a frame to the multipart task that it is a part of.
type partRef struct {
	task      int
	multipart *multipartTask
}

// multipart returns the multipart task that a task belongs to, or nil if the task is complete in itself.
func (f *frame) multipart(task int) *multipartTask {
	for _, l := range f.parts {
		if l.task == task {
			return l.multipart
		}
	}
	return nil
}

// kindOf returns the entity kind of a task, which only the first part of a multipart task names.
func (f *frame) kindOf(task int) string {
	if l := f.multipart(task); l != nil {
		return l.kindName
	}
	return f.Tasks[task].Kind
}

// do executes a task of a frame and returns its result, or nil if more parts are to come. credit is the flow-control
// credit to give back to the server: one per command, and at least one. The result is valid until d is used for the
// next task.
func (w *worker) do(d *scratch, f *frame, task int) (r *handling.Result, credit int) {
	if l := f.multipart(task); l != nil {
		return w.doParts(d, l)
	}
	t := f.Tasks[task]
	return w.doSingle(d, t), max(1, len(t.Commands))
}

// doSingle executes a task that arrived in a single frame.
func (w *worker) doSingle(d *scratch, t *handling.Task) (r *handling.Result) {
	d.buffer = d.buffer.reset(t.ID)
	k := w.kinds[t.Kind]
	if k == nil {
		return d.buffer.failed(errNotServed(t))
	}
	held, err := k.begin(d, t)
	switch {
	case err != nil:
		return d.buffer.failed(err)
	case held == nil:
		return d.buffer.missing()
	}
	d.copy = held // lets exited discard it if user code calls runtime.Goexit
	if err = k.fold(d, held, t.Events); err == nil {
		r = k.finish(d, held, t, d.buffer)
	} else {
		k.abandon(held)
		r = d.buffer.failed(err)
	}
	d.copy = nil
	return r
}

func errNotServed(t *handling.Task) error {
	return fmt.Errorf("this handler does not serve entity kind %.80q", t.Kind)
}
