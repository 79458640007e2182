package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

// shared is the server for all tests. Each test has its own database.
var (
	shared  = sync.OnceValues(func() (*servers.Postgres, error) { return servers.StartPostgres("fsync=off", "max_connections=50") })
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

func fresh(t testing.TB) *database {
	t.Helper()
	started = true
	s, err := shared()
	servers.Need(t, err)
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

// sink is the TxSink under test, with one lane.
type sink struct {
	*TxSink
	t    testing.TB
	lane subscription.Lane
	row  subscription.Row
	next uint64
}

func open(t testing.TB, url, declared string) *sink {
	t.Helper()
	return openAs(t, url, declared, subscription.Lane{Subscription: "orders-1", Shard: 1})
}

func openAs(t testing.TB, url, declared string, lane subscription.Lane) *sink {
	t.Helper()
	l, err := try(t, url, declared)
	if err != nil {
		t.Fatal(err)
	}
	s := &sink{TxSink: l, t: t, lane: lane}
	s.load()
	return s
}

func try(t testing.TB, url, declared string) (*TxSink, error) {
	t.Helper()
	to := new(resource.Postgres)
	if err := json.Unmarshal([]byte(declared), &to.Table); err != nil {
		t.Fatal(err)
	}
	pools := new(Pools)
	l, err := pools.Open(&resource.Subscription{To: &resource.To{Postgres: to}, WithState: true}, url)
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

func (s *sink) load() {
	s.t.Helper()
	row, err := s.Load(s.t.Context(), s.lane)
	if err != nil {
		s.t.Fatal(err)
	}
	s.row = row
}

// event is the type, key and data of an event in the topic orders.
type event [3]string

func (s *sink) events(all ...event) (out []subscription.Event) {
	for _, e := range all {
		s.next++
		out = append(out, made(s.t, s.next, e))
	}
	return out
}

func made(t testing.TB, offset uint64, e event) subscription.Event {
	t.Helper()
	of := eventwire.Event{ID: fmt.Sprint("e", offset), Type: e[0], Data: []byte(e[2]), Tags: []string{"eu", `a"b`}}
	if of.Type == "gesta.deleted" { // also deletes the stream's history
		of.Data, of.Metadata = nil, map[string]string{"removes_history": "true"}
	}
	recorded := time.Date(2026, 1, 2, 3, 4, 5, 123456789, time.UTC).Add(time.Duration(offset))
	d := subscription.Event{Recorded: eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &of), offset, offset, []byte("orders"), []byte(e[1]), recorded.UnixNano())}
	if err := eventwire.ViewRecorded(d.Recorded, &d.View); err != nil {
		t.Fatal(err)
	}
	return d
}

func (s *sink) try(all ...event) error {
	next := fmt.Append(nil, "at ", s.next+uint64(len(all)))
	err := s.Commit(s.t.Context(), s.lane, s.row, next, s.events(all...))
	if err == nil {
		s.row = subscription.Row{Counter: s.row.Counter + 1, Cursor: next}
	}
	return err
}

func (s *sink) commit(all ...event) {
	s.t.Helper()
	if err := s.try(all...); err != nil {
		s.t.Fatal(err)
	}
}

const orders = `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total", "paid_at": "recorded"}, "delete": "type == \"Gone\""}`

func TestUpsert(t *testing.T) {
	db := fresh(t)
	s := open(t, db.url, orders)
	s.commit(event{"Placed", "a", `{"total": 0.12345678901234567890}`}, event{"Placed", "b", `{"total": 9007199254740993}`}, event{"Paid", "a", `{}`})
	want := `[{"id":"a","paid_at":"2026-01-02T03:04:05.123456+00:00","total":0.12345678901234567890},{"id":"b","paid_at":"2026-01-02T03:04:05.123456+00:00","total":9007199254740993}]`
	if got := db.rows("select id, paid_at at time zone 'UTC' at time zone 'UTC' as paid_at, total from orders order by id"); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	s.commit(event{"Gone", "a", `{}`}, event{"Placed", "b", `{"total": null}`})
	s.commit()
	if got := db.rows("select id, total from orders"); got != `[{"id":"b","total":null}]` {
		t.Error(got)
	}
	if got := db.rows("select counter, convert_from(cursor, 'UTF8') as cursor, table_name from gesta_cursors"); got != `[{"counter":3,"cursor":"at 5","table_name":"\"orders\""}]` {
		t.Error(got)
	}
	s.load()
	if string(s.row.Cursor) != "at 5" || s.row.Counter != 3 {
		t.Errorf("%d %s", s.row.Counter, s.row.Cursor)
	}
}

func (s *sink) subscription() *resource.Subscription {
	return &resource.Subscription{To: &resource.To{Postgres: s.to}, WithState: true}
}
