package postgres

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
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
	*pgx.Conn
	t   testing.TB
	url string
}

func newDatabase(t testing.TB) *database {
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
	t.Helper()
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(context.Background()) })
	return &database{c, t, url}
}

func (d *database) exec(sql string) {
	d.t.Helper()
	if _, err := d.Exec(d.t.Context(), sql); err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
}

// rows returns a query's result as JSON.
func (d *database) rows(sql string) string {
	d.t.Helper()
	var text string
	if err := d.QueryRow(d.t.Context(), "select coalesce(json_agg(q), '[]')::text from ("+sql+") q").Scan(&text); err != nil {
		d.t.Fatalf("%s: %v", sql, err)
	}
	return strings.ReplaceAll(text, ", \n ", ",")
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
	return &resource.Subscription{To: &resource.To{Postgres: &resource.Postgres{Table: table}}, WithState: true}
}

func tryOpen(t testing.TB, url, declared string) (*TxSink, error) {
	t.Helper()
	l, err := openTable(new(Pools), sqlsinktest.Table(t, declared), url)
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

func openTable(pools *Pools, table resource.Table, url string) (*TxSink, error) {
	opened, err := pools.Open(definition(table), url)
	s, _ := opened.(*TxSink)
	return s, err
}

type event = sqlsinktest.Event

const orders = sqlsinktest.Orders

func TestUpsert(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, orders)
	s.Write(event{"Placed", "a", `{"total": 0.12345678901234567890}`}, event{"Placed", "b", `{"total": 9007199254740993}`}, event{"Paid", "a", `{}`})
	want := `[{"id":"a","paid_at":"2026-01-02T03:04:05.123456+00:00","total":0.12345678901234567890},{"id":"b","paid_at":"2026-01-02T03:04:05.123456+00:00","total":9007199254740993}]`
	if got := db.rows("select id, paid_at at time zone 'UTC' at time zone 'UTC' as paid_at, total from orders order by id"); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	s.Write(event{"Gone", "a", `{}`}, event{"Placed", "b", `{"total": null}`})
	s.Write()
	if got := db.rows("select id, total from orders"); got != `[{"id":"b","total":null}]` {
		t.Error(got)
	}
	if got := db.rows("select counter, convert_from(cursor, 'UTF8') as cursor, table_name from gesta_cursors"); got != `[{"counter":3,"cursor":"at 5","table_name":"\"orders\""}]` {
		t.Error(got)
	}
	s.Reload()
	if string(s.Row.Cursor) != "at 5" || s.Row.Counter != 3 {
		t.Errorf("%d %s", s.Row.Counter, s.Row.Cursor)
	}
}
