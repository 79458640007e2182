package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
)

// exitInterrupted is what shells give a process that Ctrl-C ended.
const exitInterrupted = 130

// hinted is an error with advice for the person at the keyboard.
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

// usageError is a command line that cannot be understood.
func usageError(err error) error {
	coded := errs.New(errs.Invalid, "%w", err)
	parse := parsing(err)
	if parse == nil {
		return withHint(coded, `run "gesta --help" for a list of commands`)
	}
	if parse.Context.Selected() == nil {
		return withHint(coded, append(helpful(parse), `run "gesta --help" for usage`)...)
	}
	return withHint(coded, append(helpful(parse), `run "gesta `+commandPath(parse.Context.Selected())+` --help" for usage`)...)
}

func commandPath(n *kong.Node) string {
	if n.Parent == nil || n.Parent.Type == kong.ApplicationNode {
		return n.Name
	}
	return commandPath(n.Parent) + " " + n.Name
}

// ofFlag lets a server's error about a field of the request name the flag, or the argument, that the field came from.
func ofFlag(err error, field, flag string) error {
	var remote *client.Error
	if !errors.As(err, &remote) || remote.Details["field"] != field {
		return err
	}
	e := *remote
	e.Message = strings.Replace(e.Message, field, flag, 1)
	return &e
}

// fail says what went wrong and gives the exit code of the error table.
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
	for _, line := range a.asOwner(code) {
		a.note("  %s", line)
	}
	return errs.RowOf(code).Exit
}

// interrupted ends without noise: the user knows. What a command has to say about how far it came, it said already.
func (a *app) interrupted(err error) int {
	var h hinted
	if errors.As(err, &h) {
		for _, line := range h.lines {
			a.note("%s", line)
		}
	}
	return exitInterrupted
}

// both is the error of two things that failed, in one line.
func both(first, second error) error {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	return fmt.Errorf("%w; %w", first, second)
}

// codeOf gives an error's code and its sentence without the code in front. A failure that was reported already has no sentence.
func codeOf(err error) (errs.Code, string) {
	var told reported
	if errors.As(err, &told) {
		return told.code, ""
	}
	var remote *client.Error
	if errors.As(err, &remote) {
		return errs.Code(remote.Code), strings.Replace(err.Error(), remote.Error(), remote.Message, 1)
	}
	e := errs.As(err)
	return e.Code, e.Message
}

// reported is a failure whose sentences were printed while it happened.
type reported struct{ code errs.Code }

func (r reported) Error() string { return string(r.code) }
