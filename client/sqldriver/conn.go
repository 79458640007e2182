package sqldriver

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"log/slog"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/internal/warninglog"
)

// refusedWarning is the code of the warning that fails a statement.
const refusedWarning = "mismatched_comparison"

// conn has no state on the server. It never returns driver.ErrBadConn, because the client retries and fails over.
type conn struct {
	connector  Connector
	ownsClient bool
}

func (c *conn) Close() error {
	if c.ownsClient {
		return c.connector.Client.Close()
	}
	return nil
}

func (c *conn) Begin() (driver.Tx, error) {
	const message = "SQL transactions are not supported, because each statement has its own snapshot; " +
		"read related data in one statement, and send commands to change data"
	return nil, &client.Error{Code: client.CodeUnsupported, Message: message}
}

func (c *conn) BeginTx(context.Context, driver.TxOptions) (driver.Tx, error) { return c.Begin() }

func (c *conn) Ping(ctx context.Context) error {
	_, err := c.QueryContext(ctx, "select 1", nil)
	return err
}

// CheckNamedValue leaves all values but a driver.Valuer to the client. The default would turn a client.Decimal into text.
func (c *conn) CheckNamedValue(v *driver.NamedValue) error {
	if _, ok := v.Value.(driver.Valuer); ok {
		return driver.ErrSkip
	}
	return nil
}

// ExecContext runs the statement as a query, so that the node decides whether it would write.
func (c *conn) ExecContext(ctx context.Context, sql string, args []driver.NamedValue) (driver.Result, error) {
	if _, err := c.QueryContext(ctx, sql, args); err != nil {
		return nil, err
	}
	return driver.RowsAffected(0), nil
}

// QueryContext receives the whole result first, because a warning at its end can invalidate it.
func (c *conn) QueryContext(ctx context.Context, sql string, args []driver.NamedValue) (driver.Rows, error) {
	q := client.Query{SQL: sql, Named: map[string]any{}, Stale: c.connector.Stale, At: c.connector.At, Typed: true}
	for _, arg := range args {
		_, repeated := q.Named[arg.Name]
		switch {
		case arg.Name == "":
			q.Params = append(q.Params, arg.Value)
		case repeated:
			return nil, errInvalid("parameter %q is given twice", arg.Name)
		default:
			q.Named[arg.Name] = arg.Value
		}
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(c.connector.Timeout, DefaultTimeout))
		defer cancel()
	}
	ctx = warninglog.Redirect(ctx, cmp.Or(c.connector.Logger, slog.Default()), refusedWarning)
	result, err := c.connector.Client.Query(ctx, q)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Details["reason"] == refusedWarning {
		e.Details["warning"] = refusedWarning // the node has refused it for a started client, in place of checkResult
	}
	if err != nil {
		return nil, err
	}
	if err := checkResult(result); err != nil {
		return nil, err
	}
	return &rows{columns: result.Columns, remaining: result.Rows}, nil
}

// checkResult returns an error if a result may be wrong.
func checkResult(result *client.QueryResult) error {
	if !result.Typed || len(result.WarningCodes) != len(result.Warnings) {
		return &client.Error{Code: client.CodeUnsupported, Message: "the node does not support typed queries; upgrade it"}
	}
	for i, warning := range result.Warnings {
		code := result.WarningCodes[i]
		if code == refusedWarning {
			return &client.Error{Code: client.CodeInvalid, Message: warning, Details: map[string]string{"warning": code}}
		}
	}
	return nil
}

// Prepare does not contact the node, which caches compiled statements itself.
func (c *conn) Prepare(sql string) (driver.Stmt, error) { return stmt{c, sql}, nil }

type stmt struct {
	conn *conn
	sql  string
}

func (stmt) Close() error { return nil }

// NumInput leaves it to the node to count the parameters.
func (stmt) NumInput() int { return -1 }

func (s stmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.conn.ExecContext(ctx, s.sql, args)
}

func (s stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.conn.QueryContext(ctx, s.sql, args)
}

func (s stmt) Exec(args []driver.Value) (driver.Result, error) {
	return s.ExecContext(context.Background(), positional(args))
}

func (s stmt) Query(args []driver.Value) (driver.Rows, error) {
	return s.QueryContext(context.Background(), positional(args))
}

func positional(values []driver.Value) []driver.NamedValue {
	args := make([]driver.NamedValue, len(values))
	for i, v := range values {
		args[i] = driver.NamedValue{Ordinal: i + 1, Value: v}
	}
	return args
}
