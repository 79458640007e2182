package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// rejectDecision fails a command whose decision is invalid, and notifies the handler.
func (c *Core) faulty(s *seat, e *entity, cmd *command, err error) {
	c.fault(s, Fault{Kind: e.kind.name, Key: e.key, Err: err})
	cmd.err, cmd.proved = err, true
	c.decide(e, cmd)
}

// fault sends a fault to the handler, logs it and counts it.
func (c *Core) fault(s *seat, f Fault) {
	const most = 64 // per frame, in case every result is invalid
	a := s.att
	if len(a.frame.Faults) < most {
		a.frame.Faults = append(a.frame.Faults, f)
		c.touch(a)
	}
	c.warn(s.kind, "handler returned an invalid result", "process", a.name, "key", f.Key, "task", f.TaskID, "error", f.Err)
	c.count(s.kind, "result")
}

func (c *Core) count(k *kind, fault string) {
	if told := c.cfg.Listener.Faulted; told != nil {
		told(k.name, fault)
	}
}

// logLimiter rate-limits the fault messages of a kind. A broken handler can fail thousands of times per second.
type lines struct {
	since time.Time
	n     int
}

// warn logs a fault unless the rate limit is exceeded. logSuppressed later reports how many were dropped.
func (c *Core) warn(k *kind, text string, args ...any) {
	if k.lines.n == 0 {
		k.lines.since = c.now
	}
	if k.lines.n++; k.lines.n <= mostLines {
		c.cfg.Logger.With("kind", k.name).Warn(text, args...)
	}
}

func (c *Core) tellLeftOut(k *kind) {
	if left := k.lines.n - mostLines; left > 0 {
		c.cfg.Logger.Warn("suppressed further handler fault messages", "kind", k.name, "left_out", left, "since", k.lines.since)
	}
	k.lines.n = 0
}

func (c *Core) tellFault(e *entity, err error) {
	c.warn(e.kind, "handler failed", "key", e.key, "error", err)
	c.count(e.kind, "failure")
}

// rejectResult fails a task whose result is malformed.
func (c *Core) wrong(t *inHand, format string, args ...any) {
	err := errs.New(errs.Internal, "the handler's result "+format, args...).With("reason", "handler_fault")
	c.fault(t.seat, Fault{TaskID: t.id, Kind: t.e.kind.name, Key: t.e.key, Err: err})
	c.endTask(t, err)
}

// failTask logs and ends a task that failed as a whole.
func (c *Core) failTask(t *inHand, err error) {
	c.tellFault(t.e, err)
	c.endTask(t, err)
}

// endTask fails a task's commands with err without writing anything, and drops the session, which can no longer be
// trusted.
func (c *Core) endTask(t *inHand, err error) {
	c.failed(t.seat, t.e)
	c.dropSession(t.e)
	c.keep(t.e, nil)
	for cmd := t.commands.pop(); cmd != nil; cmd = t.commands.pop() {
		cmd.err, cmd.proved = err, true
		c.decide(t.e, cmd)
	}
}
