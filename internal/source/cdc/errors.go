package cdc

import (
	"context"
	"errors"
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/source"
)

// IsGap reports whether err is a *source.GapError.
func IsGap(err error) bool { return errors.As(err, new(*source.GapError)) }

// IsClassified reports whether the source's worker already knows how to handle err, which may be nil.
func IsClassified(err error) bool {
	return err == nil || IsGap(err) || errors.As(err, new(*source.StopError)) || errors.Is(err, source.ErrReopen)
}

// SkipRemedy ends the message of a stop at changes that cannot be read.
const SkipRemedy = "resync the source to continue after these changes. " +
	"For an outbox, delete the source and apply it again without order_by, which loses the events of all unread rows"

// ForOutbox returns a classified error as it applies to an outbox, whose gaps a resync cannot repair.
func ForOutbox(err error) error {
	var lost *source.GapError
	if !errors.As(err, &lost) {
		return err
	}
	return &source.GapError{Message: lost.Message + ". An outbox cannot be resynced because its earlier rows have been deleted; an operator must resume the source"}
}

// CheckError returns the result of source.Checker for an error and its classified form. A timeout remains recognizable.
func CheckError(err, classified error) error {
	var stopped *source.StopError
	var timeout interface{ Timeout() bool }
	switch {
	case errors.As(classified, &stopped):
		return errs.New(errs.Invalid, "%s", stopped.Message)
	case errors.As(err, &timeout) && timeout.Timeout():
		return fmt.Errorf("%w (%w)", classified, context.DeadlineExceeded)
	}
	return classified
}

// MaxFailures is how often a feed may fail identically at the same position before the source stops.
const MaxFailures = 3

// RepeatedFailure tracks how the most recent feeds failed. Only one feed uses it at a time.
type RepeatedFailure struct {
	position, text string
	count          int
}

// Check returns a feed's classified error. If the server keeps failing at the same position, for example on a value
// that is too large to send, it converts the error into a *source.StopError. Only errors of the server's stream count.
func (f *RepeatedFailure) Check(at string, err error, streamFailed bool) error {
	if !streamFailed || IsClassified(err) {
		return err
	}
	if f.position != at || f.text != err.Error() {
		*f = RepeatedFailure{position: at, text: err.Error()}
	}
	if f.count++; f.count < MaxFailures {
		return err
	}
	return &source.StopError{Message: "the database repeatedly fails to send the changes after " + at + ": " + f.text +
		". Fix the problem upstream, or " + SkipRemedy}
}
