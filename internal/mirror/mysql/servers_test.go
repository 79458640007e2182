package mysql

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	base "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/servers"
)

// product is a server that all tests share. Each test has its own databases.
type product struct {
	kind    string
	start   func() (*servers.MySQL, error)
	started bool
}

func sharedOf(kind string) *product {
	return &product{kind: kind, start: sync.OnceValues(func() (*servers.MySQL, error) {
		return servers.StartMySQL(kind, "--max-allowed-packet=1M")
	})}
}

var (
	products = []*product{sharedOf("mysql"), sharedOf("mariadb")}
	serial   int
)

func TestMain(m *testing.M) {
	code := m.Run()
	for _, p := range products {
		if p.started {
			if s, err := p.start(); err == nil {
				s.Stop()
			}
		}
	}
	os.Exit(code)
}

// database is a database that was created for one test.
type database struct {
	*sql.DB
	t         testing.TB
	name, url string
	maria     bool
}

// onBoth runs a test against both MySQL and MariaDB.
func onBoth(t *testing.T, f func(t *testing.T, db *database)) {
	for _, p := range products {
		t.Run(p.kind, func(t *testing.T) { f(t, p.fresh(t)) })
	}
}

func (p *product) fresh(t testing.TB) *database {
	t.Helper()
	p.started = true
	s, err := p.start()
	servers.Require(t, err)
	serial++
	name := fmt.Sprint("test", serial)
	connect(t, s.URL).exec("create database " + name)
	db := connect(t, strings.Replace(s.URL, "/shop", "/"+name, 1))
	db.name, db.maria = name, p.kind == "mariadb"
	return db
}

func connect(t testing.TB, url string) *database {
	t.Helper()
	a, err := base.Parse(url)
	if err != nil {
		t.Fatal(err)
	}
	config := a.Config()
	config.MultiStatements = true
	c, err := driver.NewConnector(config)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(c)
	t.Cleanup(func() { _ = db.Close() })
	return &database{DB: db, t: t, url: url}
}

func (d *database) exec(sql string) {
	d.t.Helper()
	if _, err := d.Exec(sql); err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
}

// rows returns a query's result in the form "a | b; c | d".
func (d *database) rows(query string) string {
	d.t.Helper()
	return sqlsinktest.Rows(d.t, d.DB, query)
}

func (d *database) expect(query, want string) {
	d.t.Helper()
	if got := d.rows(query); got != want {
		d.t.Errorf("%s:\n%s, want\n%s", query, got, want)
	}
}
