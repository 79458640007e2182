package subscription

import "sync/atomic"

// totals holds a subscription's counters on this node. They outlive workers, so they never decrease.
type totals struct {
	delivered, attempts, failures, skipped, filterErrors atomic.Uint64
}

// reportedCounts holds the counts that a worker has already added to the totals.
type reportedCounts struct {
	Counts
	filterErrors uint64
}

// count adds the worker's activity since the last call to the totals.
func (w *worker) count() {
	now := reportedCounts{w.core.counts, w.src.filterErrors().Count}
	t, before := w.src.totals, w.counted
	if t == nil || now == before {
		return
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
