package entity

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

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
	r.warn(b.kind, "handler returned an invalid result", "process", a.name, "key", f.Key, "task", f.TaskID, "error", FaultSummary(f.Err))
	r.count(b.kind, "result")
	r.publish(b.kind, f.Err)
}

// FaultSummary describes a handler's fault for the log, which no erasure reaches. The message of a handler's error or
// of an invalid result may quote events, so it is omitted. The caller of the command receives it.
func FaultSummary(err error) string {
	e := errs.As(err)
	reason := e.Details["reason"]
	if reason == "handler_timeout" || reason == "handler_crashed" || reason == "replay" { // Gesta's own messages
		return e.Message
	}
	field, _, _ := strings.Cut(e.Details["field"], ".") // the rest of the path may come from the data
	summary := "code " + string(e.Code)
	for _, detail := range [][2]string{{"reason", reason}, {"field", field}, {"limit", e.Details["limit"]}} {
		if detail[1] != "" {
			summary += fmt.Sprintf(", %s %s", detail[0], detail[1])
		}
	}
	return summary
}

// Diagnostic is output of a handler that explains a failed task to an operator, as Result.Err. Callers do not receive it.
type Diagnostic string

// Error returns the output.
func (d Diagnostic) Error() string { return string(d) }

// publish reports the cause of a fault to the listener, marked so that it is withheld after any later erasure.
func (r *faultReporter) publish(k *kind, err error) {
	notify := r.cfg.Listener.FaultCause
	if notify == nil {
		return
	}
	cause := err.Error()
	if d := Diagnostic(""); errors.As(err, &d) {
		cause += ": " + string(d)
	}
	notify(k.name, sensitive.Mark(sensitive.Subject{Topics: []string{k.name}, Read: r.now}, FaultSummary(err), cause))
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
	r.warn(e.kind, "handler failed", "key", e.key, "error", FaultSummary(err))
	r.count(e.kind, "failure")
	r.publish(e.kind, err)
}
