package subscription

import (
	"context"
	"slices"
	"time"
)

// Others is the name of the Summary that aggregates all subscriptions without their own.
const Others = "(other)"

// Summary aggregates the status of a subscription's lanes on this node.
type Summary struct {
	Subscription string
	// States holds the number of lanes in each state.
	States map[string]int
	Lag    uint64
	// Oldest and Undelivered are the minimum over all lanes.
	Oldest, Undelivered time.Time
	Parked              int
	// Counters since this node started.
	Delivered, Attempts, Failures, Skipped, FilterErrors uint64
}

// Summaries returns summaries for the first limit subscriptions by name, so that all nodes choose the same ones. The
// first element aggregates all other subscriptions.
func (m *Subscriptions) Summaries(ctx context.Context, limit int) []*Summary {
	named := m.firstNames(limit)
	lanes := m.localLanes("", nil)
	all := []*Summary{{Subscription: Others, States: map[string]int{}}}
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

// firstNames returns the first limit subscription names in sorted order.
func (m *Subscriptions) firstNames(limit int) (names []string) {
	declared, _, _ := m.o.Declared("subscription")
	for i := range declared {
		names = append(names, declared[i].Name)
	}
	slices.Sort(names)
	return names[:min(len(names), limit)]
}

// add includes a lane's state, lag and parked holds in the summary.
func (s *Summary) add(lane *Status) {
	s.States[lane.State]++
	s.Lag += lane.Lag()
	s.Oldest, s.Undelivered = earliest(s.Oldest, lane.Oldest), earliest(s.Undelivered, lane.Undelivered())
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
