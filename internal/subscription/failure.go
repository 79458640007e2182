package subscription

import (
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// Errors that TxSink.Commit may return in addition to a *Failure.
var (
	ErrMoved   = errors.New("the checkpoint was modified concurrently")
	ErrUnknown = errors.New("the transaction may have been committed")
	// ErrBehind is returned by Rebuilder.Replace if it blocked the live table but the rebuilt table did not catch up.
	ErrBehind = errors.New("timed out waiting for the rebuilt table to catch up")
)

// EventFailure returns the failure of an event that cannot be converted for its sink because of err.
func EventFailure(err error) *Failure {
	return (&Failure{Fault: FaultEvent, Message: err.Error()}).causedBy(err)
}

// Classified reports whether a sink must return err unchanged, because the worker already knows how to handle it.
func Classified(err error) bool {
	var f *Failure
	return err == nil || errors.As(err, &f) || errors.Is(err, ErrMoved) || errors.Is(err, ErrUnknown) ||
		errs.AsPanic(err) != nil
}

// causedBy keeps err in f's chain if it is a recovered panic, so that it stops the lane regardless of f.Fault.
func (f *Failure) causedBy(err error) *Failure {
	if errs.AsPanic(err) != nil {
		f.panicked = err
	}
	return f
}

// Unwrap returns the recovered panic that caused the failure, or nil.
func (f *Failure) Unwrap() error { return f.panicked }

// Error returns the failure including the sink's own message, which may quote user data.
func (f *Failure) Error() string {
	switch {
	case f.Message == "":
		return f.StoredReason()
	case f.Code+f.Table+f.Column == "":
		return f.Message
	}
	return f.StoredReason() + ": " + f.Message
}

// StoredReason returns the part of the failure that is safe to store: Reason, or else the code, table and column.
func (f *Failure) StoredReason() string {
	if f.Reason != "" {
		return f.Reason
	}
	var parts []string
	for _, part := range []struct{ name, value string }{{"code", f.Code}, {"table", f.Table}, {"column", f.Column}} {
		if part.value != "" {
			parts = append(parts, part.name+" "+part.value)
		}
	}
	if len(parts) == 0 {
		return "refused"
	}
	return strings.Join(parts, ", ")
}
