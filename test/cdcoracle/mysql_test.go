package cdcoracle

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/test/servers"
)

// mysql is a MySQL or MariaDB server.
type mysql struct {
	server *servers.MySQL
	// db keeps its connections, whereas scripts opens a new one for every call.
	db, scripts *sql.DB
}

// startMySQL starts a server whose default time zone differs from that of change events. The test's sessions are not
// strict, so that a schema change coerces values instead of failing.
func startMySQL(kind string) (server, error) {
	// A killed process loses nothing that it has written, so the server need not sync.
	settings := []string{"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--innodb-doublewrite=0", "--innodb-buffer-pool-size=32M",
		"--innodb-stats-persistent=0", "--default-time-zone=+05:30", "--character-set-server=utf8mb4"}
	if kind == "mysql" {
		settings = append(settings, "--innodb-flush-method=nosync", "--innodb-log-writer-threads=0", "--innodb-redo-log-capacity=16M")
	} else {
		settings = append(settings, "--debug-no-sync", "--innodb-log-file-size=16M")
	}
	s, err := servers.StartMySQL(kind, settings...)
	if err != nil {
		return nil, err
	}
	config := driver.NewConfig()
	config.User, config.Net, config.DBName, config.MultiStatements, config.Logger = "root", "tcp", "shop", true, &driver.NopLogger{}
	config.Addr, _, _ = strings.Cut(strings.TrimPrefix(s.URL, "mysql://root@"), "/")
	config.Params = map[string]string{"sql_mode": "''", "time_zone": "'+00:00'", "autocommit": "1"}
	connector, err := driver.NewConnector(config)
	if err != nil {
		s.Stop()
		return nil, err
	}
	m := &mysql{server: s, db: sql.OpenDB(connector), scripts: sql.OpenDB(connector)}
	m.scripts.SetMaxIdleConns(0)
	return m, nil
}

func (m *mysql) stop() {
	_, _ = m.db.Close(), m.scripts.Close() // no query is in flight
	m.server.Stop()
}

func (m *mysql) queries() *sql.DB  { return m.db }
func (m *mysql) sessions() *sql.DB { return m.scripts }

func (m *mysql) rejected(err error) bool {
	var response *driver.MySQLError
	return errors.As(err, &response)
}

func (m *mysql) reset(ctx context.Context) error {
	closeIdle(m.db)
	_, err := m.scripts.ExecContext(ctx, "set global autocommit = 1; drop database shop; create database shop")
	return err
}

func (m *mysql) crash() error {
	m.server.Kill()
	defer closeIdle(m.db)
	return m.server.Start()
}

func (m *mysql) connector() (name, url, schema string) {
	return "mysql", m.server.ReplicationURL, "shop"
}

func (m *mysql) sink() (name, location string) { return "mysql", fmt.Sprintf("url: %q", m.server.URL) }

// read has the server convert each value to UTF-8 text, and derives the JSON form from that.
func (m *mysql) read(ctx context.Context, withRows func(string) bool) (map[string]*contents, error) {
	columns, err := queryText(ctx, m.db, `select table_name, column_name, data_type, column_type, column_key
		from information_schema.columns where table_schema = 'shop' and table_name <> '`+mysqlView+`'`)
	if err != nil {
		return nil, err
	}
	tables := map[string]*contents{}
	for _, c := range columns {
		addColumn(tables, c[0].String, c[1].String, columnInfo{typeName: c[2].String, native: mysqlNative(c[2].String, c[3].String), class: mysqlClass(c[2].String)}, c[4].String == "PRI")
	}
	// A mirror uses this index for a key that is too long to be a primary key.
	indexed, err := queryText(ctx, m.db, `select table_name, column_name from information_schema.statistics
		where table_schema = 'shop' and index_name = 'gesta_key'`)
	if err != nil {
		return nil, err
	}
	for _, c := range indexed {
		if table, name := c[0].String, c[1].String; tables[table] != nil {
			addColumn(tables, table, name, tables[table].columns[name], true)
		}
	}
	for table, c := range tables {
		if withRows(table) {
			if err := m.readRows(ctx, table, c); err != nil {
				return nil, err
			}
		}
	}
	return tables, nil
}

func (m *mysql) readRows(ctx context.Context, table string, c *contents) error {
	names := c.names()
	selected := make([]string, len(names))
	for i, name := range names {
		selected[i] = "convert(" + fmt.Sprintf(mysqlText(c.columns[name].typeName), quoted("`", name)) + " using utf8mb4)"
	}
	all, err := queryText(ctx, m.db, "select "+strings.Join(selected, ", ")+" from "+quoted("`", table))
	for _, values := range all {
		r := row{}
		for i, value := range values {
			if value.Valid && err == nil {
				r[names[i]], err = mysqlJSON(c.columns[names[i]].typeName, value.String)
			}
		}
		c.rows = append(c.rows, r)
	}
	return err
}

var displayOptions = regexp.MustCompile(`\([\d,]+\)`)

// mysqlNative returns a column's type without the display options, which the binlog does not contain.
func mysqlNative(typeName, native string) string {
	native, _, _ = strings.Cut(native, " /*") // a storage attribute, such as COMPRESSED
	native = strings.TrimSuffix(native, " zerofill")
	if strings.HasSuffix(typeName, "int") {
		return displayOptions.ReplaceAllString(native, "")
	}
	if typeName == "float" || typeName == "double" {
		return typeName
	}
	return strings.TrimSuffix(native, " unsigned")
}

func mysqlClass(typeName string) class {
	if mysqlExact.MatchString(typeName) {
		return exact
	}
	return map[string]class{
		"year": exact, "float": float32s, "double": float64s, "char": padded, "json": documents, "date": temporal, "time": temporal, "datetime": temporal, "timestamp": temporal,
	}[typeName]
}

var (
	mysqlExact = regexp.MustCompile(`^((tiny|small|medium|big)?int|decimal|bit)$`)
	mysqlBytes = regexp.MustCompile(`binary|blob|vector|geom|point|linestring|polygon`)
	validDate  = regexp.MustCompile(`^\d{4}-(0[1-9]|1\d)-(0[1-9]|[1-3]\d) `)
)

// mysqlText returns the format of the expression that selects a column without losing information.
func mysqlText(typeName string) string {
	switch {
	case mysqlExact.MatchString(typeName):
		return "%s + 0" // removes the padding of ZEROFILL
	case typeName == "float" || typeName == "double":
		return "cast(%s as double)"
	case mysqlBytes.MatchString(typeName):
		return "lower(hex(cast(%s as binary)))"
	}
	return "%s"
}

// mysqlJSON converts the result of mysqlText to the documented JSON form.
func mysqlJSON(typeName, text string) (value any, err error) {
	switch {
	case mysqlExact.MatchString(typeName), typeName == "float", typeName == "double", typeName == "year" && text != "0000":
		return json.Number(text), nil
	case mysqlBytes.MatchString(typeName):
		return `\x` + text, nil
	case typeName == "json":
		return parseDocument(text)
	case typeName == "datetime" && validDate.MatchString(text):
		return strings.Replace(text, " ", "T", 1), nil
	case typeName == "timestamp" && validDate.MatchString(text):
		return strings.Replace(text, " ", "T", 1) + "Z", nil
	}
	return text, nil
}
