package cdcoracle

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/internal/retry"
	"github.com/gesta-db/gesta/internal/testkit"
	"github.com/gesta-db/gesta/test/servers"
)

type postgres struct {
	server *servers.Postgres
	db     *sql.DB
}

// startPostgres starts a server whose default output formats differ from those of change events.
func startPostgres(t *testing.T, _ string) upstream {
	server, err := servers.StartPostgres("wal_level=logical", "fsync=off",
		"timezone=Asia/Kolkata", "datestyle=SQL,DMY", "intervalstyle=iso_8601", "bytea_output=escape", "extra_float_digits=0")
	servers.Need(t, err)
	t.Cleanup(server.Stop)
	config, err := pgx.ParseConfig(server.URL + "&timezone=UTC&datestyle=ISO&intervalstyle=postgres&bytea_output=hex&extra_float_digits=1")
	if err != nil {
		t.Fatal(err)
	}
	p := &postgres{server: server, db: stdlib.OpenDB(*config)}
	p.db.SetMaxIdleConns(0)
	t.Cleanup(func() { _ = p.db.Close() })
	return p
}

func (p *postgres) sessions() *sql.DB { return p.db }

func (p *postgres) rejected(err error) bool {
	var response *pgconn.PgError
	return errors.As(err, &response) && response.SeverityUnlocalized == "ERROR"
}

func (p *postgres) reset(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, testkit.Timeout)
	defer cancel()
	for { // the previous node's sessions may still hold a slot or a lock
		_, err := p.db.ExecContext(ctx, `select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid();
			select pg_drop_replication_slot(slot_name) from pg_replication_slots;
			do $$ declare name text; begin
				for name in select pubname from pg_publication loop execute format('drop publication %I', name); end loop;
			end $$;
			drop schema public cascade; create schema public`)
		if !p.rejected(err) || retry.Sleep(ctx, 20*time.Millisecond) != nil {
			return err
		}
	}
}

func (p *postgres) crash() error {
	p.server.Kill()
	return p.server.Start()
}

func (p *postgres) connector(tables []string) string {
	return fmt.Sprintf("postgres: {url: %q, tables: [public.%s]}", p.server.URL, strings.Join(tables, ", public."))
}

func (p *postgres) tables(ctx context.Context) ([]string, error) {
	return queryNames(ctx, p.db, "select tablename from pg_tables where schemaname = 'public' and tablename ~ '^t[1-9]$' order by 1")
}

// read has the server convert each value to JSON. Generated columns are left out, because PostgreSQL does not publish
// them.
func (p *postgres) read(ctx context.Context, table string) (*contents, error) {
	columns, err := queryText(ctx, p.db, `select attname, quote_ident(attname), format_type(atttypid, null) from pg_attribute
		where attrelid = '`+table+`'::regclass and attnum > 0 and not attisdropped and attgenerated = ''`)
	if err != nil {
		return nil, err
	}
	c := &contents{columns: map[string]int{}}
	var selected []string
	for _, column := range columns {
		c.columns[column[0].String] = 0
		selected = append(selected, strings.ReplaceAll(postgresJSON(column[2].String), "?", column[1].String)+" as "+column[1].String)
	}
	all, err := queryNames(ctx, p.db, "select to_json(r) from (select "+strings.Join(selected, ", ")+" from "+table+") r")
	if err != nil {
		return nil, err
	}
	return c, decodeJSON([]byte("["+strings.Join(all, ",")+"]"), &c.rows)
}

// postgresJSON returns the expression that converts the column ? to its documented JSON form.
func postgresJSON(typeName string) string {
	const rfc3339 = `replace(to_json(?)::text, '+00:00"', 'Z"')::json`
	switch {
	case typeName == "oid":
		return "?::bigint"
	case typeName == "address":
		return "?::text"
	case typeName == "address[]":
		return "?::text[]"
	case strings.HasPrefix(typeName, "timestamp") && strings.HasSuffix(typeName, "[]"):
		return rfc3339
	case strings.HasPrefix(typeName, "timestamp"):
		return "case when ? >= '0001-01-01' and ? < '10000-01-01' then " + rfc3339 + " else to_json(?::text) end"
	case strings.HasSuffix(typeName, "[]"):
		return "case when ?::text like '[%' then to_json(?::text) else to_json(?) end" // custom bounds
	}
	return "?"
}
