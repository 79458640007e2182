package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// deliveryPool runs deliveries outside the worker's loop. It keeps one idle goroutine for reuse: when events are
// delivered one at a time, growing the stack of a new goroutine would take longer than the delivery itself.
type deliveryPool struct {
	idle chan deliveryTask // input of the idle goroutine, or nil if there is none
}

// deliveryTask is a delivery and its context.
type deliveryTask struct {
	ctx      context.Context
	delivery *Delivery
}

// submit starts a delivery. Like all methods of the pool, it must be called from the worker's loop.
func (h *deliveryPool) submit(w *worker, e deliveryTask) {
	next := h.idle
	if h.idle = nil; next == nil {
		next = make(chan deliveryTask, 1)
		w.spawn(func() { w.runDeliveries(next) })
	}
	next <- e
}

// release keeps a finished goroutine for reuse, unless one is already idle.
func (h *deliveryPool) release(next chan deliveryTask) {
	if h.idle == nil {
		h.idle = next
	} else {
		close(next)
	}
}

// stop ends the idle goroutine.
func (h *deliveryPool) stop() {
	if h.idle != nil {
		close(h.idle)
	}
}

// runDeliveries performs the tasks from next until it is closed.
func (w *worker) runDeliveries(next chan deliveryTask) {
	for e := range next {
		err := w.deliver(e.ctx, e.delivery)
		if errs.Escalate(e.ctx, err) {
			return // the delivery stays in flight, so it is not counted as a failure and the cursor cannot pass it
		}
		if !w.post(func() {
			w.pool.release(next)
			w.core.Delivered(time.Now(), e.delivery.ID, err)
		}) {
			return
		}
	}
}
