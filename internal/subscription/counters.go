package subscription

import (
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/resource"
)

// totals holds a subscription's counters on this node. They outlive workers, so they never decrease.
type totals struct {
	delivered, attempts, failures, skipped, filterErrors atomic.Uint64

	reached sync.Map // see reachedBy
}

// reachedBy returns the last value of Cursor.Reached that this node has seen for a lane. file is nil unless the sink is
// SQLite, where each file has its own checkpoints.
func (t *totals) reachedBy(lane Lane, file *resource.SQLite) *atomic.Uint64 {
	key := struct {
		shard  uint32
		number int
		file   string
	}{shard: lane.Shard, number: lane.Number}
	if file != nil {
		key.file = file.File
	}
	reached, _ := t.reached.LoadOrStore(key, new(atomic.Uint64))
	return reached.(*atomic.Uint64)
}

// reportedCounts holds the counts that a worker has already added to the totals.
type reportedCounts struct {
	Counts
	filterErrors uint64
}

// count adds the worker's activity since the last call to the totals, and logs its first filter error.
func (w *worker) count() {
	failed := w.src.filterErrors()
	now := reportedCounts{w.core.Counts(), failed.Count}
	t, before := w.src.totals, w.counted
	if t == nil || now == before {
		return
	}
	if before.filterErrors == 0 && failed.Count > 0 { // the counts are lost on a restart, but the log is not
		w.logger.Warn("skipping events for which the filter cannot be evaluated; see `gesta subscriptions describe`",
			"types", failed.Types, "last_offset", failed.offset)
	}
	t.delivered.Add(now.Delivered - before.Delivered)
	t.attempts.Add(now.Attempts - before.Attempts)
	t.failures.Add(now.Failures - before.Failures)
	t.skipped.Add(now.Skipped - before.Skipped)
	t.filterErrors.Add(now.filterErrors - before.filterErrors)
	w.counted = now
}

// totalsOf returns the totals of the subscription with the given ID, creating them if necessary.
func (m *Subscriptions) totalsOf(id string) *totals {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.totals[id]
	if t == nil {
		t = new(totals)
		m.totals[id] = t
	}
	return t
}
