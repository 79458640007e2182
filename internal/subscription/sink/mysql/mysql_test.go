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
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/servers"
)

// testServer is a server that all tests share. Each test has its own databases.
type testServer struct {
	kind    string
	start   func() (*servers.MySQL, error)
	started bool
}

func sharedServer(kind string) *testServer {
	return &testServer{kind: kind, start: sync.OnceValues(func() (*servers.MySQL, error) {
		return servers.StartMySQL(kind, "--max-allowed-packet=1M")
	})}
}

var (
	testServers = []*testServer{sharedServer("mysql"), sharedServer("mariadb")}
	serial      int
)

func TestMain(m *testing.M) {
	code := m.Run()
	for _, p := range testServers {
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
	mariaDB   bool
}

// forEachServer runs a test against both MySQL and MariaDB.
func forEachServer(t *testing.T, f func(t *testing.T, db *database)) {
	for _, p := range testServers {
		t.Run(p.kind, func(t *testing.T) { f(t, p.newDatabase(t)) })
	}
}

func (p *testServer) newDatabase(t testing.TB) *database {
	t.Helper()
	p.started = true
	s, err := p.start()
	servers.Require(t, err)
	serial++
	name := fmt.Sprint("test", serial)
	connect(t, s.URL).exec("create database " + name)
	db := connect(t, strings.Replace(s.URL, "/shop", "/"+name, 1))
	db.name, db.mariaDB = name, p.kind == "mariadb"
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

// sink is the TxSink under test, with the worker for one lane.
type sink struct {
	*TxSink
	*sqlsinktest.Worker
}

func open(t testing.TB, url, declared string) *sink {
	t.Helper()
	return openAs(t, url, declared, subscription.Lane{Subscription: "orders-1", Shard: 1})
}

func openAs(t testing.TB, url, declared string, lane subscription.Lane) *sink {
	t.Helper()
	l, err := tryOpen(t, url, declared)
	if err != nil {
		t.Fatal(err)
	}
	return &sink{l, sqlsinktest.NewWorker(t, l, lane)}
}

func definition(table resource.Table) *resource.Subscription {
	return &resource.Subscription{To: &resource.To{MySQL: &resource.MySQL{Table: table}}, WithState: true}
}

func asTxSink(s subscription.TxSink, err error) (*TxSink, error) {
	sink, _ := s.(*TxSink)
	return sink, err
}

func tryOpen(t testing.TB, url, declared string) (*TxSink, error) {
	t.Helper()
	l, err := asTxSink(new(Pools).Open(definition(sqlsinktest.Table(t, declared)), url))
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

type event = sqlsinktest.Event

const orders = sqlsinktest.Orders

func TestUpsert(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.Write(event{"Placed", "a", `{"total": 0.12345678901234567890}`}, event{"Placed", "b", `{"total": 9007199254740993}`}, event{"Paid", "a", `{}`})
		db.expect("select * from orders order by id",
			"a | 2026-01-02 03:04:05.123456 | 0.12345678901234567890; b | 2026-01-02 03:04:05.123456 | 9007199254740993.00000000000000000000")
		s.Write(event{"Gone", "a", `{}`}, event{"Placed", "b", `{"total": null}`})
		s.Write()
		db.expect("select id, total from orders", "b | null")
		db.expect("select counter, `cursor`, table_name from gesta_cursors", "3 | at 5 | `"+db.name+"`.`orders`")
		s.Reload()
		if string(s.Row.Cursor) != "at 5" || s.Row.Counter != 3 {
			t.Errorf("%d %s", s.Row.Counter, s.Row.Cursor)
		}
	})
}
