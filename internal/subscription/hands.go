package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// deliveryPool runs deliveries outside the worker's loop. It keeps one idle goroutine for reuse: when events are
// delivered one at a time, growing the stack of a new goroutine would take longer than the delivery itself.
type hands struct {
	free chan errand // input of the idle goroutine, or nil if there is none
}

// deliveryTask is a delivery and its context.
type errand struct {
	life context.Context
	of   *Delivery
}

// submit starts a delivery. Like all methods of the pool, it must be called from the worker's loop.
func (h *hands) give(w *worker, e errand) {
	next := h.free
	if h.free = nil; next == nil {
		next = make(chan errand, 1)
		w.spawn(func() { w.carry(next) })
	}
	next <- e
}

// release keeps a finished goroutine for reuse, unless one is already idle.
func (h *hands) back(next chan errand) {
	if h.free == nil {
		h.free = next
	} else {
		close(next)
	}
}

// stop ends the idle goroutine.
func (h *hands) rest() {
	if h.free != nil {
		close(h.free)
	}
}

// runDeliveries performs the tasks from next until it is closed.
func (w *worker) carry(next chan errand) {
	for e := range next {
		err := w.deliver(e.life, e.of)
		if errs.Escalate(e.life, err) {
			return // the delivery stays in flight, so it is not counted as a failure and the cursor cannot pass it
		}
		if !w.post(func() {
			w.hands.back(next)
			w.core.Delivered(time.Now(), e.of.ID, err)
		}) {
			return
		}
	}
}
