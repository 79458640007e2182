package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// breaker is a circuit breaker with exponential backoff.
type breaker struct {
	failures  int // consecutive
	backoff   time.Duration
	openUntil time.Time // zero while closed
}

// fail records a failure and reports whether the breaker is open.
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

// recordSuccess records a success of a handler for one entity kind, which closes its circuit breaker for that kind.
func (cb *circuitBreakers) recordSuccess(b *binding) {
	b.breaker = breaker{}
	cb.report(b, false)
}

// recordFailure records the failure of an entity's task. An entity counts only once in a handler's failure streak, because its
// repeated failures say nothing about other entities. The trial task of an open breaker always counts.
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

func errBreakerOpen(b *breaker, what string, args ...any) error {
	args = append(args, b.failures, b.openUntil.UTC().Format(time.RFC3339))
	return errs.New(errs.Unavailable, "the circuit breaker for "+what+" is open after %d consecutive task failures; the command was not executed; retry after %s", args...).With("reason", "circuit_breaker")
}

// isOpen reports whether a binding's circuit breaker blocks a task. After the backoff, it admits one trial task and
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
