package consumer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// hub matches the events of a subscription's lanes on one node with consumers.
type hub struct {
	mu sync.Mutex
	Attempts
	offered chan struct{} // closed when an event becomes available; nil if there are no waiters
	timer   *time.Timer   // lease expiry timer; nil if no attempt is in flight
	timerAt time.Time     // when the timer fires
	// requests is the number of consumer requests in progress, and lastRequest is when the last one finished.
	requests    int
	lastRequest time.Time
}

// consumerIdleTimeout is how long after its last request a polling consumer still counts as connected.
const consumerIdleTimeout = 10 * time.Second

// trackRequest records the start of a consumer request. Call the returned function when the request finishes.
func (h *hub) trackRequest() func() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests++
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.requests--
		h.lastRequest = time.Now()
	}
}

// hasConsumers reports whether any consumer is connected.
func (h *hub) hasConsumers(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.requests > 0 || len(h.inFlight) > 0 || now.Sub(h.lastRequest) < consumerIdleTimeout
}

// expiryInterval limits how often the hub scans for expired leases.
const expiryInterval = 100 * time.Millisecond

// put offers attempts to the consumers. It fails them if ctx is done or their lane is stopping. Checking ctx under the
// lock ensures that no attempt of a canceled epoch is offered after CancelAll.
func (h *hub) put(ctx context.Context, all ...*Attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	canceled := ctx.Err()
	for _, t := range all {
		switch {
		case canceled != nil:
			t.OnDone(canceled)
		case t.lane != nil && t.lane.stopping:
			t.OnDone(workerStopped())
		default:
			h.Offer(t)
		}
	}
	h.wake()
}

// workerStopped returns the result of an attempt that was still queued when its worker stopped.
func workerStopped() error {
	return &subscription.Failure{Fault: subscription.FaultTransient, Message: "the worker stopped before a consumer received the event"}
}

// wake wakes the consumers that are waiting for events. The caller must hold h.mu.
func (h *hub) wake() {
	if h.offered != nil {
		close(h.offered)
		h.offered = nil
	}
	h.isolation.changed = false
}

// wakeIfChanged calls wake if the end of an attempt has made a consumer eligible for more events.
func (h *hub) wakeIfChanged() {
	if h.isolation.changed {
		h.wake()
	}
}

// lease assigns up to limit events to a consumer for the duration of a lease.
func (h *hub) lease(consumer string, limit int, lease time.Duration) []*Attempt {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	taken := h.Take(consumer, limit, now.Add(lease))
	for _, t := range taken {
		t.leasedAt = now
	}
	if len(taken) > 0 {
		h.scheduleExpiry(now, now.Add(lease))
	}
	return taken
}

// leaseUndeleted is like lease, but drops events that were deleted while they were queued.
func (h *hub) leaseUndeleted(ctx context.Context, consumer string, limit int, lease time.Duration) []*Attempt {
	for {
		leased := h.lease(consumer, limit, lease)
		var names []string
		var verdicts []error
		taken := slices.DeleteFunc(slices.Clone(leased), func(t *Attempt) bool {
			if t.lane == nil || t.lane.exists == nil {
				return false
			}
			exists, err := t.lane.exists(ctx, t.Event)
			if exists {
				return false
			}
			names, verdicts = append(names, t.Name), append(verdicts, err)
			return true
		})
		h.each(names, func(i int) bool { return h.Settle(names[i], verdicts[i]) })
		if len(taken) > 0 || len(leased) == 0 || ctx.Err() != nil {
			return taken
		}
	}
}

// scheduleExpiry makes the timer fire in time for a lease that expires at end.
func (h *hub) scheduleExpiry(now, end time.Time) {
	switch {
	case h.timer == nil:
		h.timerAt = subscription.Earliest(end, now.Add(expiryInterval))
		h.timer = time.AfterFunc(h.timerAt.Sub(now), h.onExpiry)
	case end.Before(h.timerAt):
		h.timerAt = end
		h.timer.Reset(end.Sub(now))
	}
}

// onExpiry reclaims expired leases and rearms the timer.
func (h *hub) onExpiry() {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.wakeIfChanged()
	now := time.Now()
	if next := h.ExpireLeases(now); next.IsZero() {
		h.timer = nil
	} else {
		wait := max(next.Sub(now), expiryInterval)
		h.timerAt = now.Add(wait)
		h.timer.Reset(wait)
	}
}

// wait blocks until an event is available to the consumer or ctx is done.
func (h *hub) wait(ctx context.Context, consumer string) {
	for {
		h.mu.Lock()
		if h.hasAvailable(consumer) {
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

// each calls do for every attempt name while holding the lock. It returns the names for which do returned false,
// because the attempt had already ended.
func (h *hub) each(names []string, do func(i int) bool) (delay []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.wakeIfChanged()
	for i, name := range names {
		if !do(i) {
			delay = append(delay, name)
		}
	}
	return delay
}

// disconnect reclaims the events of a consumer that has left. lost is set if its connection failed.
func (h *hub) disconnect(consumer string, lost bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.wakeIfChanged()
	h.Leave(consumer, lost)
}

// Sink is the Sink through which one lane delivers to a consumer group.
type Sink struct {
	hub      *hub
	exists   func(context.Context, *subscription.Event) (bool, error) // may be nil
	stopping bool                                                     // End has been called; guarded by hub.mu
}

// Deliver offers the delivery's only event to the consumers and waits for the result.
func (s *Sink) Deliver(ctx context.Context, events []subscription.Event) error {
	got := make(chan error, 1)
	t := &Attempt{Event: &events[0], OnDone: func(err error) { got <- err }}
	s.Offer(ctx, t)
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		s.Cancel(t)
		return <-got
	}
}

// Offer offers attempts to the consumers without waiting for their results. It fails them if ctx is done or the lane is
// stopping.
func (s *Sink) Offer(ctx context.Context, all ...*Attempt) {
	for _, t := range all {
		t.lane = s
	}
	s.hub.put(ctx, all...)
}

// Cancel ends an attempt with context.Canceled, unless it has already ended.
func (s *Sink) Cancel(t *Attempt) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	defer s.hub.wakeIfChanged()
	s.hub.withdraw(t, context.Canceled)
}

// slowAckThreshold is how long an event may remain unacknowledged before the status reports it.
const slowAckThreshold = time.Minute

// StallReason explains why the lane's events are not being acknowledged. It returns "" if the lane is not stalled.
func (s *Sink) StallReason(now time.Time) string {
	if !s.hub.hasConsumers(now) {
		return "no consumer is connected"
	}
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	out, first := 0, now
	for _, t := range s.hub.inFlight {
		if t.lane == s {
			out++
			first = subscription.Earliest(first, t.leasedAt)
		}
	}
	if now.Sub(first) < slowAckThreshold {
		return ""
	}
	return fmt.Sprintf("%d events are unacknowledged, the oldest since %s", out, first.UTC().Format(time.RFC3339))
}

// End withdraws the events that no consumer has taken. The worker calls it before it stops.
func (s *Sink) End() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	defer s.hub.wakeIfChanged()
	s.stopping = true
	s.hub.withdrawQueued(s, workerStopped())
}

// CancelAll ends all of the lane's attempts with context.Canceled.
func (s *Sink) CancelAll() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	defer s.hub.wakeIfChanged()
	s.hub.withdrawQueued(s, context.Canceled)
	for _, t := range s.hub.inFlight {
		if t.lane == s {
			s.hub.end(t, context.Canceled)
		}
	}
}

// Close does nothing, because the hub outlives the worker.
func (s *Sink) Close() {}
