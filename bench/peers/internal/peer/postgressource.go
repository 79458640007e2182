package peer

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/bench/peers/internal/process"
)

// PostgresSource is a PostgreSQL database whose tables are captured.
type PostgresSource struct {
	URL    string
	Conn   *pgx.Conn
	server *process.Server
}

// OpenPostgresSource starts a server with logical replication enabled.
func OpenPostgresSource(ctx context.Context, dir string) (*PostgresSource, error) {
	return OpenPostgresDatabase(ctx, Setup{Dir: dir, Callers: 20}, "wal_level = logical\nmax_replication_slots = 20\nmax_wal_senders = 20\n")
}

// OpenPostgresDatabase starts a server with additional settings, and connects to it.
func OpenPostgresDatabase(ctx context.Context, s Setup, settings string) (*PostgresSource, error) {
	server, url, err := startPostgres(ctx, s, settings)
	if err != nil {
		return nil, err
	}
	i := &PostgresSource{URL: url, server: server}
	err = waitReady(ctx, server, func(ctx context.Context) (err error) {
		i.Conn, err = pgx.Connect(ctx, url)
		return err
	})
	if err != nil {
		i.Close()
		return nil, err
	}
	return i, nil
}

// Table creates a table.
func (i *PostgresSource) Table(ctx context.Context, name string) error {
	return i.Do(ctx, "create table "+name+` (id bigint generated always as identity primary key, name text not null, total numeric not null, `+
		`notes text not null, made timestamptz not null default now())`)
}

const itemRow = `select 'item ' || n, n * 1.5, repeat('notes ', 20) from generate_series(1, %d) n`

// Fill writes rows in one transaction.
func (i *PostgresSource) Fill(ctx context.Context, table string, rows int) error {
	return i.Do(ctx, "insert into "+table+" (name, total, notes) "+fmt.Sprintf(itemRow, rows))
}

// CommitTransactions commits the given number of transactions with the given number of rows each. Commits are
// asynchronous, because only the reader is measured.
func (i *PostgresSource) CommitTransactions(ctx context.Context, table string, transactions, rows int) error {
	return i.Do(ctx, "set synchronous_commit = off",
		fmt.Sprintf("do $$ begin for t in 1..%d loop insert into %s (name, total, notes) %s; commit; end loop; end $$", transactions, table, fmt.Sprintf(itemRow, rows)),
		"set synchronous_commit = on")
}

// Do runs statements.
func (i *PostgresSource) Do(ctx context.Context, statements ...string) error {
	for _, one := range statements {
		if _, err := i.Conn.Exec(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the connection and stops the server.
func (i *PostgresSource) Close() {
	if i.Conn != nil {
		i.Conn.Close(context.Background())
	}
	i.server.Stop()
}
