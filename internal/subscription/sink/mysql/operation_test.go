package mysql

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

// with opens a sink with one session variable overridden.
func with(t *testing.T, url, declared, name, value string) *sink {
	t.Helper()
	before := variables[name]
	variables[name] = value
	defer func() { variables[name] = before }()
	return open(t, url, declared)
}

func TestTwoWorkers(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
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
		db.expect("select total from orders", "3")
	})
}

func TestPause(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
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
	})
}

func TestATableThatIsLost(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.commit(event{"", "a", `{"total": 1}`})
		db.exec("create table other like orders; truncate orders; alter table orders add index (paid_at); rename table orders to o, o to orders")
		s.commit(event{"", "a", `{"total": 1}`}) // still the same table
		for _, lose := range []string{"drop table orders", "create table orders (id varchar(99) primary key, total int, paid_at datetime(6))"} {
			db.exec(lose)
			if err := s.try(event{"", "b", `{"total": 1}`}); !errors.Is(err, subscription.ErrMoved) {
				t.Fatal(err)
			}
			row, err := s.Load(t.Context(), s.lane)
			if f := failure(t, err, subscription.FaultStop, ""); !strings.Contains(f.Message, "restart") || string(row.Cursor) != "at 2" {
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
		db.expect("select id from orders", "a")
	})
}

// TestATableReplacedWithinABatch checks that a table that is replaced between the lock and the first write is detected.
func TestATableReplacedWithinABatch(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.commit(event{"", "a", `{"total": 1}`})
		mark := s.known.Load().mark
		db.exec("alter table orders comment='mine'")
		c, err := s.session(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer c.release()
		now := result{{{String: mark, Valid: true}}}[0][0]
		if err := c.run(t.Context(), begin+s.updateCheckpoint(s.lane, []byte("x"), now)); err == nil || !strings.Contains(err.Error(), "1048") {
			t.Errorf("the cursor moved for another table: %v", err)
		}
	})
}

// proxy sits between a sink and its server, and can drop the response to a COMMIT.
type proxy struct {
	net.Listener
	server string
	cut    atomic.Bool
}

func cutting(t *testing.T, url string) (*proxy, string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	_, rest, _ := strings.Cut(url, "@")
	server, database, _ := strings.Cut(rest, "/")
	p := &proxy{Listener: l, server: server}
	go p.accept()
	return p, "mysql://root@" + l.Addr().String() + "/" + database + "?ssl-mode=DISABLED"
}

func (p *proxy) accept() {
	for {
		client, err := p.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.server)
		if err != nil {
			_ = client.Close()
			continue
		}
		go func() {
			_, _ = io.Copy(client, server)
			_ = client.Close()
		}()
		go p.forward(client, server)
	}
}

// forward copies requests to the server. If cut is set, it closes the client's connection when it sees a COMMIT.
func (p *proxy) forward(client, server net.Conn) {
	defer server.Close()
	part := make([]byte, 1<<20)
	for {
		n, err := client.Read(part)
		if err != nil {
			return
		}
		cut := strings.HasSuffix(string(part[:n]), "\ncommit") && p.cut.CompareAndSwap(true, false)
		if cut {
			_ = client.Close()
		}
		if _, err := server.Write(part[:n]); err != nil {
			return
		}
		if cut { // discard the server's response
			_, _ = io.Copy(io.Discard, server)
			return
		}
	}
}

func TestCommitWithoutResponse(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		p, url := cutting(t, db.url)
		s := open(t, url, orders)
		s.commit(event{"", "a", `{"total": 1}`})
		p.cut.Store(true)
		if err := s.try(event{"", "a", `{"total": 2}`}); !errors.Is(err, subscription.ErrUnknown) {
			t.Fatal(err)
		}
		counter := s.row.Counter
		s.load() // waits for the abandoned session
		total := map[uint64]string{counter: "1", counter + 1: "2"}[s.row.Counter]
		db.expect("select total from orders", total)
		s.commit(event{"", "a", `{"total": 3}`})
	})
}

// TestALockThatIsHeld checks that the whole batch is rolled back if the server aborts one statement on a lock timeout.
func TestALockThatIsHeld(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := with(t, db.url, orders, "innodb_lock_wait_timeout", "1")
		s.commit(event{"", "a", `{"total": 1}`}, event{"", "b", `{"total": 1}`})
		tx, err := db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback()
		if _, err := tx.Exec("update orders set total = 5 where id = 'b'"); err != nil {
			t.Fatal(err)
		}
		failure(t, s.try(event{"", "a", `{"total": 2}`}, event{"", "b", `{}`}), subscription.FaultTransient, "1205")
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		db.expect("select id, total from orders order by id", "a | 1; b | 5")
		s.commit(event{"", "a", `{"total": 2}`}, event{"", "b", `{}`})
		db.expect("select id, total from orders order by id", "a | 2; b | 5")
	})
}

