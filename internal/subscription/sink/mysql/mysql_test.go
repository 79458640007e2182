package mysql

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/api/eventwire"
	base "github.com/gesta-db/gesta/internal/mysql"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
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
		return servers.StartMySQL(kind, append(unsynced, "--max-allowed-packet=1M")...)
	})}
}

// unsynced disables fsync. The operating system keeps the writes if only the server is killed.
var unsynced = []string{"--innodb-flush-log-at-trx-commit=2", "--sync-binlog=0"}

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
	servers.Need(t, err)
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
	found, err := d.Query(query)
	if err != nil {
		d.t.Fatalf("%s: %v", query, err)
	}
	defer found.Close()
	names, _ := found.Columns()
	var lines []string
	for found.Next() {
		row, into := make([]sql.NullString, len(names)), make([]any, len(names))
		for i := range row {
			into[i] = &row[i]
		}
		if err := found.Scan(into...); err != nil {
			d.t.Fatal(err)
		}
		line := make([]string, len(row))
		for i, value := range row {
			if line[i] = "null"; value.Valid {
				line[i] = value.String
			}
		}
		lines = append(lines, strings.Join(line, " | "))
	}
	if err := found.Err(); err != nil {
		d.t.Fatal(err)
	}
	return strings.Join(lines, "; ")
}

func (d *database) expect(query, want string) {
	d.t.Helper()
	if got := d.rows(query); got != want {
		d.t.Errorf("%s:\n%s, want\n%s", query, got, want)
	}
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
	to := new(resource.MySQL)
	if err := json.Unmarshal([]byte(declared), &to.Table); err != nil {
		t.Fatal(err)
	}
	pools := new(Pools)
	l, err := pools.Open(&resource.Subscription{To: &resource.To{MySQL: to}, WithState: true}, url)
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

// load loads the row. Like a worker, it retries while another session has locked it.
func (s *sink) load() {
	s.t.Helper()
	row, err := s.Load(s.t.Context(), s.lane)
	for f := (*subscription.Failure)(nil); errors.As(err, &f) && f.Fault == subscription.FaultTransient; {
		row, err = s.Load(s.t.Context(), s.lane)
	}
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

// failure asserts that err is a Failure with the given fault and code.
func failure(t testing.TB, err error, fault subscription.Fault, code string) *subscription.Failure {
	t.Helper()
	var f *subscription.Failure
	if !errors.As(err, &f) || f.Fault != fault || f.Code != code {
		t.Fatalf("%#v, want fault %d, code %s", err, fault, code)
	}
	return f
}

const orders = `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total", "paid_at": "recorded"}, "delete": "type == \"Gone\""}`

func TestUpsert(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.commit(event{"Placed", "a", `{"total": 0.12345678901234567890}`}, event{"Placed", "b", `{"total": 9007199254740993}`}, event{"Paid", "a", `{}`})
		db.expect("select * from orders order by id",
			"a | 2026-01-02 03:04:05.123456 | 0.12345678901234567890; b | 2026-01-02 03:04:05.123456 | 9007199254740993.00000000000000000000")
		s.commit(event{"Gone", "a", `{}`}, event{"Placed", "b", `{"total": null}`})
		s.commit()
		db.expect("select id, total from orders", "b | null")
		db.expect("select counter, `cursor`, table_name from gesta_cursors", "3 | at 5 | `"+db.name+"`.`orders`")
		s.load()
		if string(s.row.Cursor) != "at 5" || s.row.Counter != 3 {
			t.Errorf("%d %s", s.row.Counter, s.row.Cursor)
		}
	})
}
