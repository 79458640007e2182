package committed

import (
	"context"
	"database/sql"
	"errors"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/connector/mysql"
)

// connectTimeout is how long a database may take to accept a connection.
const connectTimeout = 10 * time.Second

// connection is a short-lived connection to a database, for the statements that manage a syncable's table.
type connection struct {
	dialect document.Dialect
	exec    func(ctx context.Context, statement string) error
	// query returns the only column of a statement's rows.
	query func(ctx context.Context, statement string, first, second string) ([]string, error)
	close func()
}

// connect connects to a database. An error has code errs.Invalid and names the given field.
func (s *session) connect(ctx context.Context, db *document.Database, field string) (*connection, error) {
	url, err := db.URL(s.Env)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	open := connectPostgres
	if db.Dialect == document.MySQL {
		open = connectMySQL
	}
	c, err := open(ctx, url)
	if err != nil {
		return nil, document.FieldError(field, "refers to a database that cannot be used: %s", redact.Of(redact.Passwords(url)...).Redact(err.Error()))
	}
	return c, nil
}

func connectPostgres(ctx context.Context, url string) (*connection, error) {
	conn, err := pgconn.Connect(ctx, url)
	if err != nil {
		return nil, err
	}
	exec := func(ctx context.Context, statement string) error { return conn.Exec(ctx, statement).Close() }
	query := func(ctx context.Context, statement string, first, second string) (all []string, err error) {
		result := conn.ExecParams(ctx, statement, [][]byte{[]byte(first), []byte(second)}, nil, nil, nil).Read()
		for _, row := range result.Rows {
			all = append(all, string(row[0]))
		}
		return all, result.Err
	}
	return &connection{document.Postgres, exec, query, func() { _ = conn.Close(context.Background()) }}, nil
}

func connectMySQL(ctx context.Context, url string) (*connection, error) {
	address, err := mysql.Parse(url)
	if err != nil {
		return nil, err
	}
	connector, err := driver.NewConnector(address.Config())
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	c := &connection{dialect: document.MySQL, close: func() { _ = db.Close() }}
	c.exec = func(ctx context.Context, statement string) error {
		_, err := db.ExecContext(ctx, statement)
		return err
	}
	c.query = func(ctx context.Context, statement string, first, second string) (all []string, err error) {
		rows, err := db.QueryContext(ctx, statement, first, second)
		if err != nil {
			return nil, err
		}
		defer rows.Close()
		for rows.Next() && err == nil {
			all = append(all, "")
			err = rows.Scan(&all[len(all)-1])
		}
		return all, errors.Join(err, rows.Err())
	}
	if err := db.PingContext(ctx); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// connectTable connects to the database of a syncable's table.
func (s *session) connectTable(ctx context.Context, c *catalog, t *document.Table) (*connection, error) {
	return s.connect(ctx, c.get(document.KindDatabase, t.Database).current().Database, "sql.db")
}

// ensureTable creates a table and its helper tables unless they exist, and reports whether it has created the table.
func (c *connection) ensureTable(ctx context.Context, t *document.Table) (created bool, err error) {
	if err := c.checkHelperNames(ctx, t); err != nil {
		return false, err
	}
	if err = c.exec(ctx, "select 1 from "+c.dialect.QuoteTable(t.Name)+" where false"); err != nil {
		if created, err = isUnknownTable(err), nil; created {
			err = c.drop(ctx, t.Names()[1:]...) // their rows belong to a table that was dropped
		}
		if err == nil {
			err = c.exec(ctx, createStatement(c.dialect, t))
		}
		if err != nil {
			return false, document.FieldError("sql.table", "cannot be created from sql.mappings: %s", err)
		}
	}
	if t.Projection != nil {
		err = c.ensureHelpers(ctx, t)
	}
	return created, err
}

func isUnknownTable(err error) bool {
	const undefinedTable, noSuchTable = "42P01", 1146
	return hasCode(err, undefinedTable, noSuchTable)
}

// dropTable drops a table and its helper tables.
func (c *connection) dropTable(ctx context.Context, t *document.Table) error {
	return c.drop(ctx, t.Names()...)
}

func (c *connection) drop(ctx context.Context, tables ...string) error {
	return c.forEach(ctx, "drop table if exists ", tables)
}

// forEach runs a statement that ends with a table's name for each of the tables, even if it fails for some.
func (c *connection) forEach(ctx context.Context, statement string, tables []string) (err error) {
	for _, name := range tables {
		err = errors.Join(err, c.exec(ctx, statement+c.dialect.QuoteTable(name)))
	}
	return err
}
