package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// deliveryPool runs deliveries outside the worker's loop. It reuses its goroutines, because growing the stack of a new one
// can take longer than the delivery itself. When no delivery is in flight, it keeps only one.
type deliveryPool struct {
	idle []chan deliveryTask // the inputs of the idle goroutines
	busy int
}

// deliveryTask is a delivery and its context.
type deliveryTask struct {
	ctx      context.Context
	delivery *Delivery
}

// submit starts a delivery. Like all methods of the pool, it must be called from the worker's loop.
func (h *deliveryPool) submit(w *worker, e deliveryTask) {
	if h.busy++; len(h.idle) == 0 {
		next := make(chan deliveryTask, 1)
		w.spawn(func() { w.runDeliveries(next) })
		h.idle = append(h.idle, next)
	}
	last := len(h.idle) - 1
	h.idle[last] <- e
	h.idle = h.idle[:last]
}

// release keeps a finished goroutine for reuse.
func (h *deliveryPool) release(next chan deliveryTask) {
	if h.busy--; h.busy == 0 {
		h.stop()
	}
	h.idle = append(h.idle, next)
}

// stop ends the idle goroutines.
func (h *deliveryPool) stop() {
	for _, next := range h.idle {
		close(next)
	}
	h.idle = h.idle[:0]
}

// runDeliveries performs the tasks from next until it is closed.
func (w *worker) runDeliveries(next chan deliveryTask) {
	for e := range next {
		err := w.deliver(e.ctx, e.delivery)
		if errs.Escalate(e.ctx, err) {
			return // the delivery stays in flight, so it is not counted as a failure and the cursor cannot pass it
		}
		select {
		case w.results <- deliveryResult{next, e.delivery.ID, err}:
		case <-w.done:
			return
		}
	}
}

// deliveryResult reports that the goroutine with the input next has finished a delivery.
type deliveryResult struct {
	next chan deliveryTask
	id   uint64
	err  error
}

// settle passes r and all other ready results to the core, so that one step handles them all.
func (w *worker) settle(r deliveryResult) {
	for now := time.Now(); ; {
		w.pool.release(r.next)
		w.core.Delivered(now, r.id, r.err)
		select {
		case r = <-w.results:
		default:
			return
		}
	}
}
