package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// breaker holds back what fails again and again.
type breaker struct {
	failures int // in a row
	backoff  time.Duration
	openTo   time.Time // zero: it is closed
}

// fail counts a failure, and tells whether the breaker is open.
func (b *breaker) fail(now time.Time) bool {
	if b.failures++; b.failures < breakAfter {
		return false
	}
	b.backoff = min(max(2*b.backoff, breakFor), breakLongest)
	b.openTo = now.Add(b.backoff)
	return true
}

// trouble is what is remembered of an entity whose last task failed. It has a breaker of its own, so that it holds up no other.
type trouble struct {
	breaker
	row uint64 // of its handler's failures, in which it was counted
}

// succeeded closes a handler's breaker.
func (c *Core) succeeded(s *seat) {
	s.breaker = breaker{}
	c.tellBreaker(s, false)
}

// failed counts the failure of an entity's task. In a row of its handler's failures an entity counts once: what it alone fails at says
// nothing about the others. Of an open breaker's only task each counts.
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

// heldBack tells why nothing may be sent to an entity's handler; nil: it may.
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

// isOpen reports whether nothing may be sent to a seat. When the time is over one task is tried; until it is answered the breaker is
// open still.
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
