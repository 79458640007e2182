package subscription

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// hub is where the lanes of a subscription on a node meet its consumers.
type hub struct {
	mu sync.Mutex
	attempts
	offered chan struct{} // closed when something is due, if somebody waits for that
	clock   *time.Timer   // nil: nothing is out
	looks   time.Time     // when it goes off
	// asking is how many consumers ask at the moment, and askedAt when the last one did.
	asking  int
	askedAt time.Time
}

// missedAfter is how long a consumer that comes by calls of its own may stay away before it counts as gone.
const missedAfter = 10 * time.Second

// asked notes a consumer that asks; the function that it gives is called when that has its answer.
func (h *hub) asked() func() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asking++
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.asking--
		h.askedAt = time.Now()
	}
}

// attended reports whether there are consumers.
func (h *hub) attended(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.asking > 0 || len(h.out) > 0 || now.Sub(h.askedAt) < missedAfter
}

// lapseEvery bounds how often the hub looks for what was not settled in time.
const lapseEvery = 100 * time.Millisecond

// deliver offers an event of a lane, and waits for what becomes of it.
func (h *hub) deliver(ctx context.Context, e Event, lane *share) error {
	got := make(chan error, 1)
	t := h.put(e, lane, func(err error) { got <- err })
	select {
	case err := <-got:
		return err
	case <-lane.ending:
		if h.unwanted(t) {
			return &Failure{Fault: FaultPassing, Words: "the worker stopped before a consumer received the event"}
		}
	case <-ctx.Done():
	}
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.withdraw(t)
	return ctx.Err()
}

func (h *hub) put(e Event, lane *share, ended func(error)) *attempt {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.offer(e, lane, ended)
	h.wake()
	return t
}

// wake has those look who wait for something to be due.
func (h *hub) wake() {
	if h.offered != nil {
		close(h.offered)
		h.offered = nil
	}
	h.alone.changed = false
}

// wakeSome is wake, if an end lets somebody take more.
func (h *hub) wakeSome() {
	if h.alone.changed {
		h.wake()
	}
}

// unwanted withdraws an attempt that no consumer has.
func (h *hub) unwanted(t *attempt) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t.name != "" {
		return false
	}
	h.withdraw(t)
	return true
}

// give lets a consumer have events for a time.
func (h *hub) give(consumer string, most int, lease time.Duration) []*attempt {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	taken := h.take(consumer, most, now.Add(lease))
	for _, t := range taken {
		t.since = now
	}
	if len(taken) > 0 {
		h.lookBy(now, now.Add(lease))
	}
	return taken
}

// lookBy has the clock go off in time for a lease that ends at a time.
func (h *hub) lookBy(now, end time.Time) {
	switch {
	case h.clock == nil:
		h.looks = sooner(end, now.Add(lapseEvery))
		h.clock = time.AfterFunc(h.looks.Sub(now), h.look)
	case end.Before(h.looks):
		h.looks = end
		h.clock.Reset(end.Sub(now))
	}
}

// look takes back what was not settled in time.
func (h *hub) look() {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.wakeSome()
	now := time.Now()
	if next := h.lapse(now); next.IsZero() {
		h.clock = nil
	} else {
		wait := max(next.Sub(now), lapseEvery)
		h.looks = now.Add(wait)
		h.clock.Reset(wait)
	}
}

// wait returns when something is due for a consumer, or ctx ends.
func (h *hub) wait(ctx context.Context, consumer string) {
	for {
		h.mu.Lock()
		if h.isDue(consumer) {
			h.mu.Unlock()
			return
		}
		if h.offered == nil {
			h.offered = make(chan struct{})
		}
		offered := h.offered
		h.mu.Unlock()
		select {
		case <-offered:
		case <-ctx.Done():
			return
		}
	}
}

// each does something with every name, and gives those for which it was too late.
func (h *hub) each(names []string, do func(i int) bool) (late []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.wakeSome()
	for i, name := range names {
		if !do(i) {
			late = append(late, name)
		}
	}
	return late
}

func (h *hub) left(consumer string, lost bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.wakeSome()
	h.leave(consumer, lost)
}

// share is a lane's way to its consumers.
type share struct {
	*hub
	ending chan struct{}
	once   sync.Once
	log    Log // that the events are of
}

// Deliver offers the one event that a delivery to consumers has.
func (s *share) Deliver(ctx context.Context, events []Event) error {
	return s.deliver(ctx, events[0], s)
}

// slowAfter is how long a consumer may have an event before the status says so.
const slowAfter = time.Minute

// waitsFor says what keeps a lane's events from being done; empty: nothing does.
func (s *share) waitsFor(now time.Time) string {
	if !s.attended(now) {
		return "no consumer is connected"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	out, first := 0, now
	for _, t := range s.out {
		if t.lane == s {
			out++
			first = sooner(first, t.since)
		}
	}
	if now.Sub(first) < slowAfter {
		return ""
	}
	return fmt.Sprintf("%d events are unacknowledged, the oldest since %s", out, first.UTC().Format(time.RFC3339))
}

// End takes back what no consumer has: the worker is about to end.
func (s *share) End() { s.once.Do(func() { close(s.ending) }) }

// Close does nothing: the hub stays.
func (s *share) Close() {}