// TestADeadLeader checks that the server ends a silent session that has locked the checkpoint row.
func TestADeadLeader(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := with(t, db.url, orders, "wait_timeout", "2")
		dead, err := s.session(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer dead.release()
		if _, err := s.lock(t.Context(), dead, s.lane, false); err != nil {
			t.Fatal(err)
		}
		next := open(t, db.url, orders)
		next.commit(event{"", "a", `{}`})
	})
}

func TestAProcedureThatCommits(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		db.exec("create table sums (id varchar(9) primary key, n int); insert into sums values ('a', 0); create procedure count_it(k varchar(9)) begin set sql_mode = '', time_zone = '+09:00', autocommit = 0; update sums set n = n + 1 where id = k; commit; end")
		s := open(t, db.url, `{"statements": {"": {"sql": "call count_it(?)", "args": ["key"]}, "Bad": {"sql": "insert into sums values ('a', 1)"}}}`)
		for _, of := range []struct {
			second, words string
			counted       int
			cursor        string
		}{{"", "ended the transaction", 2, "at 2"}, {"Bad", "ended the transaction", 3, "at 2"}} {
			f := failure(t, s.try(event{"", "a", `{}`}, event{of.second, "a", `{}`}), subscription.FaultStop, "")
			if !strings.Contains(f.Message, of.words) || !strings.Contains(f.Message, "ended the transaction") {
				t.Error(f.Message)
			}
			s.load()
			// committed statements are not repeated, where possible
			db.expect("select n, `cursor` from sums join gesta_cursors", fmt.Sprint(of.counted, " | ", of.cursor))
		}
		c, err := s.session(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer c.release()
		results, err := c.query(t.Context(), begin+"select @@sql_mode, @@time_zone, @@autocommit")
		if err != nil || !strings.Contains(results[0][0][0].String, "STRICT") || results[0][0][1].String != "+00:00" || results[0][0][2].String != "1" {
			t.Errorf("the procedure's session settings were not reset: %v %v", results, err)
		}
	})
}

// TestAnOlderCursor checks that after a database failover, the worker adopts an older checkpoint row, which matches the
// table on that server.
func TestAnOlderCursor(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.commit(event{"", "a", `{"total": 1}`})
		db.exec("create table replica_cursors as select * from gesta_cursors")
		s.commit(event{"", "a", `{"total": 2}`})
		db.exec("update orders set total = 1; replace gesta_cursors select * from replica_cursors")
		if err := s.try(event{"", "a", `{"total": 3}`}); !errors.Is(err, subscription.ErrMoved) {
			t.Fatal(err)
		}
		if s.load(); string(s.row.Cursor) != "at 1" {
			t.Errorf("%s", s.row.Cursor)
		}
		s.commit(event{"", "a", `{"total": 2}`})
	})
}

func TestReadOnlyServer(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		db.exec("create user app_" + db.name + "@'127.0.0.1'; grant all on " + db.name + ".* to app_" + db.name + "@'127.0.0.1'")
		s := open(t, strings.Replace(db.url, "root@", "app_"+db.name+"@", 1), orders)
		s.commit(event{"", "a", `{"total": 1}`})
		db.exec("set global read_only = 1")
		defer db.exec("set global read_only = 0")
		failure(t, s.try(event{"", "a", `{"total": 1}`}), subscription.FaultSink, "1290")
		failure(t, s.Reach(t.Context()), subscription.FaultSink, "1290")
		if n := s.pools.Connections(); n != 0 {
			t.Errorf("%d connections to the old server are kept", n)
		}
		db.exec("set global read_only = 0")
		s.commit(event{"", "a", `{"total": 2}`})
	})
}

