package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// breaker is a circuit breaker with exponential backoff.
type breaker struct {
	failures int // consecutive
	backoff  time.Duration
	openTo   time.Time // zero while closed
}

// fail records a failure and reports whether the breaker is open.
func (b *breaker) fail(now time.Time) bool {
	if b.failures++; b.failures < breakAfter {
		return false
	}
	b.backoff = min(max(2*b.backoff, breakFor), breakLongest)
	b.openTo = now.Add(b.backoff)
	return true
}

// entityBreaker is the circuit breaker of an entity whose last task failed. It is separate from the handler's, so that
// one failing entity does not block others.
type trouble struct {
	breaker
	row uint64 // the handler's failure streak in which the entity was last counted
}

// succeeded closes a handler's circuit breaker.
func (c *Core) succeeded(s *seat) {
	s.breaker = breaker{}
	c.tellBreaker(s, false)
}

// failed records the failure of an entity's task. An entity counts only once in a handler's failure streak, because its
// repeated failures say nothing about other entities. The trial task of an open breaker always counts.
func (c *Core) failed(s *seat, e *entity) {
	if e.trouble == nil {
		e.trouble = &trouble{}
	}
	if e.trouble.fail(c.now) && e.trouble.failures == breakAfter {
		c.warn(e.kind, "entity circuit breaker opened; its commands fail immediately until one of its tasks succeeds", "key", e.key, "process", s.att.name, "failures", e.trouble.failures)
	}
	if s.failures == 0 {
		s.row = c.id()
	}
	if e.trouble.row == s.row && s.openTo.IsZero() {
		return
	}
	e.trouble.row = s.row
	if s.fail(c.now) {
		c.tellBreaker(s, true)
	}
}

// checkBreakers returns an error if the circuit breaker of the entity or of its handler is open.
func (c *Core) heldBack(e *entity, s *seat) error {
	if e.trouble != nil && c.now.Before(e.trouble.openTo) {
		return errOpen(&e.trouble.breaker, "%s/%s at handler %s", e.kind.name, e.key, s.att.name)
	}
	if c.isOpen(s) {
		return errOpen(&s.breaker, "%s at handler %s", e.kind.name, s.att.name)
	}
	return nil
}

func errOpen(b *breaker, what string, args ...any) error {
	args = append(args, b.failures, b.openTo.UTC().Format(time.RFC3339))
	return errs.New(errs.Unavailable, "the circuit breaker for "+what+" is open after %d consecutive task failures; the command was not executed; retry after %s", args...).With("reason", "circuit_breaker")
}

// isOpen reports whether a binding's circuit breaker blocks a task. After the backoff, it admits one trial task and
// stays open until that task is answered.
func (c *Core) isOpen(s *seat) bool {
	if s.openTo.IsZero() {
		return false
	}
	if c.now.Before(s.openTo) {
		return true
	}
	s.openTo = c.now.Add(max(s.conf.Timeout, s.backoff))
	return false
}

func (c *Core) tellBreaker(s *seat, open bool) {
	if s.open == open {
		return
	}
	s.open = open
	if open {
		c.cfg.Logger.Error("circuit breaker opened; commands fail immediately until the handler recovers", "kind", s.kind.name, "process", s.att.name, "failures", s.failures, "until", s.openTo)
	} else {
		c.cfg.Logger.Info("circuit breaker closed", "kind", s.kind.name, "process", s.att.name)
	}
	if told := c.cfg.Listener.Breaker; told != nil {
		told(s.kind.name, open)
	}
}
