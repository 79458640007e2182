package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
)

// ExitInterrupted is the conventional exit code of a process that was terminated by Ctrl-C.
const ExitInterrupted = 130

// ExitCode is the exit code of another program, with which the CLI exits without a message.
type ExitCode int

// Error describes the exit code.
func (c ExitCode) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// HintedError is an error with advice for the user.
type HintedError struct {
	error
	Lines []string
}

// Unwrap returns the error without its hints.
func (h HintedError) Unwrap() error { return h.error }

// WithHint adds lines of advice to an error.
func WithHint(err error, lines ...string) error {
	if len(lines) == 0 {
		return err
	}
	return HintedError{err, lines}
}

// WithFlagName rewrites a server error about a request field so that it names the corresponding flag or argument.
func WithFlagName(err error, field, flag string) error {
	var remote *client.Error
	if !errors.As(err, &remote) || remote.Details["field"] != field {
		return err
	}
	e := *remote
	e.Message = errfield.Rename(&errs.Error{Message: e.Message, Details: e.Details}, flag).Message
	return &e
}

// Fail prints an error with its hints, and returns the exit code for its error code.
func (a *App) Fail(err error) int {
	var exit ExitCode
	if errors.As(err, &exit) {
		return int(exit)
	}
	if errors.Is(err, context.Canceled) && a.Ctx.Err() != nil {
		return a.interrupted(err)
	}
	code, message := CodeOf(err)
	if message != "" {
		a.Note("gesta: %s: %s", code, message)
	}
	var h HintedError
	if errors.As(err, &h) {
		for _, line := range h.Lines {
			a.Note("  %s", line)
		}
	}
	for _, line := range a.adminTokenHint(code) {
		a.Note("  %s", line)
	}
	return errs.RowOf(code).Exit
}

// interrupted returns the exit code for an interrupted command. It prints only the error's hints, because the user
// caused the interruption and the command has already reported its progress.
func (a *App) interrupted(err error) int {
	var h HintedError
	if errors.As(err, &h) {
		for _, line := range h.Lines {
			a.Note("%s", line)
		}
	}
	return ExitInterrupted
}

// JoinErrors combines two errors into a single-line error. Either may be nil.
func JoinErrors(first, second error) error {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	return fmt.Errorf("%w; %w", first, second)
}

// CodeOf returns an error's code and its message without the code prefix. The message is empty for an error that has
// already been reported.
func CodeOf(err error) (errs.Code, string) {
	var r ReportedError
	if errors.As(err, &r) {
		return r.Code, ""
	}
	var remote *client.Error
	if errors.As(err, &remote) {
		return errs.Code(remote.Code), strings.Replace(err.Error(), remote.Error(), remote.Message, 1)
	}
	e := errs.As(err)
	return e.Code, e.Message
}

// ReportedError is an error whose details have already been printed.
type ReportedError struct{ Code errs.Code }

// Error returns the error code.
func (r ReportedError) Error() string { return string(r.Code) }
