package journal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
)

const (
	// minVersion is the oldest schema version that uses the current payload format.
	minVersion = 5
	// connectTimeout bounds the initial connection to the database.
	connectTimeout = 10 * time.Second
	application    = "gesta import-journal"
)

// Journal is a consistent, read-only snapshot of a Chief of State journal.
type Journal struct {
	conn   *pgx.Conn
	tx     pgx.Tx
	schema string
	// Version is the schema version.
	Version int
	// First and Last are the orderings of the oldest and latest events, or zero if the journal is empty.
	First, Last int64
	tables      map[string]bool
}

// Open takes a snapshot of a journal. It returns errs.Unavailable if the database is unreachable, errs.Invalid if the
// settings are wrong, errs.NotFound if there is no journal, and errs.Unsupported if its schema is too old.
func Open(ctx context.Context, from chiefofstate.Journal) (*Journal, error) {
	conn, err := connect(ctx, from)
	if err != nil {
		return nil, err
	}
	j := &Journal{conn: conn}
	if err := j.open(ctx, from.Schema); err != nil {
		j.Close()
		return nil, dbError(err)
	}
	return j, nil
}

// Close releases the snapshot and the connection.
func (j *Journal) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = j.conn.Close(ctx) // the transaction is read-only
}

// Exists reports whether a journal with events exists. It returns the errors of Open, except errs.NotFound and
// errs.Unsupported.
func Exists(ctx context.Context, from chiefofstate.Journal) (found bool, err error) {
	j, err := Open(ctx, from)
	switch errs.CodeOf(err) {
	case errs.NotFound:
		return false, nil
	case errs.Unsupported:
		return true, nil
	}
	if err != nil {
		return false, err
	}
	defer j.Close()
	return j.Last > 0, nil
}

func connect(ctx context.Context, from chiefofstate.Journal) (*pgx.Conn, error) {
	address := url.URL{Scheme: "postgres", User: url.UserPassword(from.User, from.Password),
		Host: net.JoinHostPort(from.Host, strconv.Itoa(from.Port)),
		Path: "/" + from.Database, RawQuery: url.Values{"application_name": {application}}.Encode()}
	config, err := pgx.ParseConfig(address.String())
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database address; check COS_DB_HOST, COS_DB_PORT and COS_DB_NAME")
	}
	config.ConnectTimeout = connectTimeout
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec // leave no prepared statements in a pooler's sessions
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, connectError(ctx, from, err)
	}
	return conn, nil
}

// connectError converts a connection failure to an error that names the settings to check. It omits the driver's
// message, which repeats every address that was tried.
func connectError(ctx context.Context, from chiefofstate.Journal, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	at := fmt.Sprintf("PostgreSQL at %s:%d", from.Host, from.Port)
	var pgErr *pgconn.PgError
	if !errors.As(err, &pgErr) {
		return errs.New(errs.Unavailable, "%s is unreachable; check COS_DB_HOST and COS_DB_PORT (%s)", at, rootCause(err))
	}
	switch pgErr.Code {
	case "28P01", "28000":
		return errs.New(errs.Invalid, "%s rejected user %s; check COS_DB_USER and COS_DB_PASSWORD (%s)", at,
			from.User, pgErr.Message)
	case "3D000":
		return errs.New(errs.Invalid, "%s has no database %s; check COS_DB_NAME", at, from.Database)
	}
	return errs.New(errs.Unavailable, "%s refused the connection: %s", at, pgErr.Message)
}

// rootCause returns the underlying cause of a connection failure, without the driver's list of addresses.
func rootCause(err error) string {
	var network *net.OpError
	if errors.As(err, &network) {
		return network.Err.Error()
	}
	for inner := errors.Unwrap(err); inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	return text
}

// dbError assigns an error code to a database error.
func dbError(err error) error {
	var pgErr *pgconn.PgError
	switch {
	case err == nil, errors.As(err, new(*errs.Error)), errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &pgErr) && pgErr.Code == "42501":
		return errs.New(errs.Invalid, "permission denied reading the journal: %s; use Chief of State's database user",
			pgErr.Message)
	case errors.As(err, &pgErr):
		return errs.New(errs.Unavailable, "cannot read the journal: %s", pgErr.Message)
	}
	return errs.New(errs.Unavailable, "lost the database connection: %s", rootCause(err))
}

