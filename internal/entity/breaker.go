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

// succeeded records a success of a handler for one entity kind, which closes its circuit breaker for that kind.
func (c *Core) succeeded(s *binding) {
	s.breaker = breaker{}
	c.reportBreaker(s, false)
}

// failed records the failure of an entity's task. An entity counts only once in a handler's failure streak, because its
// repeated failures say nothing about other entities. The trial task of an open breaker always counts.
func (c *Core) failed(s *binding, e *entity) {
	if e.circuit == nil {
		e.circuit = &entityBreaker{}
	}
	if e.circuit.fail(c.now) && e.circuit.failures == breakerThreshold {
		c.warn(e.kind, "entity circuit breaker opened; its commands fail immediately until one of its tasks succeeds", "key", e.key, "process", s.att.name, "failures", e.circuit.failures)
	}
	if s.failures == 0 {
		s.streak = c.id()
	}
	if e.circuit.streak == s.streak && s.openUntil.IsZero() {
		return
	}
	e.circuit.streak = s.streak
	if s.fail(c.now) {
		c.reportBreaker(s, true)
	}
}

// checkBreakers returns an error if the circuit breaker of the entity or of its handler is open.
func (c *Core) checkBreakers(e *entity, s *binding) error {
	if e.circuit != nil && c.now.Before(e.circuit.openUntil) {
		return errOpen(&e.circuit.breaker, "%s/%s at handler %s", e.kind.name, e.key, s.att.name)
	}
	if c.isOpen(s) {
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
func (c *Core) isOpen(s *binding) bool {
	if s.openUntil.IsZero() {
		return false
	}
	if c.now.Before(s.openUntil) {
		return true
	}
	s.openUntil = c.now.Add(max(s.conf.Timeout, s.backoff))
	return false
}

func (c *Core) reportBreaker(s *binding, open bool) {
	if s.open == open {
		return
	}
	s.open = open
	if open {
		c.cfg.Logger.Error("circuit breaker opened; commands fail immediately until the handler recovers", "kind", s.kind.name, "process", s.att.name, "failures", s.failures, "until", s.openUntil)
	} else {
		c.cfg.Logger.Info("circuit breaker closed", "kind", s.kind.name, "process", s.att.name)
	}
	if notify := c.cfg.Listener.Breaker; notify != nil {
		notify(s.kind.name, open)
	}
}
