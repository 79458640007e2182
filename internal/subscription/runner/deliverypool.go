package runner

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// deliveryPool runs deliveries outside the worker's loop. It reuses its goroutines, because growing the stack of a new
// one can take longer than the delivery itself. When no delivery is in flight, it keeps only one.
type deliveryPool struct {
	idle []chan deliveryTask // the inputs of the idle goroutines
	busy int
}

// deliveryTask is a delivery and its context.
type deliveryTask struct {
	ctx      context.Context
	delivery *lane.Delivery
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

// runDeliveries performs the tasks from next until it is closed or the worker has stopped.
func (w *worker) runDeliveries(next chan deliveryTask) {
	for {
		var e deliveryTask
		select {
		case e = <-next:
		case <-w.done:
		}
		if e.delivery == nil {
			return
		}
		err := w.deliver(e.ctx, e.delivery)
		if errs.Escalate(e.ctx, err) {
			return // the delivery stays in flight, so it is not counted as a failure and the cursor cannot pass it
		}
		w.results.add(deliveryResult{next, e.delivery.ID, err})
	}
}

// deliveryResult reports that a delivery has finished.
type deliveryResult struct {
	next chan deliveryTask // the input of the goroutine that performed it, if any
	id   uint64
	err  error
}

// resultQueue carries delivery results from any goroutine to the worker's loop.
type resultQueue struct {
	ready chan struct{} // signals that there are results

	mu      sync.Mutex
	results []deliveryResult
}

// add queues a result without blocking.
func (q *resultQueue) add(r deliveryResult) {
	q.mu.Lock()
	q.results = append(q.results, r)
	first := len(q.results) == 1
	q.mu.Unlock()
	if first {
		select {
		case q.ready <- struct{}{}:
		default:
		}
	}
}

// take removes and returns the queued results.
func (q *resultQueue) take() []deliveryResult {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.results
	q.results = make([]deliveryResult, 0, len(taken))
	return taken
}

// settle passes all queued results to the core, so that one step handles them all.
func (w *worker) settle() {
	now := time.Now()
	for _, r := range w.results.take() {
		if r.next != nil {
			w.pool.release(r.next)
		}
		w.core.Delivered(now, r.id, r.err)
	}
}