func (j *Journal) open(ctx context.Context, schema string) (err error) {
	snapshot := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
	if j.tx, err = j.conn.BeginTx(ctx, snapshot); err != nil {
		return err
	}
	// Disable timeouts, because the import may wait indefinitely for the Gesta server.
	if _, err = j.tx.Exec(ctx, "SELECT set_config('statement_timeout', '0', true), "+
		"set_config('idle_in_transaction_session_timeout', '0', true)"); err != nil {
		return err
	}
	if err = j.findTables(ctx, schema); err != nil {
		return err
	}
	if err = j.findVersion(ctx); err != nil {
		return err
	}
	return j.row(ctx, "SELECT coalesce(min(ordering), 0), coalesce(max(ordering), 0) FROM "+j.table("event_journal"),
		nil, &j.First, &j.Last)
}

// tablesQuery finds the current tables and the journal table of early releases.
const tablesQuery = `SELECT n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
	WHERE c.relkind IN ('r', 'p', 'v') AND (c.relname IN
		('event_journal', 'event_tag', 'state_snapshot', 'read_side_offsets', 'read_sides', 'cos_migrations')
		OR c.relname = 'journal' AND EXISTS (
			SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attname = 'persistence_id'))`

// findTables locates the journal's schema. It also tries the lowercase name, because Chief of State creates the schema
// without quoting it.
func (j *Journal) findTables(ctx context.Context, schema string) error {
	rows, err := j.tx.Query(ctx, tablesQuery)
	if err != nil {
		return err
	}
	found := map[string]map[string]bool{}
	var in, table string
	if _, err := pgx.ForEachRow(rows, []any{&in, &table}, func() error {
		if found[in] == nil {
			found[in] = map[string]bool{}
		}
		found[in][table] = true
		return nil
	}); err != nil {
		return err
	}
	for _, name := range []string{schema, strings.ToLower(schema)} {
		if found[name]["event_journal"] {
			j.schema, j.tables = name, found[name]
			return nil
		}
	}
	var others []string
	for name := range found {
		if found[name]["event_journal"] {
			others = append(others, name)
		}
	}
	if len(others) > 0 {
		return errs.New(errs.NotFound, "Chief of State journal not found in schema %s, but found in %s; set COS_DB_SCHEMA", schema, strings.Join(others, ", "))
	}
	if found[schema]["cos_migrations"] || found[schema]["journal"] {
		return errTooOld("no event_journal")
	}
	return errs.New(errs.NotFound, "Chief of State journal not found in this database; check COS_DB_HOST, COS_DB_NAME and COS_DB_SCHEMA")
}

// findVersion reads the schema version, or infers it from the tables if none is recorded.
func (j *Journal) findVersion(ctx context.Context) error {
	if j.tables["cos_migrations"] {
		if err := j.row(ctx, "SELECT coalesce(max(version_number), 0) FROM "+j.table("cos_migrations"), nil,
			&j.Version); err != nil {
			return err
		}
	}
	switch {
	case j.Version == 0 && j.tables["read_sides"]:
		j.Version = minVersion + 1
	case j.Version == 0:
		j.Version = minVersion
	case j.Version < minVersion:
		return errTooOld(fmt.Sprintf("version %d", j.Version))
	}
	return nil
}

func errTooOld(detail string) error {
	return errs.New(errs.Unsupported, "tables from Chief of State before 0.8.1 (%s) use an unsupported format; run release 0.8.1 or 0.8.2 "+
		"against this database once to migrate them (later releases cannot), then stop it and import", detail)
}

func (j *Journal) table(name string) string { return pgx.Identifier{j.schema, name}.Sanitize() }

// importFilter returns the SQL condition that selects the rows j to import: rows that are not deleted, plus an entity's
// last row even if deleted, because it holds the entity's state.
func (j *Journal) importFilter() string {
	return "(NOT j.deleted OR NOT EXISTS (SELECT FROM " + j.table("event_journal") +
		" n WHERE n.persistence_id = j.persistence_id AND n.sequence_number > j.sequence_number))"
}

func (j *Journal) row(ctx context.Context, query string, args []any, into ...any) error {
	return dbError(j.tx.QueryRow(ctx, query, args...).Scan(into...))
}
