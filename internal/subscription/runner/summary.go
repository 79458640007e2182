package runner

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// OtherSubscriptions is the name of the Summary that aggregates all subscriptions without their own.
const OtherSubscriptions = "(other)"

// Summary aggregates the status of a subscription's lanes on this node.
type Summary struct {
	Subscription string
	// States holds the number of lanes in each state.
	States map[string]int
	Lag    uint64
	// LagUnknown is set if the lag of a lane is unknown. Lag, Oldest and Undelivered then cover only the others.
	LagUnknown bool
	// Oldest and Undelivered are the minimum over all lanes.
	Oldest, Undelivered time.Time
	Parked              int
	// Counters since this node started.
	Delivered, Attempts, Failures, Skipped, FilterErrors uint64
}

// Summaries returns summaries for the first limit subscriptions by name, so that all nodes choose the same ones. The
// first element aggregates all other subscriptions.
func (m *Subscriptions) Summaries(ctx context.Context, limit int) []*Summary {
	var named []string
	declared, _, _ := m.opts.Resources(resource.KindSubscription)
	for i := range declared {
		named = append(named, declared[i].Name)
	}
	slices.Sort(named)
	named = named[:min(len(named), limit)]
	lanes := m.localLanes("", nil)
	all := []*Summary{{Subscription: OtherSubscriptions, States: map[string]int{}}}
	counted := map[string]bool{}
	for i, s := range m.statuses(ctx, lanes) {
		sum := all[0]
		if _, found := slices.BinarySearch(named, s.Subscription); found {
			if sum = all[len(all)-1]; sum.Subscription != s.Subscription { // lanes are sorted by name
				sum = &Summary{Subscription: s.Subscription, States: map[string]int{}}
				all = append(all, sum)
			}
		}
		sum.add(&s)
		if id := lanes[i].sub.id; !counted[id] {
			counted[id] = true
			sum.count(m.totalsOf(id))
		}
	}
	return all
}

// add includes a lane's state, lag and parked holds in the summary.
func (s *Summary) add(lane *lane.Status) {
	s.States[lane.State]++
	s.Lag, s.LagUnknown = s.Lag+lane.Lag(), s.LagUnknown || lane.LagUnknown
	s.Oldest, s.Undelivered = subscription.Earliest(s.Oldest, lane.Oldest), subscription.Earliest(s.Undelivered, lane.Undelivered())
	for _, h := range lane.Held {
		if h.Parked() {
			s.Parked++
		}
	}
}

// count includes a subscription's counters in the summary.
func (s *Summary) count(t *totals) {
	s.Delivered += t.delivered.Load()
	s.Attempts += t.attempts.Load()
	s.Failures += t.failures.Load()
	s.Skipped += t.skipped.Load()
	s.FilterErrors += t.filterErrors.Load()
}

// totals holds a subscription's counters on this node. They outlive workers, so they never decrease.
type totals struct {
	delivered, attempts, failures, skipped, filterErrors atomic.Uint64

	reached sync.Map // see reachedBy
	flushed sync.Map // see flushDue
}

// reachedBy returns the last value of Cursor.Reached that this node has seen for a lane. file is nil unless the sink is
// SQLite, where each file has its own checkpoints.
func (t *totals) reachedBy(lane subscription.Lane, file *resource.SQLite) *atomic.Uint64 {
	key := [3]any{lane.Shard, lane.Number}
	if file != nil {
		key[2] = file.File
	}
	reached, _ := t.reached.LoadOrStore(key, new(atomic.Uint64))
	return reached.(*atomic.Uint64)
}

// reportedCounts holds the counts that a worker has already added to the totals.
type reportedCounts struct {
	lane.Counts
	filterErrors uint64
}

// count adds the worker's activity since the last call to the totals, and logs its first filter error.
func (w *worker) count() {
	failed := w.pipeline.filterErrors()
	now := reportedCounts{w.core.Counts(), failed.Count}
	t, before := w.pipeline.totals, w.counted
	if now == before {
		return
	}
	if before.filterErrors == 0 && failed.Count > 0 { // the counts are lost on a restart, but the log is not
		w.logger.Warn("skipping events for which the filter cannot be evaluated; see `gesta subscriptions describe`",
			"types", failed.Types, "last_offset", failed.Offset)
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
