package postgres

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/servers"
)

// shared is the server for all tests. Each test has its own database.
var (
	shared  = sync.OnceValues(func() (*servers.Postgres, error) { return servers.StartPostgres("max_connections=50") })
	started bool
	serial  int
)

func TestMain(m *testing.M) {
	code := m.Run()
	if started {
		if s, err := shared(); err == nil {
			s.Stop()
		}
	}
	os.Exit(code)
}

// database is a database that was created for one test.
type database struct {
	*sql.DB
	t   testing.TB
	url string
}

func fresh(t testing.TB) *database {
	t.Helper()
	started = true
	s, err := shared()
	servers.Require(t, err)
	serial++
	name := fmt.Sprint("test", serial)
	admin := connect(t, s.URL)
	admin.exec("create database " + name)
	return connect(t, strings.Replace(s.URL, "/postgres?", "/"+name+"?", 1))
}

func connect(t testing.TB, url string) *database {
	config, err := pgx.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol // a cached statement would not survive ALTER TABLE
	db := stdlib.OpenDB(*config)
	t.Cleanup(func() { _ = db.Close() })
	return &database{db, t, url}
}

func (d *database) exec(sql string) {
	d.t.Helper()
	if _, err := d.Exec(sql); err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
}

func definition(table resource.Table) *resource.Subscription {
	return &resource.Subscription{To: &resource.To{Postgres: &resource.Postgres{Table: table}}}
}
