package mysql

import (
	"context"
	"database/sql"
	sqldriver "database/sql/driver"
	"errors"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/connector/login"
)

// A query whose login is rejected looks for a free connection every shareInterval, for up to shareTimeout.
const shareInterval, shareTimeout = 20 * time.Millisecond, 10 * time.Second

// gatedConnector passes the logins of database/sql through an account.
type gatedConnector struct {
	sqldriver.Connector
	account *login.Account
}

// Connect implements driver.Connector.
func (c gatedConnector) Connect(ctx context.Context) (sqldriver.Conn, error) {
	return login.Connect(ctx, c.account, c.Connector.Connect)
}

// dialBinlog opens the connection for a binlog stream, if the source's account permits a login.
func dialBinlog(ctx context.Context, s *settings) (*client.Conn, error) {
	return login.Connect(ctx, s.account, func(ctx context.Context) (*client.Conn, error) {
		c, err := dial(ctx, s.address)
		var server *mysql.MyError
		if errors.As(err, &server) { // the account recognizes only the errors of the SQL driver
			err = &driver.MySQLError{Number: server.Code, Message: server.Message}
		}
		return c, err
	})
}

// pool holds a feed's connections for queries. They do not expire, and feed.watch keeps one in use. While logins are
// rejected, queries share them, because a failed query would also end the binlog stream.
type pool struct{ *sql.DB }

// QueryContext implements querier.
func (p *pool) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return share(ctx, p, func(ctx context.Context) (*sql.Rows, error) { return p.DB.QueryContext(ctx, query, args...) })
}

// QueryRowContext runs a query that returns at most one row.
func (p *pool) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	row, _ := share(ctx, p, func(ctx context.Context) (*sql.Row, error) { // the row has the error
		row := p.DB.QueryRowContext(ctx, query, args...)
		return row, row.Err()
	})
	return row
}

// Conn returns a connection, which the caller must close.
func (p *pool) Conn(ctx context.Context) (*sql.Conn, error) { return share(ctx, p, p.DB.Conn) }

// share repeats an operation while its login is rejected and another connection may become free.
func share[T any](ctx context.Context, p *pool, operation func(context.Context) (T, error)) (T, error) {
	deadline := time.Now().Add(shareTimeout)
	for {
		result, err := operation(ctx)
		canWait := login.IsRejected(err) && p.Stats().OpenConnections > 0 && time.Now().Before(deadline)
		if !canWait || retry.Sleep(ctx, shareInterval) != nil {
			return result, err
		}
	}
}
