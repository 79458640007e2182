package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/servers"
)

func TestLockedTable(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, orders)
	s.Write(event{"", "a", `{}`})
	db.exec("begin; lock table orders")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	events, result := s.Events(event{"", "a", `{}`}), make(chan error, 1)
	go func() { result <- s.Commit(ctx, s.Lane, s.Row, []byte("x"), events) }()
	for len(result) == 0 && db.rows("select pid from pg_locks where relation = 'orders'::regclass and not granted") == "[]" {
		<-time.After(10 * time.Millisecond)
	}
	cancel() // the batch and its COMMIT have been sent
	if err := <-result; !errors.Is(err, subscription.ErrOutcomeUnknown) {
		t.Fatalf("the table is locked: %v", err)
	}
	db.exec("rollback")
	s.Reload() // waits for the abandoned session to end
	s.Write(event{"", "a", `{}`})
}

func TestAlteredColumn(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, orders)
	s.Write(event{"", "a", `{"total": 1}`})
	db.exec("alter table orders alter total type text")
	s.Write(event{"", "a", `{"total": "none"}`})
	if got := db.rows("select total from orders"); got != `[{"total":"none"}]` {
		t.Error(got)
	}
}

func TestReadOnlyServer(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, orders)
	s.Write(event{"", "a", `{"total": 1}`})
	db.exec("alter system set default_transaction_read_only = on")
	db.exec("select pg_reload_conf()")
	defer func() {
		db.exec("alter system reset default_transaction_read_only")
		db.exec("select pg_reload_conf()")
	}()
	fault := func() *subscription.Failure {
		l, err := tryOpen(t, db.url, orders)
		if err != nil {
			t.Fatal(err)
		}
		var f *subscription.Failure
		errors.As(l.Reach(t.Context()), &f)
		return f
	}
	var f *subscription.Failure
	for f == nil { // until the server has reloaded its settings
		f = fault()
	}
	if f.Fault != subscription.FaultSink || !strings.Contains(f.Message, "read only") {
		t.Errorf("%+v", f)
	}
}

func TestErrorsRedactSecrets(t *testing.T) {
	sqlsinktest.CheckRedaction(t, newDatabase(t).url, func(url string) error {
		l, err := tryOpen(t, url, orders)
		if err != nil {
			return err
		}
		return l.Reach(t.Context())
	})
}

// TestAllModes checks that the URL's query execution mode does not affect values.
func TestAllModes(t *testing.T) {
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		db := newDatabase(t)
		s := open(t, db.url+"&default_query_exec_mode="+mode, `{"table": "t", "upsert": {"id": "key"}, "columns": {"a": "data.a", "j": {"value": "data.j", "type": "jsonb"}}}`)
		s.Write(event{"", "k", `{"a": "hello", "j": {"n": 1}}`}, event{"", "l", `{"a": "hello", "j": "x"}`})
		if got := db.rows("select length(a) as n, jsonb_typeof(j) as t from t order by id"); got != `[{"n":5,"t":"object"},{"n":5,"t":"string"}]` {
			t.Errorf("%s: %s", mode, got)
		}
	}
}

// TestConnectionPooler runs through a transaction pooler, where any leftover session state would affect the next
// transaction.
func TestConnectionPooler(t *testing.T) {
	db := newDatabase(t)
	server, err := shared()
	servers.Require(t, err)
	url, stop, err := servers.StartPgBouncer(server)
	servers.Require(t, err)
	defer stop()
	url = strings.Replace(url, "/postgres?", "/"+db.Config().Database+"?", 1)
	declared := strings.Replace(orders, "{", `{"version": "revision", `, 1)
	if l, err := tryOpen(t, url, declared); err != nil || l.Reach(t.Context()) != nil {
		t.Fatal(err, l.Reach(t.Context()))
	}
	var all sync.WaitGroup
	for shard := range 5 {
		s := openAs(t, url, declared, subscription.Lane{Subscription: "orders-1", Shard: uint32(shard)})
		all.Go(func() {
			for n := range 20 {
				if err := s.Try(event{"", fmt.Sprint("k", shard, n), `{"total": 1}`}); err != nil {
					t.Errorf("shard %d: %v", shard, err)
					return
				}
			}
		})
	}
	all.Wait()
	if got := db.rows("select count(*) as n, (select sum(counter) from gesta_cursors) as counted from orders"); got != `[{"n":100,"counted":100}]` {
		t.Error(got)
	}
}

func TestKilledServer(t *testing.T) {
	server, err := servers.StartPostgres()
	servers.Require(t, err)
	defer server.Stop()
	connect(t, server.URL).exec("create table sums (n int, total int); insert into sums values (0, 0)")
	s := open(t, server.URL, `{"statements": {"": {"sql": "update sums set n = n + 1, total = total + $1", "args": ["data.n"]}}}`)
	sqlsinktest.CheckCrashes(t, s.Worker, 4000, 6, server.Kill, server.Start, func() string {
		return sqlsinktest.Rows(t, openSQL(t, server.URL), "select n, total from sums")
	})
}
