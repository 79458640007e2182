package subscription

import "sync/atomic"

// totals count what became of a subscription's events on this node since it started. They outlive workers, so that they
// never fall.
type totals struct {
	delivered, attempts, failures, skipped, unanswered atomic.Uint64
}

// counted is what a worker has added to the totals.
type counted struct {
	Counts
	unanswered uint64
}

// count adds what happened since the last call.
func (w *worker) count() {
	now := counted{w.core.counts, w.src.unanswered().Count}
	t, before := w.src.totals, w.counted
	if t == nil || now == before {
		return
	}
	t.delivered.Add(now.Delivered - before.Delivered)
	t.attempts.Add(now.Attempts - before.Attempts)
	t.failures.Add(now.Failures - before.Failures)
	t.skipped.Add(now.Skipped - before.Skipped)
	t.unanswered.Add(now.unanswered - before.unanswered)
	w.counted = now
}

// totalsOf gives those of a subscription, by its ID.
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
