package cdcoracle

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

type postgres struct {
	server *servers.Postgres
	db     *sql.DB
}

// startPostgres starts a server whose default output formats differ from those of change events.
func startPostgres(string) (server, error) {
	s, err := servers.StartPostgres("wal_level=logical", "full_page_writes=off", "shared_buffers=32MB", "jit=off", "deadlock_timeout=100ms",
		"timezone=Asia/Kolkata", "datestyle=SQL,DMY", "intervalstyle=iso_8601", "bytea_output=escape", "extra_float_digits=0")
	if err != nil {
		return nil, err
	}
	config, err := pgx.ParseConfig(s.URL + "&application_name=test&default_query_exec_mode=exec" +
		"&timezone=UTC&datestyle=ISO&intervalstyle=postgres&bytea_output=hex&extra_float_digits=1")
	if err != nil {
		s.Stop()
		return nil, err
	}
	// Scripts change no settings, so a session can be reused unless a failed step has left it in a transaction.
	return &postgres{server: s, db: stdlib.OpenDB(*config, stdlib.OptionResetSession(func(_ context.Context, c *pgx.Conn) error {
		if c.PgConn().TxStatus() != 'I' {
			return driver.ErrBadConn
		}
		return nil
	}))}, nil
}

func (p *postgres) stop() {
	_ = p.db.Close() // no query is in flight
	p.server.Stop()
}

func (p *postgres) queries() *sql.DB { return p.db }

func (p *postgres) sessions() *sql.DB { return p.db }

func (p *postgres) rejected(err error) bool {
	var response *pgconn.PgError
	return errors.As(err, &response) && response.SeverityUnlocalized == "ERROR"
}

func (p *postgres) reset(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, testkit.Timeout)
	defer cancel()
	for { // the previous node's sessions may still hold a slot or a lock
		_, err := p.db.ExecContext(ctx, `select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and application_name <> 'test';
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
	defer closeIdle(p.db)
	return p.server.Start()
}

func (p *postgres) connector() (name, url, schema string) { return "postgres", p.server.URL, "public" }

func (p *postgres) sink() (name, location string) {
	return "postgres", fmt.Sprintf("url: %q", p.server.URL)
}

// read has the server convert each value to JSON. Generated columns are left out, because PostgreSQL does not publish
// them.
func (p *postgres) read(ctx context.Context, withRows func(string) bool) (map[string]*contents, error) {
	columns, err := queryText(ctx, p.db, `select relname, attname, format_type(atttypid, null), format_type(atttypid, atttypmod), atttypid >= 16384,
			(select attnum = any ((indkey::int2[])[0:indnkeyatts - 1]) from pg_index
			where indrelid = c.oid and (indisprimary or indisreplident) order by indisreplident desc limit 1)
		from pg_class c join pg_attribute on attrelid = c.oid
		where relnamespace = 'public'::regnamespace and relkind in ('r', 'p') and not relispartition and attnum > 0 and not attisdropped and attgenerated = ''`)
	if err != nil {
		return nil, err
	}
	tables := map[string]*contents{}
	for _, c := range columns {
		info := columnInfo{typeName: c[2].String, native: c[3].String, userDefined: c[4].String == "true", class: postgresClass(c[2].String)}
		addColumn(tables, c[0].String, c[1].String, info, c[5].String == "true")
	}
	for table, c := range tables {
		if withRows(table) {
			if err := p.readRows(ctx, table, c); err != nil {
				return nil, err
			}
		}
	}
	return tables, nil
}

func (p *postgres) readRows(ctx context.Context, table string, c *contents) error {
	var selected []string
	for name, info := range c.columns {
		selected = append(selected, strings.ReplaceAll(postgresJSON(info.typeName), "?", quoted(`"`, name))+" as "+quoted(`"`, name))
	}
	var text []byte
	err := p.db.QueryRowContext(ctx, "select coalesce(json_agg(r), '[]') from (select "+strings.Join(selected, ", ")+" from "+quoted(`"`, table)+") r").Scan(&text)
	if err == nil {
		err = decodeJSON(text, &c.rows)
	}
	for name, info := range c.columns {
		for _, r := range c.rows {
			if err == nil && strings.HasPrefix(info.typeName, "json") {
				r[name], err = parseDocuments(r[name])
			}
		}
	}
	return err
}

// parseDocuments parses a string, or each string in an array, as a document.
func parseDocuments(value any) (_ any, err error) {
	switch v := value.(type) {
	case string:
		return parseDocument(v)
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i], err = parseDocuments(v[i])
		}
	}
	return value, err
}

func postgresClass(typeName string) class {
	if strings.HasSuffix(typeName, "[]") {
		return documents
	}
	return map[string]class{
		"boolean": exact, "smallint": exact, "integer": exact, "bigint": exact, "oid": exact, "numeric": exact, "price": exact,
		"real": float32s, "double precision": float64s, "character": padded, "json": documents, "jsonb": documents,
		"time without time zone": temporal, "timestamp without time zone": temporal, "timestamp with time zone": temporal,
	}[typeName]
}

// postgresJSON returns the expression that converts the column ? to its documented JSON form. It leaves
// documents as text.
func postgresJSON(typeName string) string {
	const rfc3339 = `replace(to_json(?)::text, '+00:00"', 'Z"')::json`
	switch {
	case typeName == "oid":
		return "?::bigint"
	case typeName == "address", typeName == "json", typeName == "jsonb":
		return "?::text"
	case typeName == "address[]", typeName == "json[]", typeName == "jsonb[]":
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
