package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

func TestTwoWorkers(t *testing.T) {
	db := fresh(t)
	old := open(t, db.url, orders)
	replacement := open(t, db.url, orders)
	old.commit(event{"", "a", `{"total": 1}`})
	if err := replacement.try(event{"", "a", `{"total": 2}`}); !errors.Is(err, subscription.ErrMoved) {
		t.Fatal(err)
	}
	replacement.load()
	replacement.commit(event{"", "a", `{"total": 3}`})
	if err := old.try(); !errors.Is(err, subscription.ErrMoved) {
		t.Fatal(err)
	}
	if got := db.rows("select total from orders"); got != `[{"total":3}]` {
		t.Error(got)
	}
}

func TestPause(t *testing.T) {
	db := fresh(t)
	s := open(t, db.url, orders)
	if err := s.Pause(t.Context(), s.lane, true); err != nil {
		t.Fatal(err)
	}
	if err := s.try(event{"", "a", `{}`}); !errors.Is(err, subscription.ErrMoved) {
		t.Fatal(err)
	}
	if s.load(); !s.row.Paused {
		t.Error("the row is not paused")
	}
	s.commit() // an operator moves the checkpoint
	if s.load(); !s.row.Paused {
		t.Error("a moved cursor is not paused")
	}
	if err := s.try(event{"", "a", `{}`}); !errors.Is(err, subscription.ErrMoved) {
		t.Fatal(err)
	}
	if err := s.Pause(t.Context(), s.lane, false); err != nil {
		t.Fatal(err)
	}
	s.load()
	s.commit(event{"", "a", `{}`})
}

func TestATableThatIsLost(t *testing.T) {
	db := fresh(t)
	s := open(t, db.url, orders)
	s.commit(event{"", "a", `{"total": 1}`})
	for _, lose := range []string{"drop table orders", "create table orders (id text primary key, total numeric, paid_at timestamptz)"} {
		db.exec(lose)
		if err := s.try(event{"", "b", `{"total": 1}`}); !errors.Is(err, subscription.ErrMoved) {
			t.Fatal(err)
		}
		row, err := s.Load(t.Context(), s.lane)
		if f := failure(t, err, subscription.FaultStop, ""); !strings.Contains(f.Message, "restart") || string(row.Cursor) != "at 1" {
			t.Errorf("%v %s", f, row.Cursor)
		}
		s.row = row
	}
	// Resuming from a pause does not accept the replaced table. Resuming from the stop does, even if the table is
	// dropped again.
	if err := s.Pause(t.Context(), s.lane, false); err != nil {
		t.Fatal(err)
	}
	if err := s.try(event{"", "b", `{"total": 1}`}); !errors.Is(err, subscription.ErrMoved) {
		t.Fatal(err)
	}
	db.exec("drop table orders")
	s.row.Lost = true
	s.commit(event{"", "b", `{"total": 1}`})
	s.load()
	s.commit()

	again := open(t, db.url, strings.Replace(orders, `{`, `{"on_loss": "refill", `, 1))
	db.exec("drop table orders")
	if again.load(); len(again.row.Cursor) > 0 {
		t.Errorf("the cursor is at %s, and the table is empty", again.row.Cursor)
	}
	again.next = 0
	again.commit(event{"", "a", `{"total": 1}`})
	if got := db.rows("select id from orders"); got != `[{"id":"a"}]` {
		t.Error(got)
	}
}

func TestLockedTable(t *testing.T) {
	db := fresh(t)
	s := open(t, db.url, orders)
	s.commit(event{"", "a", `{}`})
	db.exec("begin; lock table orders")
	db.exec("set lock_timeout = '1s'") // for this session, not the sink's
	ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
	defer cancel()
	if err := s.Commit(ctx, s.lane, s.row, []byte("x"), s.events(event{"", "a", `{}`})); !errors.Is(err, subscription.ErrUnknown) {
		t.Fatalf("the table is locked: %v", err)
	}
	db.exec("rollback")
	s.load() // waits for the abandoned session to end
	s.commit(event{"", "a", `{}`})
}

func TestAColumnThatIsAltered(t *testing.T) {
	db := fresh(t)
	s := open(t, db.url, orders)
	s.commit(event{"", "a", `{"total": 1}`})
	db.exec("alter table orders alter total type text")
	failure(t, s.try(event{"", "a", `{"total": "none"}`}), subscription.FaultTransient, "22P02")
	s.commit(event{"", "a", `{"total": "none"}`})
	if got := db.rows("select total from orders"); got != `[{"total":"none"}]` {
		t.Error(got)
	}
}

