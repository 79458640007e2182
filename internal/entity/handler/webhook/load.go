package webhook

import (
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
)

// The events of an entity may be more than a request can have. Then the webhook folds them in parts: it is asked for
// the state after the first ones, without commands, and the next request begins with that state.

// load is a task with what has come for it: all of a short one, parts of a long one.
type load struct {
	folding sync.Mutex // held while the webhook is asked; it guards first and err

	first entity.Task
	err   error // why the events cannot be folded

	mu     sync.Mutex
	events [][]byte
	bytes  int
}

func (l *load) add(events [][]byte, ignored func(event []byte) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		if !ignored(e) {
			l.events = append(l.events, e)
			l.bytes += len(e)
		}
	}
}

// cut takes the first events that go into a request; none when all do.
func (l *load) cut(most int) (part [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bytes <= most {
		return nil
	}
	n, size := 0, 0
	for ; n < len(l.events) && (n == 0 || size+len(l.events[n]) <= most); n++ {
		size += len(l.events[n])
	}
	part = l.events[:n]
	l.events = slices.Clone(l.events[n:])
	l.bytes -= size
	return part
}

// shorten has the webhook fold what is more than a request can have.
func (h *hook) shorten(l *load) {
	l.folding.Lock()
	defer l.folding.Unlock()
	for l.err == nil {
		part := l.cut(h.config.RequestBytes)
		if len(part) == 0 {
			return
		}
		l.err = h.foldPart(&l.first, part)
	}
}

// foldPart puts the state after some events in the place of what a task began with.
func (h *hook) foldPart(t *entity.Task, events [][]byte) error {
	var last eventwire.View
	if err := eventwire.ViewRecorded(events[len(events)-1], &last); err != nil {
		return err
	}
	ask := &entity.Task{ID: t.ID, Kind: t.Kind, Key: t.Key, Revision: last.Revision, WantState: true}
	q, err := requestOf(t, ask, events)
	if err != nil {
		return err
	}
	r := h.ask(ask, q)
	switch {
	case r.Failed:
		return &partFailed{r}
	case r.State == nil:
		return errs.New(errs.TooLarge, "the events of %s/%s exceed the webhook's request limit of %d bytes and cannot be folded in parts, because the webhook did not return `state` for `want_state`; return it, or raise request_bytes in the webhook configuration", t.Kind, t.Key, h.config.RequestBytes).
			With("limit", "request_bytes")
	}
	t.Carried, t.CarriedAt = r.State, last.Revision
	return nil
}

// partFailed is the result of a request for a part, which is that of the task.
type partFailed struct{ *entity.Result }

func (f *partFailed) Error() string { return f.Failure }
