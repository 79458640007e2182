package transport

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// lossReportInterval is the minimum time between reports of lost messages to the handler.
const lossReportInterval = 50 * time.Millisecond

// lossReporter notifies the handler that entries or snapshots may have been lost. It coalesces the reports and delivers
// them from its own goroutine, so that a sender never waits for the handler.
type lossReporter struct {
	handler Handler
	wake    chan struct{}

	mu      sync.Mutex // guards pending
	pending map[lostKey]struct{}
}

// lostKey identifies one report: a group's entries, or its snapshot, for one peer.
type lostKey struct {
	group    uint32
	to       uint64
	snapshot bool
}

// newLossReporter returns a reporter that delivers nothing until run is called.
func newLossReporter(h Handler) *lossReporter {
	return &lossReporter{handler: h, pending: map[lostKey]struct{}{}, wake: make(chan struct{}, 1)}
}

// add schedules a report that a group's entries, or its snapshot, may not have reached a peer. It does not block.
func (r *lossReporter) add(group uint32, to uint64, snapshot bool) {
	r.mu.Lock()
	r.pending[lostKey{group, to, snapshot}] = struct{}{}
	r.mu.Unlock()
	signal(r.wake)
}

// run delivers the pending reports, at most once per lossReportInterval, until ctx is done.
func (r *lossReporter) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		}
		r.flush()
		if retry.Sleep(ctx, lossReportInterval) != nil {
			return
		}
	}
}

// flush passes the pending reports to the handler.
func (r *lossReporter) flush() {
	r.mu.Lock()
	lost := r.pending
	r.pending = map[lostKey]struct{}{}
	r.mu.Unlock()
	for k := range lost {
		if k.snapshot {
			r.handler.SnapshotLost(k.group, k.to)
		} else {
			r.handler.Unreachable(k.group, k.to)
		}
	}
}
