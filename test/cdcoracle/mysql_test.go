package cdcoracle

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/test/servers"
)

// mysql is a MySQL or MariaDB server.
type mysql struct {
	server *servers.MySQL
	db     *sql.DB
}

// startMySQL starts a server whose default time zone differs from that of change events. The test's sessions are not
// strict, so that a schema change coerces values instead of failing.
func startMySQL(t *testing.T, kind string) upstream {
	server, err := servers.StartMySQL(kind, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--default-time-zone=+05:30",
		"--character-set-server=utf8mb4")
	servers.Need(t, err)
	t.Cleanup(server.Stop)
	config := driver.NewConfig()
	config.User, config.Net, config.DBName, config.MultiStatements, config.Logger = "root", "tcp", "shop", true, &driver.NopLogger{}
	config.Addr, _, _ = strings.Cut(strings.TrimPrefix(server.URL, "mysql://root@"), "/")
	config.Params = map[string]string{"sql_mode": "''", "time_zone": "'+00:00'", "autocommit": "1"}
	connector, err := driver.NewConnector(config)
	if err != nil {
		t.Fatal(err)
	}
	m := &mysql{server: server, db: sql.OpenDB(connector)}
	m.db.SetMaxIdleConns(0)
	t.Cleanup(func() { _ = m.db.Close() })
	return m
}

func (m *mysql) sessions() *sql.DB { return m.db }

func (m *mysql) rejected(err error) bool {
	var response *driver.MySQLError
	return errors.As(err, &response)
}

func (m *mysql) reset(ctx context.Context) error {
	_, err := m.db.ExecContext(ctx, "set global autocommit = 1; drop database shop; create database shop")
	return err
}

func (m *mysql) crash() error {
	m.server.Kill()
	return m.server.Start()
}

func (m *mysql) connector(tables []string) string {
	return fmt.Sprintf("mysql: {url: %q, tables: [%s]}", m.server.Follower, strings.Join(tables, ", "))
}

func (m *mysql) tables(ctx context.Context) ([]string, error) {
	return queryNames(ctx, m.db, "select table_name from information_schema.tables where table_schema = 'shop' and table_name like 't_' order by 1")
}

// read has the server convert each value to UTF-8 text, and derives the JSON form from that.
func (m *mysql) read(ctx context.Context, table string) (*contents, error) {
	columns, err := queryText(ctx, m.db, "select column_name, data_type from information_schema.columns where table_schema = 'shop' and table_name = '"+table+"'")
	if err != nil {
		return nil, err
	}
	c := &contents{columns: map[string]int{}}
	var selected []string
	for _, column := range columns {
		name, typeName := column[0].String, column[1].String
		c.columns[name] = map[string]int{"float": 32, "double": 64}[typeName]
		selected = append(selected, "convert("+fmt.Sprintf(mysqlText(typeName), "`"+name+"`")+" using utf8mb4)")
	}
	all, err := queryText(ctx, m.db, "select "+strings.Join(selected, ", ")+" from "+table)
	if err != nil {
		return nil, err
	}
	for _, values := range all {
		r := row{}
		for i, value := range values {
			if value.Valid {
				if r[columns[i][0].String], err = mysqlJSON(columns[i][1].String, value.String); err != nil {
					return nil, err
				}
			}
		}
		c.rows = append(c.rows, r)
	}
	return c, nil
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
		err = decodeJSON([]byte(text), &value)
		return value, err
	case typeName == "datetime" && validDate.MatchString(text):
		return strings.Replace(text, " ", "T", 1), nil
	case typeName == "timestamp" && validDate.MatchString(text):
		return strings.Replace(text, " ", "T", 1) + "Z", nil
	}
	return text, nil
}
