package lane

import (
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// health is the core's assessment of the sink.
type health struct {
	batchSize, concurrency int // current batch size and concurrency, reduced after a failure
	widenAt                time.Time
	growAt                 time.Time // when the batch size may grow again after FaultSize
	timeoutsUntil          time.Time // until when further streams are expected to hang; see pickUntried
	failures               int
	suspect                *suspect
	lastSuccess            uint64 // ID of the newest successful delivery, and the time of the last success
	lastSuccessAt          time.Time
	sinkDown               bool // the sink is considered down
	unattributed           bool // an event is failing, and no other stream has provided evidence
	backoffs               int  // number of consecutive backoffs
	transient              int  // number of consecutive transient failures since transientSince
	transientSince         time.Time
	backoffUntil           time.Time
	downSince              time.Time
	retryFailingAt         time.Time // set while the sink is down for some streams at least: when to retry those
	stopReason             string    // if not empty, why the lane is stopped until an operator resumes it
	namesCommand           bool      // stopReason names the command that continues the lane
	attempts               int       // in strict order, the failure count of the first event
	failingSince           time.Time // time of the first of those failures
	delay                  strictDelay
	lastFailure            *subscription.Failure
	lastFailed             subscription.HoldKey // the event of the last failure; its revision is 0 if that no longer blocks anything
}

// suspect is an event that failed on its own and whose failure has not been attributed yet.
type suspect struct {
	key       subscription.HoldKey
	seq       uint64    // sequence number of the failure
	confirmed bool      // another stream succeeded recently or since the previous failure
	exempt    bool      // the failure does not count, because it is a partial outage
	final     bool      // the error policy applies if the failure is attributed, so the event is not retried meanwhile
	deadline  time.Time // deadline for evidence from another stream
}

const (
	// InitialBackoff and MaxBackoff bound the backoff while a sink is unavailable.
	InitialBackoff = time.Second
	MaxBackoff     = 30 * time.Second
	// TransientBackoff is the initial delay after a transient failure.
	TransientBackoff = 20 * time.Millisecond
	// overdueRetryDelay is the retry delay for an event that has been failing for MinRetryDuration while the sink is
	// up.
	overdueRetryDelay = 200 * time.Millisecond
	// AttributionTimeout is how long to wait for another stream's event that could attribute a failure.
	AttributionTimeout = time.Second
	// recentSuccess is how long after a success the sink is assumed to be up.
	recentSuccess = 10 * time.Second
	// After FaultSize, the batch size does not grow for sizeBackoffFactor times the duration of the failed delivery.
	sizeBackoffFactor = 10
	// WidenAfter is the failure-free period after which concurrency doubles.
	WidenAfter = 2 * time.Second
)

// farFuture is a time that is never reached.
var farFuture = time.Unix(1<<40, 0)

// stuck reports whether transient failures have persisted, for example because another session holds a lock.
func (h *health) stuck(now time.Time) bool {
	return h.transient > 1 && now.Sub(h.transientSince) >= MaxBackoff
}

// probing reports whether the next deliveries serve to attribute a failure.
func (h *health) probing() bool { return h.suspect != nil || h.sinkDown }

// backoff returns the delay after n earlier backoffs. It doubles from initial up to limit.
func backoff(initial time.Duration, n int, limit time.Duration) time.Duration {
	return min(initial<<min(n, 10), limit)
}

// isWitness reports whether d started after the suspect failed and belongs to another stream. If so, its result
// attributes the suspect's failure.
func (h *health) isWitness(d *Delivery) bool {
	s := h.suspect
	return s != nil && d.ID > s.seq && d.items[0].stream.key != s.key.Stream()
}

// retryDelay returns the delay after the given number of failures. Unless RetryInterval is set, it doubles each time,
// so that all attempts together span MinRetryDuration.
func (s *Settings) retryDelay(attempts int) time.Duration {
	if s.RetryInterval > 0 {
		return s.RetryInterval
	}
	n := min(max(s.Attempts-1, 1), 20)
	first := max(s.MinRetryDuration/time.Duration(1<<n-1), 10*time.Millisecond)
	return min(first<<min(attempts-1, 20), max(MaxBackoff, s.MinRetryDuration))
}

// isOverdue reports whether an event has been failing for at least Settings.MinRetryDuration.
func (s *Settings) isOverdue(now time.Time, h subscription.Hold) bool {
	return now.UnixMilli()-h.Since >= s.MinRetryDuration.Milliseconds()
}

// stop halts delivery until an operator resumes the lane. The reason must name the command that continues it.
func (h *health) stop(reason string) { h.stopReason, h.namesCommand = reason, true }

// stopAfter is like stop, for a failure that states its own remedy.
func (h *health) stopAfter(f *subscription.Failure) {
	h.stopReason, h.namesCommand = f.Error(), f.NamesCommand
}

// ResumeHint is the remedy that ends the reason for a stop.
const ResumeHint = "; fix the cause, then run `gesta subscriptions resume`"

// raiseConcurrency doubles the concurrency, up to limit, after a period without failures.
func (h *health) raiseConcurrency(now time.Time, limit int) {
	if h.sinkDown || h.concurrency >= limit || h.widenAt.After(now) {
		return
	}
	h.concurrency = min(h.concurrency*2, limit)
	h.widenAt = now.Add(WidenAfter)
}

// isBlocked reports whether the whole lane is stopped or backing off.
func (h *health) isBlocked(now time.Time) bool {
	return h.stopReason != "" || h.backoffUntil.After(now)
}

// resume clears a stop and any backoff, so that delivery continues immediately.
func (h *health) resume() {
	h.stopReason, h.backoffUntil, h.retryFailingAt, h.backoffs, h.attempts = "", time.Time{}, time.Time{}, 0, 0
}
