package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// breaker is a circuit breaker with exponential backoff.
type breaker struct {
	failures  int           // consecutive
	backoff   time.Duration // duration of the last open period
	openUntil time.Time     // zero while closed
}

// fail records a failure and reports whether the breaker is open. It opens at breakerThreshold consecutive failures,
// and each further failure doubles the backoff.
func (b *breaker) fail(now time.Time) bool {
	if b.failures++; b.failures < breakerThreshold {
		return false
	}
	b.backoff = min(max(2*b.backoff, minBreakerBackoff), maxBreakerBackoff)
	b.openUntil = now.Add(b.backoff)
	return true
}

// entityBreaker is the circuit breaker of an entity whose last task failed. It is separate from the handler's, so that
// one failing entity does not block others.
type entityBreaker struct {
	breaker
	streak uint64 // the handler's failure streak in which the entity was last counted
}

// circuitBreakers fails commands immediately while their entity or their handler keeps failing. It maintains the
// breakers in entity.circuit and in each binding.
type circuitBreakers struct {
	*env
	faults *faultReporter
}

// recordSuccess resets and closes the circuit breaker of handler b, after it has answered a task of b's kind
// successfully.
func (cb *circuitBreakers) recordSuccess(b *binding) {
	b.breaker = breaker{}
	cb.report(b, false)
}

// recordFailure counts a failed task in the circuit breakers of entity e and handler b. An entity counts only once in
// the handler's run of consecutive failures, because its repeated failures say nothing about other entities. The probe
// task of an open breaker always counts.
func (cb *circuitBreakers) recordFailure(b *binding, e *entity) {
	if e.breaker == nil {
		e.breaker = &entityBreaker{}
	}
	if e.breaker.fail(cb.now) && e.breaker.failures == breakerThreshold {
		cb.faults.warn(e.kind, "entity circuit breaker opened; its commands fail immediately until one of its tasks succeeds", "key", e.key, "process", b.attachment.name, "failures", e.breaker.failures)
	}
	if b.failures == 0 {
		b.streak = cb.newID()
	}
	if e.breaker.streak == b.streak && b.openUntil.IsZero() {
		return
	}
	e.breaker.streak = b.streak
	if b.fail(cb.now) {
		cb.report(b, true)
	}
}

// check returns an error if the circuit breaker of the entity or of its handler is open.
func (cb *circuitBreakers) check(e *entity, b *binding) error {
	if e.breaker != nil && cb.now.Before(e.breaker.openUntil) {
		return errBreakerOpen(&e.breaker.breaker, "%s/%s at handler %s", e.kind.name, e.key, b.attachment.name)
	}
	if cb.isOpen(b) {
		return errBreakerOpen(&b.breaker, "%s at handler %s", e.kind.name, b.attachment.name)
	}
	return nil
}

// errBreakerOpen returns the error for a command that breaker b blocks. The format what and its args name the entity or
// handler that b guards.
func errBreakerOpen(b *breaker, what string, args ...any) error {
	args = append(args, b.failures, b.openUntil.UTC().Format(time.RFC3339))
	return errs.New(errs.Unavailable, "the circuit breaker for "+what+" is open after %d consecutive task failures; the command was not executed; retry after %s", args...).With("reason", "circuit_breaker")
}

// isOpen reports whether a handler's circuit breaker blocks a task. After the backoff, it admits one probe task and
// stays open until that task is answered.
func (cb *circuitBreakers) isOpen(b *binding) bool {
	if b.openUntil.IsZero() {
		return false
	}
	if cb.now.Before(b.openUntil) {
		return true
	}
	b.openUntil = cb.now.Add(max(b.conf.Timeout, b.backoff))
	return false
}

// report logs that a handler's circuit breaker has opened or closed, and notifies the listener. It does nothing if that
// state was already reported.
func (cb *circuitBreakers) report(b *binding, open bool) {
	if b.open == open {
		return
	}
	b.open = open
	if open {
		cb.cfg.Logger.Error("circuit breaker opened; commands fail immediately until the handler recovers", "kind", b.kind.name, "process", b.attachment.name, "failures", b.failures, "until", b.openUntil)
	} else {
		cb.cfg.Logger.Info("circuit breaker closed", "kind", b.kind.name, "process", b.attachment.name)
	}
	if notify := cb.cfg.Listener.Breaker; notify != nil {
		notify(b.kind.name, open)
	}
}
