package subscription

import (
	"context"
	"slices"
	"time"
)

// Others stands for the subscriptions that have no Summary of their own.
const Others = "(other)"

// Summary is how a subscription is on this node: all of its lanes that have their worker here.
type Summary struct {
	Subscription string
	// States has the number of lanes in each state.
	States map[string]int
	Lag    uint64
	// Oldest and Undelivered are the earliest of the lanes.
	Oldest, Undelivered time.Time
	Parked              int
	// What happened on this node since it started.
	Delivered, Attempts, Failures, Skipped, Unanswered uint64
}

// Summaries gives those of the first subscriptions that are declared, in the order of their names, so that all nodes
// choose the same; the first summary is that of all others.
func (m *Subscriptions) Summaries(ctx context.Context, most int) []*Summary {
	named := m.firstNames(most)
	lanes := m.led("", nil)
	all := []*Summary{{Subscription: Others, States: map[string]int{}}}
	counted := map[string]bool{}
	for i, s := range m.statuses(ctx, lanes) {
		sum := all[0]
		if _, found := slices.BinarySearch(named, s.Subscription); found {
			if sum = all[len(all)-1]; sum.Subscription != s.Subscription { // lanes are in order
				sum = &Summary{Subscription: s.Subscription, States: map[string]int{}}
				all = append(all, sum)
			}
		}
		sum.add(&s)
		if id := lanes[i].of.id; !counted[id] {
			counted[id] = true
			sum.count(m.totalsOf(id))
		}
	}
	return all
}

func (m *Subscriptions) firstNames(most int) (names []string) {
	declared, _, _ := m.o.Declared("subscription")
	for i := range declared {
		names = append(names, declared[i].Name)
	}
	slices.Sort(names)
	return names[:min(len(names), most)]
}

func (s *Summary) add(lane *Status) {
	s.States[lane.State]++
	s.Lag += lane.Lag()
	s.Oldest, s.Undelivered = sooner(s.Oldest, lane.Oldest), sooner(s.Undelivered, lane.Undelivered())
	for _, h := range lane.Held {
		if h.Parked() {
			s.Parked++
		}
	}
}

func (s *Summary) count(t *totals) {
	s.Delivered += t.delivered.Load()
	s.Attempts += t.attempts.Load()
	s.Failures += t.failures.Load()
	s.Skipped += t.skipped.Load()
	s.Unanswered += t.unanswered.Load()
}
