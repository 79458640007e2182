package lane

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
)

// simConsumers simulates the consumers of both workers. They disconnect while holding events, and respond late or after
// their leases expire.
type simConsumers struct {
	*simulation
	attempts map[*simWorker]*consumer.Attempts
}

func (c *simConsumers) deliver(s *simWorker, d *Delivery) {
	a := c.attempts[s]
	if a == nil {
		n := consumer.NewAttempts(fmt.Sprintf("%d-%d-", s.number, len(c.attempts)))
		a = &n
		c.attempts[s] = a
	}
	a.Offer(&consumer.Attempt{Event: &d.Events[0], OnDone: func(err error) { s.core.Delivered(c.now, d.ID, err) }})
	var consume func()
	consume = func() {
		a.ExpireLeases(c.now)
		for _, t := range a.Take(string(rune('x'+c.r.IntN(3))), 1+c.r.IntN(3), c.now.Add(30*time.Second)) {
			s.ops = append(s.ops, func() { c.finish(a, t) })
		}
		if len(a.Queued) > 0 { // the remaining events go to another consumer, or later
			s.ops = append(s.ops, consume)
		}
	}
	s.ops = append(s.ops, consume)
}

func (c *simConsumers) finish(a *consumer.Attempts, t *consumer.Attempt) {
	switch {
	case c.chance(10):
		a.Leave(t.Consumer, c.r.IntN(2) == 0)
		c.late = append(c.late, func() {
			if c.effect(t.Event); a.Settle(t.Name, nil) {
				c.t.Fatalf("step %d: a verdict on %s counted after its consumer was lost", c.steps, t.Name)
			}
		})
	case c.poison[t.Event.View.Offset]:
		a.Settle(t.Name, &subscription.Failure{Message: "the handler failed"})
	default:
		c.effect(t.Event)
		a.Settle(t.Name, nil)
	}
}

// TestSimulationConsumers checks that no event is lost, that a stream's next event starts only after the previous one
// is complete, and that late verdicts have no effect.
func TestSimulationConsumers(t *testing.T) {
	for n := uint64(1); n <= uint64(seeds()); n++ {
		w := newSimulation(t, cmp.Or(*seed, n), false)
		w.settings.BatchEvents, w.settings.Mode, w.settings.OnError, w.restarted = 1, Events, ParkStream, true
		w.consumers = (&simConsumers{w, map[*simWorker]*consumer.Attempts{}}).deliver
		for range cmp.Or(w.r.IntN(600), 1) {
			w.step()
		}
		w.settle()
		if *seed != 0 {
			break
		}
	}
}
