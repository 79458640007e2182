package webhook

import (
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/entity"
)

// An entity's events may not fit in one request. The webhook then folds them in parts: a request without commands asks
// for the state after the first events, and the next request starts from that state.

// pendingTask collects the parts of a task until its last part arrives. It holds the events that the webhook has not
// folded yet.
type pendingTask struct {
	folding longlock.Mutex // held during a request; guards first and err

	first entity.Task // the first part; its base state advances as events are folded
	err   error       // set if folding a part failed

	mu     sync.Mutex // guards events and bytes
	events [][]byte
	bytes  int
}

// add appends encoded events, except those for which ignored returns true.
func (l *pendingTask) add(events [][]byte, ignored func(event []byte) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		if !ignored(e) {
			l.events = append(l.events, e)
			l.bytes += len(e)
		}
	}
}

// takePart removes and returns the first events that fit in limit bytes. It returns nil if all remaining events fit.
func (l *pendingTask) takePart(limit int) (part [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bytes <= limit {
		return nil
	}
	n, size := 0, 0
	for ; n < len(l.events) && (n == 0 || size+len(l.events[n]) <= limit); n++ {
		size += len(l.events[n])
	}
	part = l.events[:n]
	l.events = slices.Clone(l.events[n:])
	l.bytes -= size
	return part
}

// foldExcess has the webhook fold a task's oldest events, one request at a time, until the remaining events fit in one
// request. It records a failure in l.err.
func (h *hook) foldExcess(l *pendingTask) {
	l.folding.Lock()
	defer l.folding.Unlock()
	for l.err == nil {
		part := l.takePart(h.config.RequestBytes)
		if len(part) == 0 {
			return
		}
		l.err = h.foldPart(&l.first, part)
	}
}

// foldPart sends events to the webhook without commands, and makes the returned state the starting state of task t.
func (h *hook) foldPart(t *entity.Task, events [][]byte) error {
	var last eventwire.View
	if err := eventwire.ViewRecorded(events[len(events)-1], &last); err != nil {
		return err
	}
	query := &entity.Task{ID: t.ID, Kind: t.Kind, Key: t.Key, Revision: last.Revision, WantState: true}
	q, err := newRequest(t, query, events)
	if err != nil {
		return err
	}
	r := h.post(query, q)
	switch {
	case r.Failed:
		return &partError{r}
	case r.State == nil:
		return errs.New(errs.TooLarge, "the events of %s/%s exceed the webhook's request limit of %d bytes and cannot be sent in several requests, because the webhook did not return `state` when the request set `want_state`; make the webhook return it, or raise request_bytes in the webhook configuration", t.Kind, t.Key, h.config.RequestBytes).
			With("limit", "request_bytes")
	}
	t.Carried, t.CarriedAt = r.State, last.Revision
	return nil
}

// partError wraps the failed result of a part, which becomes the result of the whole task.
type partError struct{ *entity.Result }

// Error returns the reason for the failure.
func (f *partError) Error() string { return f.Failure }
