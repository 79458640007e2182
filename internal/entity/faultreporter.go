package entity

import "time"

// faultReporter reports faults, which are invalid results or failures of a handler, to the log, to the metrics and to
// the handler itself. It maintains kind.faultLog.
type faultReporter struct {
	*env
	out *output
}

// report notifies handler b that one of its results was invalid, and logs and counts the fault.
func (r *faultReporter) report(b *binding, f Fault) {
	const maxFaults = 64 // per frame, in case every result is invalid
	a := b.attachment
	if len(a.frame.Faults) < maxFaults {
		a.frame.Faults = append(a.frame.Faults, f)
		r.out.markDirty(a)
	}
	r.warn(b.kind, "handler returned an invalid result", "process", a.name, "key", f.Key, "task", f.TaskID, "error", f.Err)
	r.count(b.kind, "result")
}

// count reports a fault to the metrics. fault is one of the categories listed at Listener.Faulted.
func (r *faultReporter) count(k *kind, fault string) {
	if notify := r.cfg.Listener.Faulted; notify != nil {
		notify(k.name, fault)
	}
}

// logLimiter rate-limits the fault messages of a kind. A broken handler can fail thousands of times per second.
type logLimiter struct {
	since time.Time // start of the current window
	n     int       // messages in the window, including suppressed ones
}

// warn logs a fault unless the rate limit is exceeded. logSuppressed later reports how many were dropped.
func (r *faultReporter) warn(k *kind, text string, args ...any) {
	if k.faultLog.n == 0 {
		k.faultLog.since = r.now
	}
	if k.faultLog.n++; k.faultLog.n <= maxLogLines {
		r.cfg.Logger.With("kind", k.name).Warn(text, args...)
	}
}

// logSuppressed logs how many fault messages of a kind the rate limit has dropped, if any, and starts a new window.
func (r *faultReporter) logSuppressed(k *kind) {
	if left := k.faultLog.n - maxLogLines; left > 0 {
		r.cfg.Logger.Warn("suppressed further handler fault messages", "kind", k.name, "left_out", left, "since", k.faultLog.since)
	}
	k.faultLog.n = 0
}

// logFailure logs and counts a handler's failure, timeout or crash on an entity.
func (r *faultReporter) logFailure(e *entity, err error) {
	r.warn(e.kind, "handler failed", "key", e.key, "error", err)
	r.count(e.kind, "failure")
}
