package entity

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// rejectDecision fails a command whose decision is invalid, and notifies the handler.
func (c *Core) rejectDecision(s *binding, e *entity, cmd *command, err error) {
	c.fault(s, Fault{Kind: e.kind.name, Key: e.key, Err: err})
	cmd.err, cmd.confirmed = err, true
	c.markDecided(e, cmd)
}

// fault sends a fault to the handler, logs it and counts it.
func (c *Core) fault(s *binding, f Fault) {
	const maxFaults = 64 // per frame, in case every result is invalid
	a := s.att
	if len(a.frame.Faults) < maxFaults {
		a.frame.Faults = append(a.frame.Faults, f)
		c.markDirty(a)
	}
	c.warn(s.kind, "handler returned an invalid result", "process", a.name, "key", f.Key, "task", f.TaskID, "error", f.Err)
	c.countFault(s.kind, "result")
}

func (c *Core) countFault(k *kind, fault string) {
	if notify := c.cfg.Listener.Faulted; notify != nil {
		notify(k.name, fault)
	}
}

// logLimiter rate-limits the fault messages of a kind. A broken handler can fail thousands of times per second.
type logLimiter struct {
	since time.Time
	n     int
}

// warn logs a fault unless the rate limit is exceeded. logSuppressed later reports how many were dropped.
func (c *Core) warn(k *kind, text string, args ...any) {
	if k.faultLog.n == 0 {
		k.faultLog.since = c.now
	}
	if k.faultLog.n++; k.faultLog.n <= maxLogLines {
		c.cfg.Logger.With("kind", k.name).Warn(text, args...)
	}
}

func (c *Core) logSuppressed(k *kind) {
	if left := k.faultLog.n - maxLogLines; left > 0 {
		c.cfg.Logger.Warn("suppressed further handler fault messages", "kind", k.name, "left_out", left, "since", k.faultLog.since)
	}
	k.faultLog.n = 0
}

func (c *Core) logFailure(e *entity, err error) {
	c.warn(e.kind, "handler failed", "key", e.key, "error", err)
	c.countFault(e.kind, "failure")
}

// rejectResult fails a task whose result is malformed.
func (c *Core) rejectResult(t *activeTask, format string, args ...any) {
	err := errs.New(errs.Internal, "the handler's result "+format, args...).With("reason", "handler_fault")
	c.fault(t.binding, Fault{TaskID: t.id, Kind: t.e.kind.name, Key: t.e.key, Err: err})
	c.endTask(t, err)
}

// failTask logs and ends a task that failed as a whole.
func (c *Core) failTask(t *activeTask, err error) {
	c.logFailure(t.e, err)
	c.endTask(t, err)
}

// endTask fails a task's commands with err without writing anything, and drops the session, which can no longer be
// trusted.
func (c *Core) endTask(t *activeTask, err error) {
	c.failed(t.binding, t.e)
	c.dropSession(t.e)
	c.cacheState(t.e, nil)
	for cmd := t.commands.pop(); cmd != nil; cmd = t.commands.pop() {
		cmd.err, cmd.confirmed = err, true
		c.markDecided(t.e, cmd)
	}
}
