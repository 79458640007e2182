package peer

import (
	"context"
	"database/sql"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"
	_ "modernc.org/sqlite" // the driver that Gesta uses

	"github.com/gesta-db/gesta/bench/peers/internal/process"
)

// Row is a row to insert or update.
type Row struct {
	ID    string
	Total string
	Paid  time.Time
}

// Table writes rows directly in transactions. It is the baseline for the SQL sinks.
type Table interface {
	// URL returns the database's URL.
	URL() string
	// Upsert writes rows in one transaction.
	Upsert(ctx context.Context, rows []Row) error
	// Clear empties the table.
	Clear(ctx context.Context) error
	Close()
}

const (
	tableSchema = "create table bare (id text primary key, total numeric, paid_at timestamptz)"
	tableUpsert = " on conflict (id) do update set total = excluded.total, paid_at = excluded.paid_at"
)

type postgresTable struct {
	server *process.Server
	conn   *pgx.Conn
	url    string
}

// PostgresTable starts PostgreSQL with a table.
func PostgresTable(ctx context.Context, dir string) (Table, error) {
	server, url, err := startPostgres(ctx, Setup{Dir: dir}, "")
	if err != nil {
		return nil, err
	}
	t := &postgresTable{server: server, url: url}
	err = waitReady(ctx, server, func(ctx context.Context) (err error) {
		t.conn, err = pgx.Connect(ctx, url)
		return err
	})
	if err == nil {
		_, err = t.conn.Exec(ctx, tableSchema)
	}
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

func (t *postgresTable) URL() string { return t.url }

func (t *postgresTable) Clear(ctx context.Context) error {
	_, err := t.conn.Exec(ctx, "truncate bare")
	return err
}

// Upsert sends one statement per row in a single batch.
func (t *postgresTable) Upsert(ctx context.Context, rows []Row) error {
	return pgx.BeginFunc(ctx, t.conn, func(tx pgx.Tx) error {
		var all pgx.Batch
		for _, r := range rows {
			all.Queue("insert into bare values ($1, $2, $3)"+tableUpsert, r.ID, r.Total, r.Paid)
		}
		return tx.SendBatch(ctx, &all).Close()
	})
}

func (t *postgresTable) Close() {
	if t.conn != nil {
		t.conn.Close(context.Background())
	}
	t.server.Stop()
}

type sqliteTable struct{ db *sql.DB }

// SQLiteTable creates a database file with a table.
func SQLiteTable(ctx context.Context, dir string) (Table, error) {
	name := "file:" + filepath.Join(dir, "bare.db") + "?_txlock=immediate&_pragma=journal_mode(wal)&_pragma=synchronous(full)"
	db, err := sql.Open("sqlite", name)
	if err != nil {
		return nil, err
	}
	if _, err := db.ExecContext(ctx, "create table bare (id text primary key, total any, paid_at text) strict"); err != nil {
		db.Close()
		return nil, err
	}
	return &sqliteTable{db}, nil
}

func (t *sqliteTable) URL() string { return "" }

func (t *sqliteTable) Clear(ctx context.Context) error {
	_, err := t.db.ExecContext(ctx, "delete from bare")
	return err
}

func (t *sqliteTable) Upsert(ctx context.Context, rows []Row) error {
	tx, err := t.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() // a no-op after a commit
	put, err := tx.PrepareContext(ctx, "insert into bare values (?, ?, ?)"+tableUpsert)
	if err != nil {
		return err
	}
	for _, r := range rows {
		if _, err := put.ExecContext(ctx, r.ID, r.Total, r.Paid.Format(time.RFC3339Nano)); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func (t *sqliteTable) Close() { t.db.Close() }
