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
func (b *circuitBreakers) recordSuccess(s *binding) {
	s.breaker = breaker{}
	b.report(s, false)
}

// recordFailure records the failure of an entity's task. An entity counts only once in a handler's failure streak, because its
// repeated failures say nothing about other entities. The trial task of an open breaker always counts.
func (b *circuitBreakers) recordFailure(s *binding, e *entity) {
	if e.circuit == nil {
		e.circuit = &entityBreaker{}
	}
	if e.circuit.fail(b.now) && e.circuit.failures == breakerThreshold {
		b.faults.warn(e.kind, "entity circuit breaker opened; its commands fail immediately until one of its tasks succeeds", "key", e.key, "process", s.att.name, "failures", e.circuit.failures)
	}
	if s.failures == 0 {
		s.streak = b.newID()
	}
	if e.circuit.streak == s.streak && s.openUntil.IsZero() {
		return
	}
	e.circuit.streak = s.streak
	if s.fail(b.now) {
		b.report(s, true)
	}
}

// check returns an error if the circuit breaker of the entity or of its handler is open.
func (b *circuitBreakers) check(e *entity, s *binding) error {
	if e.circuit != nil && b.now.Before(e.circuit.openUntil) {
		return errOpen(&e.circuit.breaker, "%s/%s at handler %s", e.kind.name, e.key, s.att.name)
	}
	if b.isOpen(s) {
		return errOpen(&s.breaker, "%s at handler %s", e.kind.name, s.att.name)
	}
	return nil
}

func errOpen(b *breaker, what string, args ...any) error {
	args = append(args, b.failures, b.openUntil.UTC().Format(time.RFC3339))
	return errs.New(errs.Unavailable, "the circuit breaker for "+what+" is open after %d consecutive task failures; the command was not executed; retry after %s", args...).With("reason", "circuit_breaker")
}

// isOpen reports whether a binding's circuit breaker blocks a task. After the backoff, it admits one trial task and
// stays open until that task is answered.
func (b *circuitBreakers) isOpen(s *binding) bool {
	if s.openUntil.IsZero() {
		return false
	}
	if b.now.Before(s.openUntil) {
		return true
	}
	s.openUntil = b.now.Add(max(s.conf.Timeout, s.backoff))
	return false
}

func (b *circuitBreakers) report(s *binding, open bool) {
	if s.open == open {
		return
	}
	s.open = open
	if open {
		b.cfg.Logger.Error("circuit breaker opened; commands fail immediately until the handler recovers", "kind", s.kind.name, "process", s.att.name, "failures", s.failures, "until", s.openUntil)
	} else {
		b.cfg.Logger.Info("circuit breaker closed", "kind", s.kind.name, "process", s.att.name)
	}
	if notify := b.cfg.Listener.Breaker; notify != nil {
		notify(s.kind.name, open)
	}
}
