package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// exitInterrupted is the conventional exit code of a process that was terminated by Ctrl-C.
const exitInterrupted = 130

// hinted is an error with advice for the user.
type hinted struct {
	error
	lines []string
}

func (h hinted) Unwrap() error { return h.error }

// withHint adds lines of advice to an error.
func withHint(err error, lines ...string) error {
	if len(lines) == 0 {
		return err
	}
	return hinted{err, lines}
}

// usageError wraps a parser error with the invalid code and usage hints.
func usageError(err error) error {
	coded := errs.New(errs.Invalid, "%w", err)
	var parse *parseError
	if !errors.As(err, &parse) {
		return withHint(coded, `run "gesta --help" for a list of commands`)
	}
	if parse.context.Selected() == nil {
		return withHint(coded, append(parseHints(parse), `run "gesta --help" for usage`)...)
	}
	return withHint(coded, append(parseHints(parse), `run "gesta `+commandPath(parse.context.Selected())+` --help" for usage`)...)
}

// commandPath returns a command's full name without "gesta", for example "topics create".
func commandPath(n *kong.Node) string {
	if n.Parent == nil || n.Parent.Type == kong.ApplicationNode {
		return n.Name
	}
	return commandPath(n.Parent) + " " + n.Name
}

// withFlagName rewrites a server error about a request field so that it names the corresponding flag or argument.
func withFlagName(err error, field, flag string) error {
	var remote *client.Error
	if !errors.As(err, &remote) || remote.Details["field"] != field {
		return err
	}
	e := *remote
	e.Message = strings.Replace(e.Message, field, flag, 1)
	return &e
}

// fail prints an error with its hints, and returns the exit code for its error code.
func (a *app) fail(err error) int {
	if errors.Is(err, context.Canceled) && a.ctx.Err() != nil {
		return a.interrupted(err)
	}
	code, message := codeOf(err)
	if message != "" {
		a.note("gesta: %s: %s", code, message)
	}
	var h hinted
	if errors.As(err, &h) {
		for _, line := range h.lines {
			a.note("  %s", line)
		}
	}
	for _, line := range a.tokenOwnerHint(code) {
		a.note("  %s", line)
	}
	return errs.RowOf(code).Exit
}

// interrupted returns the exit code for an interrupted command. It prints only the error's hints, because the user
// caused the interruption and the command has already reported its progress.
func (a *app) interrupted(err error) int {
	var h hinted
	if errors.As(err, &h) {
		for _, line := range h.lines {
			a.note("%s", line)
		}
	}
	return exitInterrupted
}

// joinErrors combines two errors into a single-line error. Either may be nil.
func joinErrors(first, second error) error {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	return fmt.Errorf("%w; %w", first, second)
}

// codeOf returns an error's code and its message without the code prefix. The message is empty for an error that has
// already been reported.
func codeOf(err error) (errs.Code, string) {
	var r reported
	if errors.As(err, &r) {
		return r.code, ""
	}
	var remote *client.Error
	if errors.As(err, &remote) {
		return errs.Code(remote.Code), strings.Replace(err.Error(), remote.Error(), remote.Message, 1)
	}
	e := errs.As(err)
	return e.Code, e.Message
}

// reported is an error whose details have already been printed.
type reported struct{ code errs.Code }

func (r reported) Error() string { return string(r.code) }