// TestSettingsOfTheServer checks that the server's SQL mode and time zone do not affect the results.
func TestSettingsOfTheServer(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		db.exec("set @mode = @@global.sql_mode; create table t (id int auto_increment primary key, note varchar(3), at timestamp(0) null)")
		db.exec("set global sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI_QUOTES', global time_zone = '+05:00'")
		defer db.exec("set global sql_mode = @mode, global time_zone = 'SYSTEM'")
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "data.id"}, "columns": {"note": "data.note", "at": "recorded"}}`)
		failure(t, s.try(event{"", "", `{"id": 1, "note": "toolong"}`}), subscription.FaultEvent, "1406")
		for range 2 { // the second round changes nothing
			s.commit(event{"", "", `{"id": 0, "note": "\\'"}`})
		}
		db.expect("select id, note, at from t", `0 | \' | 2026-01-02 03:04:05`)
		db.exec("set global binlog_format = 'STATEMENT'")
		defer db.exec("set global binlog_format = 'ROW'")
		l, err := try(t, db.url, orders)
		if err != nil {
			t.Fatal(err)
		}
		_, err = l.Load(t.Context(), s.lane)
		if f := failure(t, err, subscription.FaultSink, "1665"); !strings.Contains(f.Message, "set the server's binlog_format") {
			t.Error(f.Message)
		}
	})
}

// TestLargeBatches checks batches that exceed the server's 1 MiB packet limit.
func TestLargeBatches(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`)
		db.exec("create table u (id varchar(9) primary key, v longtext, w int unique)")
		strict := openAs(t, db.url, `{"table": "u", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`, subscription.Lane{Subscription: "u"})
		var all []event
		for i := range 1500 {
			all = append(all, event{"", fmt.Sprint("k", i), `{"v": "` + strings.Repeat("x", 1000) + `"}`})
		}
		all = append(all, event{"", "large", `{"v": "` + strings.Repeat("x", 900_000) + `"}`})
		for _, into := range []*sink{s, strict} {
			into.commit(all...)
			into.commit(all...)
			db.expect("select count(*), sum(length(v)) from "+into.name(), "1501 | 2400000")
			failure(t, into.try(event{"", "more", `{"v": "` + strings.Repeat("x", 1<<20) + `"}`}), subscription.FaultEvent, "1153")
		}
	})
}

func TestAColumnThatIsAltered(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.commit(event{"", "a", `{"total": 1}`})
		db.exec("alter table orders modify total text")
		failure(t, s.try(event{"", "a", `{"total": "none"}`}), subscription.FaultTransient, "")
		s.commit(event{"", "a", `{"total": "none"}`})
		db.expect("select total from orders", "none")
	})
}

func TestErrorsShowNoSecrets(t *testing.T) {
	db := products[0].fresh(t)
	for from, to := range map[string]string{"root@127.0.0.1": "ada:pa%25ss%40word@127.0.0.1", "127.0.0.1:": "127.0.0.1:1", "root@": "root:pa%25ss%40word@nowhere.invalid:1"} {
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

// TestShardsShareConnections checks that workers of many shards can write the same rows over a few connections without
// losing a batch to a deadlock.
func TestShardsShareConnections(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		pools := new(Pools)
		first := open(t, db.url, orders)
		var all sync.WaitGroup
		for shard := range 9 {
			l, err := pools.Open(&resource.Subscription{To: &resource.To{MySQL: first.to}, WithState: true}, db.url)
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
		if n := pools.Connections(); n > maxConnections {
			t.Errorf("%d connections", n)
		}
		db.expect("select sum(counter) from gesta_cursors", "180")
	})
}

// TestKilledServer kills the server repeatedly during commits, and checks that every event is applied exactly once.
func TestKilledServer(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) { killServer(t, kind) })
	}
}

func killServer(t *testing.T, kind string) {
	server, err := servers.StartMySQL(kind, unsynced...)
	servers.Need(t, err)
	defer server.Stop()
	db := connect(t, server.URL)
	db.exec("create table sums (id varchar(9) primary key, n int, total int)")
	for i := range 10 {
		db.exec(fmt.Sprintf("insert into sums values ('k%d', 0, 0)", i))
	}
	s := open(t, server.URL, `{"statements": {"": {"sql": "update sums set n = n + 1, total = total + ? where id = ?", "args": ["data.n", "key"]}}}`)
	const events, kills = 1000, 3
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
		db.expect(fmt.Sprintf("select n, total from sums where id = 'k%d'", i), fmt.Sprint(events/10, " | ", total))
	}
}

func TestOldServers(t *testing.T) {
	for serverVersion, is := range map[string]bool{"8.0.16": true, "8.0.17": false, "9.6.0": false, "5.7.44-log": true, "whatever": false} {
		if older(serverVersion, minVersion[false]) != is {
			t.Error(serverVersion)
		}
	}
	if !older("10.4.34-MariaDB", minVersion[true]) || older("10.11.6-MariaDB-0+deb12u1", minVersion[true]) {
		t.Error("MariaDB")
	}
}
