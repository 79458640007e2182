package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/connector/login"
	address "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// maxIdleTime is how long an unused connection is kept. It is shorter than the session's wait_timeout.
const maxIdleTime = 15 * time.Second

// sqlMode lets a snapshot continue after a key such as 2026-02-31.
const sqlMode = "ALLOW_INVALID_DATES"

// open creates the connection pool for queries. Regardless of server defaults, its settings fix the text format of
// values, and make each query return a complete, current result and end its transaction. They also end slow queries,
// because an ALTER TABLE would wait for them and block all other sessions.
func open(a *address.Address, account *login.Account) (*pool, error) {
	config := a.Config()
	config.Params["sql_mode"] = "'" + sqlMode + "'"
	config.Params["autocommit"] = "1"
	config.Params["completion_type"] = "NO_CHAIN"
	config.Params["sql_select_limit"] = "18446744073709551615"
	config.Params["sql_big_selects"] = "1"
	config.Params["wait_timeout"] = "30"
	config.Params["net_write_timeout"] = "60"
	config.MultiStatements, config.InterpolateParams = true, true // so that the catalog of many tables takes few round trips
	config.ReadTimeout, config.WriteTimeout = time.Minute, time.Minute
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(gatedConnector{connector, account})
	db.SetConnMaxIdleTime(maxIdleTime)
	return &pool{db}, nil
}

// server holds the properties of a MySQL or MariaDB server.
type server struct {
	mariadb         bool
	version         string
	caseInsensitive bool // table names are case-insensitive
	values          map[string]string
	// rds is set if the user can read the configuration of Amazon RDS. rdsRetention is 0 unless that retains the binlog.
	rds          bool
	rdsRetention time.Duration
	// lastSnapshot caches the result of session.snapshotPosition, for which MariaDB scans a binlog file.
	lastSnapshot atomic.Pointer[binlogPosition]
}

// variables lists the server variables that a source depends on. No server has all of them.
const variables = `'log_bin', 'binlog_format', 'binlog_row_image', 'binlog_row_metadata', 'binlog_row_value_options', 'gtid_mode', 'log_replica_updates',
	'log_slave_updates', 'lower_case_table_names', 'binlog_expire_logs_seconds', 'expire_logs_days', 'version',
	'innodb_native_foreign_keys', 'time_zone', 'system_time_zone'`

// inspectServer reads the server variables that a source depends on.
func inspectServer(ctx context.Context, db querier) (*server, error) {
	all, err := queryRows(ctx, db, "show global variables where variable_name in ("+variables+")")
	if err != nil {
		return nil, err
	}
	s := &server{values: map[string]string{}}
	for _, row := range all {
		s.values[strings.ToLower(row[0])] = row[1]
	}
	s.version = s.values["version"]
	s.mariadb, s.caseInsensitive = strings.Contains(s.version, "MariaDB"), s.values["lower_case_table_names"] != "0"
	hours, err := queryRows(ctx, db, "select value from mysql.rds_configuration where name = 'binlog retention hours'")
	if s.rds = err == nil && len(hours) == 1; s.rds { // only RDS has this table
		s.rdsRetention, _ = time.ParseDuration(hours[0][0] + "h") // 0 for NULL
	}
	return s, nil
}

// checkSettings returns an error for the first setting that must be changed. A variable that does not exist in this
// product or version is generally acceptable.
func (s *server) checkSettings() error {
	metadata := "set global binlog_row_metadata = FULL"
	switch {
	case s.values["log_bin"] != "ON":
		return stop("binary logging is disabled; set log_bin and restart the server (on RDS, enable automated backups)")
	case s.values["binlog_format"] != "ROW":
		return stop("binlog_format is %s; run set global binlog_format = ROW, then restart the applications, because open sessions keep the old value", s.values["binlog_format"])
	case s.values["binlog_row_image"] != "FULL":
		return stop("binlog_row_image is %s; run set global binlog_row_image = FULL, then restart the applications, because open sessions keep the old value",
			s.values["binlog_row_image"])
	case s.values["binlog_row_metadata"] == "":
		return stop("server version %s does not write column names to the binlog; MySQL 8.0, MariaDB 10.5 or later is required", s.version)
	case s.values["binlog_row_metadata"] != "FULL":
		return stop("binlog_row_metadata is %s, so the binlog has no column names; run: %s", s.values["binlog_row_metadata"], metadata)
	case s.values["binlog_row_value_options"] != "":
		return stop("binlog_row_value_options is %s; run: set global binlog_row_value_options = ''", s.values["binlog_row_value_options"])
	case !s.mariadb && s.values["gtid_mode"] != "ON":
		return stop("gtid_mode is %s; enable enforce_gtid_consistency, then raise gtid_mode one step at a time to ON", s.values["gtid_mode"])
	}
	return nil
}

