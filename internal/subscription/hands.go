package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// hands carry deliveries to the receiver beside the worker's loop. The last one that came back waits for the next errand: where events go out one
// after another, a new goroutine for each would take longer to grow its stack than to deliver.
type hands struct {
	free chan errand // of the one that waits; nil: none does
}

// errand is a delivery, and the context that it lives in.
type errand struct {
	life context.Context
	of   *Delivery
}

// give sends a delivery off. It is called by the loop, as are all others.
func (h *hands) give(w *worker, e errand) {
	next := h.free
	if h.free = nil; next == nil {
		next = make(chan errand, 1)
		w.spawn(func() { w.carry(next) })
	}
	next <- e
}

// back takes what became of an errand, and keeps who carried it, if nobody waits yet.
func (h *hands) back(next chan errand) {
	if h.free == nil {
		h.free = next
	} else {
		close(next)
	}
}

// rest ends who waits.
func (h *hands) rest() {
	if h.free != nil {
		close(h.free)
	}
}

// carry does errands until there are no more.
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
