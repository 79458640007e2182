package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// sessionSettings override role and database defaults. They fix the text format of values and the kind of transactions,
// disable timeouts that could end a long snapshot or wait, and make row-level security fail a snapshot instead of silently hiding rows.
// JIT is off because the planner overestimates the catalog queries, and compiling them takes far longer than running.
//
// They are sent twice. SET applies them behind a proxy that drops startup parameters, as Neon's does. As startup
// parameters, they make PgBouncer refuse the session (errPooler) before SET can alter a connection that it shares with
// the application.
var sessionSettings = map[string]string{
	"datestyle": "ISO, MDY", "intervalstyle": "postgres", "extra_float_digits": "3", "bytea_output": "hex",
	"client_encoding": "UTF8", "row_security": "off", "jit": "off",
	"synchronous_commit": "local", "statement_timeout": "0", "idle_in_transaction_session_timeout": "0", "lock_timeout": "10s",
	"default_transaction_read_only": "off", "default_transaction_isolation": "read committed",
}

// settingsSQL adds to sessionSettings without adding startup parameters, which a proxy may refuse. A generic plan would
// not use an index for a keyRange. PostgreSQL 11 lacks that setting, and must get as far as the version check.
const settingsSQL = `set array_nulls = on; select set_config('plan_cache_mode', 'force_custom_plan', false)
	where current_setting('plan_cache_mode', true) is not null`

// monetarySQL selects the C locale for money values, unless that would change them. The type stores an integer, and
// lc_monetary determines how many of its digits are the fraction.
const monetarySQL = "select set_config('lc_monetary', 'C', false) where scale(0::money::numeric) = 2"

// connectTimeout applies if the URL does not specify one.
const connectTimeout = 10 * time.Second

// session is a connection for SQL statements and, in replication mode, replication commands.
type session struct {
	*pgconn.PgConn
	// defaultZone is the time zone that the session had before it switched to UTC.
	defaultZone string
}

// connect opens a session if the source's account permits a login.
func (c *Connector) connect(ctx context.Context, params map[string]string) (session, error) {
	dial := func(ctx context.Context) (session, error) { return connect(ctx, c.config, params) }
	return login.Connect(ctx, c.account, dial)
}

// connect opens a session. params holds additional run-time parameters for it.
func connect(ctx context.Context, config *pgconn.Config, params map[string]string) (session, error) {
	config = config.Copy()
	settings := maps.Clone(sessionSettings)
	settings["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "gesta")
	maps.Copy(settings, params)
	// A time zone among these parameters would hide the database's default.
	maps.DeleteFunc(config.RuntimeParams, func(name, _ string) bool { return strings.EqualFold(name, "timezone") })
	maps.Copy(config.RuntimeParams, settings)
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	config.OnNotice = nil
	c, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return session{}, err
	}
	s := session{PgConn: c, defaultZone: c.ParameterStatus("TimeZone")}
	setup := setSQL(settings) + settingsSQL + "; " + monetarySQL + "; set timezone = 'UTC'"
	if c.ParameterStatus("server_encoding") == "SQL_ASCII" {
		// SQL_ASCII databases do no conversion, and UTF8 would fail on the first invalid byte.
		setup += "; set client_encoding = 'SQL_ASCII'"
	}
	if _, err = s.run(ctx, setup); err != nil {
		s.disconnect()
		return session{}, err
	}
	return s, nil
}

// setSQL returns a SET statement, with its semicolon, for each startup parameter that is a setting.
func setSQL(params map[string]string) (sql string) {
	for name, value := range params {
		if name != "replication" {
			sql += "set " + name + " = " + literal(value) + "; "
		}
	}
	return sql
}

// disconnect closes the session, waiting at most one second for the server.
func (s session) disconnect() {
	if s.PgConn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.Close(ctx) // the connection is closed either way
	}
}

// rows is a query result in text form. NULL is an empty string.
type rows [][]string

// run executes statements and returns the last result. It uses the simple query protocol, the only one that replication
// sessions support.
func (s session) run(ctx context.Context, sql string) (rows, error) {
	results, err := s.Exec(ctx, sql).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	return textsOf(results[len(results)-1]), nil
}

// query executes one statement with parameters, whose types the server infers.
func (s session) query(ctx context.Context, sql string, params ...string) (rows, error) {
	result := s.ExecParams(ctx, sql, paramsOf(params), nil, nil, nil).Read()
	return textsOf(result), result.Err
}

// paramsOf converts strings to query parameters.
func paramsOf(texts []string) [][]byte {
	params := make([][]byte, len(texts))
	for i, text := range texts {
		params[i] = []byte(text)
	}
	return params
}

// textsOf converts a query result to strings.
func textsOf(result *pgconn.Result) rows {
	all := make(rows, len(result.Rows))
	for i, row := range result.Rows {
		all[i] = make([]string, len(row))
		for j, value := range row {
			all[i][j] = string(value)
		}
	}
	return all
}

// jsonText returns a query parameter that holds a list of names or numbers as JSON.
func jsonText[T any](list []T) string {
	if len(list) == 0 {
		return "[]"
	}
	b, _ := json.Marshal(list) // cannot fail
	return string(b)
}

// quoted returns a quoted, possibly qualified SQL identifier.
func quoted(parts ...string) string {
	all := make([]string, len(parts))
	for i, p := range parts {
		all[i] = `"` + strings.ReplaceAll(p, `"`, `""`) + `"`
	}
	return strings.Join(all, ".")
}

// literal returns a SQL string literal that is valid regardless of standard_conforming_strings.
func literal(s string) string {
	s = "'" + strings.ReplaceAll(s, "'", "''") + "'"
	if strings.Contains(s, `\`) {
		return " E" + strings.ReplaceAll(s, `\`, `\\`)
	}
	return s
}
