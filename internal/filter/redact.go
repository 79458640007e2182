package filter

import (
	"errors"
	"strings"
)

// evaluationError wraps an error of the CEL library, whose text may quote values.
type evaluationError struct{ cause error }

func (e *evaluationError) Error() string { return e.summary() + ": " + e.cause.Error() }

func (e *evaluationError) Unwrap() error { return e.cause }

// summary describes the failure without values.
func (e *evaluationError) summary() string {
	if strings.Contains(e.cause.Error(), "no such overload") {
		return "expression evaluation failed: type mismatch"
	}
	return "expression evaluation failed"
}

// WithoutValues returns the message of an evaluation error without the CEL library's detail, which may quote values.
// Callers that add context to such an error must wrap it with %w.
func WithoutValues(err error) string {
	if failed, ok := errors.AsType[*evaluationError](err); ok {
		return strings.ReplaceAll(err.Error(), failed.Error(), failed.summary())
	}
	return err.Error()
}
