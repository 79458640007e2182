package lane

import (
	"math"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Ambiguous failures of several streams in a row look like an outage, but may also be a run of bad events. The lane
// therefore backs off only for the streams that have failed, and keeps probing with the others. Each stream is such a
// probe at most once, so the sink receives fewer requests than it would if it were healthy.

const (
	// The delay between probes is the duration of the outage divided by probeDivisor, within these limits.
	minProbeDelay, maxProbeDelay = 5 * time.Millisecond, 2 * time.Second
	probeDivisor                 = 100
)

// streamsFailed marks the sink as down after a failure that need not affect the streams that have not been tried.
func (fh *failureHandler) streamsFailed(f *subscription.Failure) {
	h, now := fh.health, fh.now
	repeatAt, backoffs := h.retryFailingAt, h.backoffs
	fh.sinkFailed(f)
	if f.RetryAfter > 0 {
		return
	}
	if h.retryFailingAt = h.backoffUntil; repeatAt.After(now) { // a probe does not extend the backoff
		h.retryFailingAt, h.backoffs = repeatAt, backoffs
	}
	h.backoffUntil = now.Add(min(max(now.Sub(h.downSince)/probeDivisor, minProbeDelay), maxProbeDelay))
}

// mayRetry reports whether the next delivery may include failing streams. Their deliveries are often slow, so they get
// at most half of the concurrency.
func (sch *scheduler) mayRetry() bool {
	return !sch.health.retryFailingAt.After(sch.now) && sch.deliveries.retries < max(sch.health.concurrency/2, 1)
}

// needsSample reports whether the last free request is reserved for sampling the window after a timeout. Otherwise, the
// request in log order and the retries could occupy all requests with streams that hang.
func (sch *scheduler) needsSample() bool {
	if !sch.health.timeoutsUntil.After(sch.now) { // first, because this runs for every delivery
		return false
	}
	for _, d := range sch.deliveries.inFlight {
		if d.sample {
			return false
		}
	}
	return len(sch.deliveries.inFlight) >= max(sch.settings.Concurrency-1, 1)
}

// nextSlot returns when another delivery may start although those in flight use up a reduced concurrency, or zero if it
// may not. A request counts toward that limit only for WidenAfter, or it would block the lane until it times out.
func (sch *scheduler) nextSlot() time.Time {
	h, n := sch.health, len(sch.deliveries.inFlight)
	if n < h.concurrency || n >= sch.settings.Concurrency || h.sinkDown && h.retryFailingAt.IsZero() {
		return time.Time{}
	}
	return sch.deliveries.startTimes()[n-h.concurrency].Add(WidenAfter)
}

// pickUntried selects the next event of a stream that is not failing, or returns nil. Events that fail or hang tend to
// be adjacent, so it selects the last such stream for an even n, and otherwise positions that are spread evenly over the
// window.
func (w *window) pickUntried(n int) []*item {
	var untried []*item
	for _, it := range w.items {
		if s := it.stream; s.scanned != w.scan && it.due() && !s.failing {
			s.scanned = w.scan
			untried = append(untried, it)
		}
	}
	if w.scan++; len(untried) == 0 {
		return nil
	}
	i := len(untried) - 1
	if n%2 == 1 {
		_, fraction := math.Modf(float64(n/2) * math.Phi)
		i = int(fraction * float64(len(untried)))
	}
	return []*item{untried[i]}
}
