package sqlite

import (
	"context"
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// quoted matches the strings, identifiers and comments in which a semicolon does not end a statement.
var quoted = regexp.MustCompile(`'(?:[^']|'')*'|"(?:[^"]|"")*"|` + "`[^`]*`" + `|\[[^\]]*\]|--[^\n]*|(?s:/\*.*?\*/)`)

// checkSingleStatement rejects SQL with several statements, because the driver would run all of them.
func checkSingleStatement(s *sqlsink.Statement) error {
	if _, more, _ := strings.Cut(quoted.ReplaceAllString(s.SQL, " "), ";"); strings.TrimSpace(more) != "" {
		return errs.New(errs.Invalid, "%s contains multiple statements; use a list instead", s.Field).With("field", s.Field)
	}
	return nil
}

// PrepareCalls returns the function that runs the custom statements.
func (d *Dialect) PrepareCalls(_ context.Context, s *Session) (_ sqlsink.Caller, ended bool, err error) {
	return func(ctx context.Context, w *sqlsink.Work) error { return d.runCalls(ctx, s, w.Calls) }, false, nil
}

func (d *Dialect) runCalls(ctx context.Context, s *Session, calls []sqlsink.Call) error {
	plain := &column{}
	for _, call := range calls {
		args := make([]any, len(call.Args))
		for i, arg := range call.Args {
			var err error
			if args[i], err = plain.write(arg); err != nil {
				return err
			}
		}
		if _, err := d.run(ctx, s, call.SQL, args...); err != nil {
			return inStatement(call.Statement, err)
		}
	}
	return nil
}

// tryCalls has SQLite compile each custom statement with its number of arguments.
func (d *Dialect) tryCalls(ctx context.Context, s *Session) error {
	for _, statement := range d.plan.Statements() {
		found, err := s.Tx.QueryContext(ctx, "explain "+statement.SQL, make([]any, statement.Args())...)
		if err != nil {
			return inStatement(statement, failure(err, false))
		}
		found.Close()
	}
	return nil
}

func inStatement(s *sqlsink.Statement, err error) error {
	if f, ok := err.(*subscription.Failure); ok {
		f.Message = s.Field + ": " + f.Message
	}
	return err
}
