package kafka

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// identifyTimeout limits how long unresponsive bootstrap brokers can delay a commit.
const identifyTimeout = 5 * time.Second

// clusterIdentity is the ID of a cluster's checkpoint topic, and when the bootstrap brokers were last asked for it.
type clusterIdentity struct {
	topic   [16]byte
	checked time.Time
}

// Verify returns ErrCheckpointConflict if the bootstrap addresses now lead to another cluster than the lane's producer
// uses. A producer follows changes within its cluster, and is not replaced periodically because a takeover is expensive.
// Verify returns the same error if a transaction lacks an end marker, which the takeover then writes.
func (l *TxSink) Verify(ctx context.Context, lane subscription.Lane, _ subscription.Row) error {
	h := l.lane(lane)
	known := h.cluster.Load()
	if known == nil || time.Since(known.checked) <= subscription.MaxConnAge {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	// An error is ignored, because the producer can work without the bootstrap brokers.
	found, err := l.cluster.Topic(ctx, l.config.Cursors)
	if err == nil && (found == nil || found.ID != known.topic) {
		l.topics.forget()
		return subscription.ErrCheckpointConflict
	}
	if p := h.current.Load(); p != nil && p.Hanging(ctx) {
		return subscription.ErrCheckpointConflict
	}
	h.cluster.CompareAndSwap(known, &clusterIdentity{known.topic, time.Now()})
	return nil
}
