package runner

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// offerToGroup passes deliveries to the lane's consumer group, if it has one, and returns those that it did not pass. A
// delivery consists of one event, and a goroutine for each would dominate the cost. Deliveries that may block (for
// throttling, entity states or a deletion check) or whose migration failed are left to worker.deliver.
func (w *worker) offerToGroup(ctx context.Context, all []*lane.Delivery) (others []*lane.Delivery) {
	sink, shared := w.pipeline.Sink.(*consumer.Sink)
	if !shared || len(all) == 0 || w.pipeline.State != nil || w.pipeline.busy() {
		return all
	}
	offers, now, last := make([]*consumer.Attempt, 0, len(all)), time.Now(), lastRemoval(w.log)
	for _, d := range all {
		e := &d.Events[0]
		if e.MigrateErr != nil || needsRecheck(e, now, last) {
			others = append(others, d)
			continue
		}
		t := &consumer.Attempt{Event: e, OnDone: func(err error) { w.results.add(deliveryResult{id: d.ID, err: err}) }}
		d.Cancel = func() { sink.Cancel(t) }
		offers = append(offers, t)
	}
	sink.Offer(ctx, offers...)
	return others
}

// deliveryContext returns the parent context for a delivery. Consumer group deliveries are canceled with their epoch,
// so that they cannot overlap with those of the next one.
func (w *worker) deliveryContext(ctx context.Context) context.Context {
	if _, shared := w.pipeline.Sink.(*consumer.Sink); shared {
		return w.groupCtx
	}
	return ctx
}

// cancelGroupDeliveries cancels the consumer group deliveries of the current epoch.
func (w *worker) cancelGroupDeliveries() {
	w.cancelGroup()
	if sink, shared := w.pipeline.Sink.(*consumer.Sink); shared {
		sink.CancelAll()
	}
}