// engine returns the server's product for table definitions.
func (s *server) engine() tabledef.Engine {
	if s.mariadb {
		return tabledef.MariaDB
	}
	return tabledef.MySQL
}

// timeZone returns the default time zone of sessions. That of the system is only an abbreviation, so GMT may be London's.
func (s *server) timeZone() string {
	zone := s.values["time_zone"]
	system := s.values["system_time_zone"]
	switch {
	case zone != "SYSTEM":
		return zone
	case system == "UTC", system == "Coordinated Universal Time":
		return "UTC"
	}
	return "SYSTEM (" + system + ")"
}

// gtidVariable returns the variable that holds the transactions in the server's binlog.
func (s *server) gtidVariable() string {
	if s.mariadb {
		return "@@global.gtid_binlog_pos"
	}
	return "@@global.gtid_executed"
}

// executed returns the transactions that the server has executed.
func (s *server) executed(ctx context.Context, db querier) (gtids, error) {
	return s.gtids(ctx, db, "select "+s.gtidVariable())
}

// gtids runs a query that returns a single GTID set, and parses it.
func (s *server) gtids(ctx context.Context, db querier, query string) (gtids, error) {
	all, err := queryRows(ctx, db, query)
	if err != nil {
		return gtids{}, err
	}
	if len(all) != 1 {
		return gtids{}, fmt.Errorf("unexpected number of rows from query: %s", query)
	}
	return readGTIDs(all[0][0], s.mariadb)
}

// querier is a connection pool or a single connection.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// queryRows returns a query's result as strings, with NULL as the empty string.
func queryRows(ctx context.Context, db querier, query string, args ...any) ([][]string, error) {
	sets, err := querySets(ctx, db, query, args...)
	return slices.Concat(sets...), err
}

// result is the outcome of one statement of queryEach.
type result struct {
	rows [][]string
	err  error // an error of the server
}

// queryEach runs queries in one round trip, and in one more after each that the server rejects.
func queryEach(ctx context.Context, db querier, queries []string) (all []result, err error) {
	for len(all) < len(queries) {
		sets, err := querySets(ctx, db, strings.Join(queries[len(all):], "; "))
		for _, rows := range sets {
			all = append(all, result{rows: rows})
		}
		if errorNumber(err) != 0 && !login.IsRejected(err) {
			all = append(all, result{err: err})
		} else if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// querySets returns the results of the queries in a text, up to the first one that fails.
func querySets(ctx context.Context, db querier, queries string, args ...any) (sets [][][]string, err error) {
	rows, err := db.QueryContext(ctx, queries, args...)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // any error is reported by rows.Err
	for more := true; more; more = rows.NextResultSet() {
		set, err := scanSet(rows)
		if err != nil {
			return sets, err
		}
		sets = append(sets, set)
	}
	return sets, rows.Err()
}

func scanSet(rows *sql.Rows) (all [][]string, err error) {
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	for rows.Next() {
		row, into := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range row {
			into[i] = &row[i]
		}
		if err = rows.Scan(into...); err != nil {
			return nil, err
		}
		texts := make([]string, len(row))
		for i := range row {
			texts[i] = row[i].String
		}
		all = append(all, texts)
	}
	return all, rows.Err()
}

// quoted returns a quoted, possibly qualified SQL identifier.
func quoted(parts ...string) string {
	all := make([]string, len(parts))
	for i, p := range parts {
		all[i] = "`" + strings.ReplaceAll(p, "`", "``") + "`"
	}
	return strings.Join(all, ".")
}
