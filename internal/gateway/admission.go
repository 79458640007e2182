package gateway

import (
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// admission holds the node-wide conditions under which new requests are rejected. It is safe for concurrent use.
type admission struct {
	// appendErr is set while writes are rejected, for example for lack of disk space.
	appendErr atomic.Pointer[errs.Error]
	// draining is set once the node starts to shut down.
	draining atomic.Bool
}

// RejectAppends makes every append fail with err, before it reaches the log, until RejectAppends(nil) is called.
func (a *admission) RejectAppends(err *errs.Error) { a.appendErr.Store(err) }

// Drain rejects new appends and reads. Calls in flight continue.
func (a *admission) Drain() { a.draining.Store(true) }

// ErrDraining returns the error for a call that arrives while the node is shutting down.
func ErrDraining() *errs.Error {
	return errs.New(errs.Unavailable, "node is shutting down; retry, or use another node").With("reason", "draining")
}

// admit returns an error if the node is not accepting new work.
func (a *admission) admit() error {
	if a.draining.Load() {
		return ErrDraining()
	}
	return nil
}

// admitAppend returns an error if the node is not accepting writes.
func (a *admission) admitAppend() error {
	if err := a.appendErr.Load(); err != nil {
		return err
	}
	return a.admit()
}

// diskCheck is the readiness check that fails while writes are rejected.
func (a *admission) diskCheck() Check {
	if err := a.appendErr.Load(); err != nil {
		return Check{Name: "disk", Reason: err.Error()}
	}
	return Check{Name: "disk", OK: true}
}

// drainCheck is the readiness check that fails once the node starts to shut down.
func (a *admission) drainCheck() Check {
	if a.draining.Load() {
		return Check{Name: "draining", Reason: "node is shutting down"}
	}
	return Check{Name: "draining", OK: true}
}
