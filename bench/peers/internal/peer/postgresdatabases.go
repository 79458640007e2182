package peer

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"
)

// NewDatabase creates an empty database on the same server. Drop removes it.
func (i *PostgresSource) NewDatabase(ctx context.Context, name string) (*PostgresSource, error) {
	if err := i.Do(ctx, "create database "+name); err != nil {
		return nil, err
	}
	url := strings.Replace(i.URL, "/postgres?", "/"+name+"?", 1)
	conn, err := pgx.Connect(ctx, url)
	return &PostgresSource{URL: url, Conn: conn}, err
}

// Drop removes a database that NewDatabase returned, and ends its sessions.
func (i *PostgresSource) Drop(ctx context.Context, database *PostgresSource) error {
	name := database.Conn.Config().Database
	if err := database.Conn.Close(ctx); err != nil {
		return err
	}
	return i.Do(ctx, "drop database "+name+" with (force)")
}

// DumpTo copies the database's tables with `pg_dump | psql`.
func (i *PostgresSource) DumpTo(ctx context.Context, target *PostgresSource) error {
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c",
		`pg_dump --no-publications "$0" | psql -Xq -v ON_ERROR_STOP=1 "$1" >/dev/null`, i.URL, target.URL)
	cmd.Env = append(os.Environ(), "PATH="+PostgresBin()+string(filepath.ListSeparator)+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("pg_dump | psql: %w: %s", err, out)
	}
	return nil
}

// Number returns the result of a query that yields one integer.
func (i *PostgresSource) Number(ctx context.Context, query string) (n int, err error) {
	err = i.Conn.QueryRow(ctx, query).Scan(&n)
	return n, err
}
