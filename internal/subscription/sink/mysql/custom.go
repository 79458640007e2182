package mysql

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// call is a custom statement, split at its parameter placeholders.
type call []string

func splitAtPlaceholders(statement string) (c call) {
	statement = strings.TrimRight(statement, "; \t\r\n")
	from := 0
	for _, t := range mysqltable.Syntax.Scan(statement) {
		if t.Raw == "?" {
			c, from = append(c, statement[from:t.Start]), t.End
		}
	}
	return append(c, statement[from:])
}

// bind substitutes an event's values for the placeholders.
func (c call) bind(args []filter.Result) (string, error) {
	dst := []byte(c[0])
	for i, arg := range args {
		var err error
		if dst, err = mysqltable.AppendUntyped(dst, arg); err != nil {
			return "", sqlsink.MappingFailure("", err)
		}
		dst = append(dst, c[i+1]...)
	}
	return string(dst), nil
}

// DescribeStatements has the server validate the custom statements. Each must be a single statement with one parameter
// per argument. The Detail holds their calls.
func (d *Dialect) DescribeStatements(ctx context.Context, s *Session) (*sqlsink.Table, error) {
	var calls []call
	var texts []string
	byField := map[string]string{}
	for _, statement := range d.plan.Statements {
		c := splitAtPlaceholders(statement.SQL)
		switch n := len(c) - 1; {
		case n == 0 && statement.Args() > 0 && strings.Contains(statement.SQL, "$1"):
			return nil, statement.Failed(d.configFailure("MySQL does not support $1 placeholders; use one ? for each of the args, in order"))
		case n != statement.Args():
			return nil, statement.Failed(d.configFailure(
				"the statement has %d parameters but %d args; specify one expression for each ?", n, statement.Args()))
		}
		calls, texts = append(calls, c), append(texts, strings.Join(c, "?"))
		byField[statement.Field] += statement.SQL + "\n;"
	}
	if i, err := s.prepare(ctx, texts); err != nil && i >= 0 {
		return nil, d.plan.Statements[i].Failed(d.Failure(err))
	}
	t := syntax.NewTable("", "")
	t.Detail = calls
	return t, d.checkTransactional(ctx, s, byField)
}

// A missing savepoint shows that the transaction was ended, which a procedure can do with COMMIT or DDL. Earlier
// statements are then committed regardless of what follows.
const (
	savepoint      = "savepoint gesta_batch"
	release        = "release savepoint gesta_batch"
	errNoSavepoint = 1305
)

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

// Call sends the statements of several events together. The statements of a single event are sent one at a time, so
// that a failure can name its statement.
func (d *Dialect) Call(ctx context.Context, s *Session, w *sqlsink.Work) error {
	// The lanes take turns on an extra row of the checkpoint table. Unlike GET_LOCK, a row lock ends with the
	// transaction.
	s.Script.Add(d.EnsureLanes(subscription.Lane{Subscription: w.Lane.Subscription + "/lock"}))
	s.Script.Add(savepoint)
	s.guarded = true
	for _, c := range w.Calls {
		statement, err := w.Table.Detail.([]call)[c.Number].bind(c.Args)
		if err != nil {
			return c.Failed(err)
		}
		if w.Events > 1 {
			s.Script.Add(statement)
			continue
		}
		if err := s.sendQueued(ctx); err != nil {
			return err
		}
		if err := s.Run(ctx, statement); err != nil {
			return c.Failed(d.Failure(s.checkImplicitCommit(ctx, err)))
		}
	}
	return s.checkImplicitCommit(ctx, s.sendQueued(ctx))
}

// checkImplicitCommit returns a FaultStop failure if a statement has committed the batch's transaction, and err
// otherwise.
func (s *Session) checkImplicitCommit(ctx context.Context, err error) error {
	if err == nil || hasNumber(err, 1213, 1205) || outcomeUnknown(err) {
		return err // these also end the transaction, but roll it back
	}
	if !hasNumber(s.Run(ctx, release), errNoSavepoint) {
		return err
	}
	return &subscription.Failure{Fault: subscription.FaultStop, Message: "a statement ended the transaction, " +
		"as COMMIT and DDL do, so its changes are committed and may be applied again; " +
		"fix the statement, check the tables, then resume the subscription"}
}
