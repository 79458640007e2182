package peer

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/bench/peers/internal/process"
)

// Items is a PostgreSQL database whose tables are captured.
type Items struct {
	URL    string
	Conn   *pgx.Conn
	server *process.Server
}

// OpenItems starts a server with logical replication enabled.
func OpenItems(ctx context.Context, dir string) (*Items, error) {
	server, url, err := startPostgres(ctx, Setup{Dir: dir, Callers: 20}, "wal_level = logical\nmax_replication_slots = 20\nmax_wal_senders = 20\n")
	if err != nil {
		return nil, err
	}
	i := &Items{URL: url, server: server}
	err = answer(ctx, server, func(ctx context.Context) (err error) {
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
func (i *Items) Table(ctx context.Context, name string) error {
	return i.Do(ctx, "create table "+name+` (id bigint generated always as identity primary key, name text not null, total numeric not null, `+
		`notes text not null, made timestamptz not null default now())`)
}

const itemRow = `select 'item ' || n, n * 1.5, repeat('notes ', 20) from generate_series(1, %d) n`

// Fill writes rows in one transaction.
func (i *Items) Fill(ctx context.Context, table string, rows int) error {
	return i.Do(ctx, "insert into "+table+" (name, total, notes) "+fmt.Sprintf(itemRow, rows))
}

// Transact commits the given number of transactions with the given number of rows each. Commits are asynchronous,
// because only the reader is measured.
func (i *Items) Transact(ctx context.Context, table string, transactions, rows int) error {
	return i.Do(ctx, "set synchronous_commit = off",
		fmt.Sprintf("do $$ begin for t in 1..%d loop insert into %s (name, total, notes) %s; commit; end loop; end $$", transactions, table, fmt.Sprintf(itemRow, rows)),
		"set synchronous_commit = on")
}

// Do runs statements.
func (i *Items) Do(ctx context.Context, statements ...string) error {
	for _, one := range statements {
		if _, err := i.Conn.Exec(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the connection and stops the server.
func (i *Items) Close() {
	if i.Conn != nil {
		i.Conn.Close(context.Background())
	}
	i.server.Stop()
}
