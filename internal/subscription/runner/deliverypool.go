package runner

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// idleDeliverer is how long a goroutine waits for another delivery. It is reused because growing the stack of a new one
// can take longer than the delivery itself.
const idleDeliverer = time.Second

// deliveryTask is a delivery and its context.
type deliveryTask struct {
	ctx      context.Context
	delivery *lane.Delivery
}

// submit starts a delivery outside the worker's loop.
func (w *worker) submit(task deliveryTask) {
	select {
	case w.tasks <- task:
	default:
		w.spawn(func() { w.runDeliveries(task) })
	}
}

// runDeliveries performs a task, and then further ones until there are none or the worker has stopped.
func (w *worker) runDeliveries(task deliveryTask) {
	for idle := time.NewTimer(idleDeliverer); ; {
		err := w.deliver(task.ctx, task.delivery)
		if errs.Escalate(task.ctx, err) {
			return // the delivery stays in flight, so it is not counted as a failure and the checkpoint cannot pass it
		}
		w.results.add(deliveryResult{task.delivery.ID, err})
		idle.Reset(idleDeliverer)
		select {
		case task = <-w.tasks:
		case <-idle.C:
			return
		case <-w.done:
			return
		}
	}
}

// deliveryResult reports that a delivery has finished.
type deliveryResult struct {
	id  uint64
	err error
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
	defer q.mu.Unlock()
	q.results = append(q.results, r)
	signal(q.ready)
}

// signal fills a channel of capacity 1, unless it is already full.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// settle passes all queued results to the core, so that one step handles them all.
func (w *worker) settle() {
	q, now := &w.results, time.Now()
	q.mu.Lock()
	taken := q.results
	q.results = make([]deliveryResult, 0, len(taken))
	q.mu.Unlock()
	for _, r := range taken {
		w.core.Delivered(now, r.id, r.err)
	}
}
