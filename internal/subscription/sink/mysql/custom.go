package mysql

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"regexp"
	"strings"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// call is a custom statement, split at its parameter placeholders.
type call []string

// placeholderScanner matches placeholders, and the strings, identifiers and comments in which a question mark is not a
// placeholder.
var placeholderScanner = regexp.MustCompile(`'(?:[^'\\]|\\(?s:.)|'')*'|"(?:[^"\\]|\\(?s:.)|"")*"|` + "`[^`]*`" +
	`|--(?:\n|[^\S\n][^\n]*)|#[^\n]*|(?s:/\*.*?\*/)|\?`)

func splitAtPlaceholders(statement string) (c call) {
	statement = strings.TrimRight(statement, "; \t\r\n")
	from := 0
	for _, at := range placeholderScanner.FindAllStringIndex(statement, -1) {
		if statement[at[0]:at[1]] == "?" {
			c, from = append(c, statement[from:at[0]]), at[1]
		}
	}
	return append(c, statement[from:])
}

// bind substitutes an event's values for the placeholders.
func (c call) bind(args []filter.Result) (string, error) {
	dst := []byte(c[0])
	for i, arg := range args {
		var err error
		if dst, err = appendValue(dst, arg); err != nil {
			return "", err
		}
		dst = append(dst, c[i+1]...)
	}
	return string(dst), nil
}

// jsonNumber matches a JSON number.
var jsonNumber = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$`)

// appendValue appends a literal of the value's own type, because the target type is unknown.
func appendValue(dst []byte, v filter.Result) ([]byte, error) {
	switch {
	case v.Kind == filter.Bool:
		return append(dst, v.Text...), nil
	case v.Kind == filter.Number && jsonNumber.MatchString(v.Text):
		if v.Text[0] == '-' { // after a minus sign, it would start a comment
			return append(append(append(dst, '('), v.Text...), ')'), nil
		}
		return append(dst, v.Text...), nil
	case v.Kind == filter.Time:
		return (&column{class: instant, precision: 6}).write(dst, v)
	}
	return (&column{}).write(dst, v)
}

// validateCalls has the server validate the custom statements. Each must be a single statement with one parameter per
// argument.
func (d *Dialect) validateCalls(ctx context.Context, s *Session) ([]call, error) {
	if known := d.calls.Load(); known != nil {
		return *known, nil
	}
	all := []call{}
	for _, statement := range d.plan.Statements() {
		c := splitAtPlaceholders(statement.SQL)
		if len(c) == 1 && statement.Args() > 0 && strings.Contains(statement.SQL, "$1") {
			return nil, d.inStatement(statement, d.configFailure("MySQL does not support $1 placeholders; use one ? for each of the args, in order"))
		}
		paramCount, err := s.parameters(ctx, strings.Join(c, "?"))
		if err != nil {
			return nil, d.inStatement(statement, err)
		}
		if paramCount != statement.Args() || len(c) != paramCount+1 {
			return nil, d.inStatement(statement, d.configFailure(
				"the statement has %d parameters but %d args; specify one expression for each ?", paramCount, statement.Args()))
		}
		if err := d.checkTransactional(ctx, s, statement.Field, statement.SQL); err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	d.calls.Store(&all)
	return all, nil
}

// parameters prepares a single statement and returns its number of parameters. The server checks privileges and names,
// but executes nothing.
func (s *Session) parameters(ctx context.Context, statement string) (n int, err error) {
	err = s.Raw(func(c any) error {
		read, err := c.(driver.ConnPrepareContext).PrepareContext(ctx, statement)
		if err != nil {
			return err
		}
		n = read.NumInput()
		return read.Close()
	})
	return n, err
}

func (d *Dialect) inStatement(s *sqlsink.Statement, err error) error {
	var f *subscription.Failure
	if err = d.Failure(err); errors.As(err, &f) {
		f.Message = s.Field + ": " + f.Message
	}
	return err
}

// A missing savepoint shows that the transaction was ended, which a procedure can do with COMMIT or DDL. Earlier
// statements are then committed regardless of what follows.
const (
	savepoint      = "savepoint gesta_batch"
	release        = "release savepoint gesta_batch"
	errNoSavepoint = 1305
)

// PrepareCalls returns the function that runs the custom statements. It has the server validate them first if that has
// not been done.
func (d *Dialect) PrepareCalls(ctx context.Context, s *Session) (_ sqlsink.Caller, ended bool, err error) {
	var parsed []call
	if cached := d.calls.Load(); cached != nil {
		parsed = *cached
	} else {
		s.Rollback()
		parsed, err = d.validateCalls(ctx, s)
		ended = true
	}
	return func(ctx context.Context, w *sqlsink.Work) error { return d.runCalls(ctx, s, parsed, w) }, ended, err
}

// releaseSavepoint sends the queued statements, and checks that the custom statements have not ended the transaction.
func (s *Session) releaseSavepoint(ctx context.Context) error {
	s.guarded = false
	if err := s.sendQueued(ctx); err != nil {
		return err
	}
	err := s.checkImplicitCommit(ctx, s.Run(ctx, release))
	if f := (*subscription.Failure)(nil); errors.As(err, &f) {
		return cmp.Or(s.Run(ctx, "commit"), err) // all statements ran; commit the checkpoint to avoid repeats
	}
	return err
}

// runCalls sends the statements of several events together. The statements of a single event are sent one at a time, so
// that a failure can name its statement.
func (d *Dialect) runCalls(ctx context.Context, s *Session, parsed []call, w *sqlsink.Work) error {
	// The lanes take turns on an extra row of the checkpoint table. Unlike GET_LOCK, a row lock ends with the
	// transaction.
	s.Script.Add(strings.TrimSuffix(d.ensure(subscription.Lane{Subscription: w.Subscription + "/lock"}), "; "))
	s.Script.Add(savepoint)
	s.guarded = true
	for _, c := range w.Calls {
		statement, err := parsed[c.Number()].bind(c.Args)
		if err != nil {
			return d.inStatement(c.Statement, err)
		}
		if w.Events > 1 {
			s.Script.Add(statement)
			continue
		}
		if err := s.sendQueued(ctx); err != nil {
			return err
		}
		if err := s.Run(ctx, statement); err != nil {
			return d.inStatement(c.Statement, s.checkImplicitCommit(ctx, err))
		}
	}
	return s.checkImplicitCommit(ctx, s.sendQueued(ctx))
}

// checkImplicitCommit returns a FaultStop failure if a statement has committed the batch's transaction, and err
// otherwise.
func (s *Session) checkImplicitCommit(ctx context.Context, err error) error {
	var dbErr *mysqldriver.MySQLError
	if !errors.As(err, &dbErr) || dbErr.Number == 1213 || dbErr.Number == 1205 || outcomeUnknown(err) {
		return err // these also end the transaction, but roll it back
	}
	if !errors.As(s.Run(ctx, release), &dbErr) || dbErr.Number != errNoSavepoint {
		return err
	}
	return &subscription.Failure{Fault: subscription.FaultStop, Message: "a statement ended the transaction, " +
		"as COMMIT and DDL do, so its changes are committed and may be applied again; " +
		"fix the statement, check the tables, then resume the subscription"}
}