func TestReadOnlyServer(t *testing.T) {
	db := fresh(t)
	s := open(t, db.url, orders)
	s.commit(event{"", "a", `{"total": 1}`})
	db.exec("alter system set default_transaction_read_only = on")
	db.exec("select pg_reload_conf()")
	defer func() {
		db.exec("alter system reset default_transaction_read_only")
		db.exec("select pg_reload_conf()")
	}()
	fault := func() *subscription.Failure {
		l, err := try(t, db.url, orders)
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

func TestErrorsShowNoSecrets(t *testing.T) {
	db := fresh(t)
	for from, to := range map[string]string{"postgres@127.0.0.1": "ada:pa%25ss%40word@127.0.0.1", "127.0.0.1:": "127.0.0.1:1", "@127.0.0.1": ":pa%25ss%40word@nowhere.invalid"} {
		url := strings.Replace(db.url, from, to, 1)
		l, err := try(t, url, orders)
		if err == nil {
			err = l.Reach(t.Context())
		}
		if err == nil {
			t.Fatalf("%s: want a connection error", url)
		}
		for _, word := range []string{"pa%", "ss@word", "%40word", "\n"} {
			if strings.Contains(err.Error(), word) {
				t.Errorf("%s: %s is in %v", url, word, err)
			}
		}
	}
}

// TestAllModes checks that the URL's query execution mode does not affect values.
func TestAllModes(t *testing.T) {
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		db := fresh(t)
		s := open(t, db.url+"&default_query_exec_mode="+mode, `{"table": "t", "upsert": {"id": "key"}, "columns": {"a": "data.a", "j": {"value": "data.j", "type": "jsonb"}}}`)
		s.commit(event{"", "k", `{"a": "hello", "j": {"n": 1}}`}, event{"", "l", `{"a": "hello", "j": "x"}`})
		if got := db.rows("select length(a) as n, jsonb_typeof(j) as t from t order by id"); got != `[{"n":5,"t":"object"},{"n":5,"t":"string"}]` {
			t.Errorf("%s: %s", mode, got)
		}
	}
}

// TestBehindAPooler runs through a transaction pooler, where any leftover session state would affect the next
// transaction.
func TestBehindAPooler(t *testing.T) {
	db := fresh(t)
	server, err := shared()
	servers.Need(t, err)
	url, stop, err := servers.StartPgBouncer(server)
	servers.Need(t, err)
	defer stop()
	url = strings.Replace(url, "/postgres?", "/"+db.Config().Database+"?", 1)
	declared := strings.Replace(orders, "{", `{"version": "revision", `, 1)
	if l, err := try(t, url, declared); err != nil || l.Reach(t.Context()) != nil {
		t.Fatal(err, l.Reach(t.Context()))
	}
	var all sync.WaitGroup
	for shard := range 5 {
		s := openAs(t, url, declared, subscription.Lane{Subscription: "orders-1", Shard: uint32(shard)})
		all.Go(func() {
			for n := range 20 {
				if err := s.try(event{"", fmt.Sprint("k", shard, n), `{"total": 1}`}); err != nil {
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

// TestShardsShareConnections checks that workers of many shards can write the same rows over a few connections without
// losing a batch to a deadlock.
func TestShardsShareConnections(t *testing.T) {
	db := fresh(t)
	pools := new(Pools)
	first := open(t, db.url, orders)
	var all sync.WaitGroup
	for shard := range 9 {
		l, err := pools.Open(first.subscription(), db.url)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(l.Close)
		s := &sink{TxSink: l, t: t, lane: subscription.Lane{Subscription: "orders-1", Shard: uint32(shard + 2)}}
		all.Go(func() {
			for n := 0; n < 20; {
				row, err := l.Load(t.Context(), s.lane)
				if err == nil {
					s.row = row
					err = s.try(event{"", fmt.Sprint("k", n%3), `{"total": 1}`}, event{"", fmt.Sprint("k", (n+1)%3), `{}`}, event{"", "z", `{"total": 2}`})
				}
				var f *subscription.Failure
				if err != nil && (!errors.As(err, &f) || f.Fault != subscription.FaultTransient) {
					t.Errorf("shard %d: %v", shard, err)
					return
				}
				if err == nil {
					n++
				}
			}
		})
	}
	all.Wait()
	if n := pools.Connections(); n > defaultMaxConns {
		t.Errorf("%d connections", n)
	}
	if got := db.rows("select sum(counter) as n from gesta_cursors"); got != `[{"n":180}]` {
		t.Error(got)
	}
}

// TestKilledServer kills the server repeatedly during commits, and checks that every event is applied exactly once.
func TestKilledServer(t *testing.T) {
	server, err := servers.StartPostgres("fsync=off")
	servers.Need(t, err)
	defer server.Stop()
	db := connect(t, server.URL)
	db.exec("create table sums (id text primary key, n int, total int)")
	db.exec("insert into sums select 'k' || i, 0, 0 from generate_series(0, 9) i")
	s := open(t, server.URL, `{"statements": {"": {"sql": "update sums set n = n + 1, total = total + $2 where id = $1", "args": ["key", "data.n"]}}}`)
	const events, kills = 4000, 6
	want := make([]int, 10)
	for i := range events {
		want[i%10] += i + 1
	}
	at, unknown := 0, 0
	for kill := 0; at < events; {
		var batch []event
		for n := at; n < min(at+7, events); n++ {
			batch = append(batch, event{"", fmt.Sprint("k", n%10), fmt.Sprintf(`{"n": %d}`, n+1)})
		}
		killed := make(chan struct{})
		if at > kill*events/kills {
			kill++
			go func() {
				defer close(killed)
				for range rand.IntN(2000) {
					runtime.Gosched()
				}
				server.Kill()
			}()
		} else {
			close(killed)
		}
		s.next = uint64(at)
		err := s.try(batch...)
		<-killed
		if err == nil {
			at += len(batch)
			continue
		}
		if errors.Is(err, subscription.ErrUnknown) {
			unknown++
		}
		_ = server.Start() // fails harmlessly if the server is running
		for s.row, err = s.Load(t.Context(), s.lane); err != nil; s.row, err = s.Load(t.Context(), s.lane) {
			if t.Context().Err() != nil {
				t.Fatal(err)
			}
		}
		at = 0
		if len(s.row.Cursor) > 0 {
			if _, err := fmt.Sscanf(string(s.row.Cursor), "at %d", &at); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Logf("%d outcomes were unknown", unknown)
	db = connect(t, server.URL)
	for i, total := range want {
		if got := db.rows(fmt.Sprintf("select n, total from sums where id = 'k%d'", i)); got != fmt.Sprintf(`[{"n":%d,"total":%d}]`, events/10, total) {
			t.Errorf("k%d: %s, want %d", i, got, total)
		}
	}
}
