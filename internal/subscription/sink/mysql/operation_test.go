package mysql

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
	"github.com/gesta-db/gesta/test/servers"
)

// openWithVariable opens a sink with one session variable overridden.
func openWithVariable(t *testing.T, url, declared, name, value string) *sink {
	t.Helper()
	before := variables[name]
	variables[name] = value
	defer func() { variables[name] = before }()
	return open(t, url, declared)
}

// TestAlteredTableIsNotLost checks that DDL which keeps the table's comment does not stop the subscription.
func TestAlteredTableIsNotLost(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.Write(event{"", "a", `{"total": 1}`})
		db.exec("create table other like orders; truncate orders; alter table orders add index (paid_at); rename table orders to o, o to orders")
		s.Write(event{"", "a", `{"total": 1}`})
	})
}

// TestTableReplacedDuringBatch checks that a table that is replaced between the lock and the first write is detected.
func TestTableReplacedDuringBatch(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.Write(event{"", "a", `{"total": 1}`})
		mark := sqlsinktest.Rows(t, db.DB, "select mark from gesta_cursors")
		db.exec("alter table orders comment='mine'")
		c, err := s.dialect.Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Release()
		locked := &sqlsink.Checkpoint{Current: sqlsink.TableID{Exists: true, Mark: mark}}
		c.Script.Add(begin + "do 0")
		if err := s.dialect.SaveCheckpoint(t.Context(), c, s.Lane, locked, []byte("x")); err != nil {
			t.Fatal(err)
		}
		if err := c.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "1048") {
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

func startDisconnectingProxy(t *testing.T, url string) (*proxy, string) {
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
	forEachServer(t, func(t *testing.T, db *database) {
		p, url := startDisconnectingProxy(t, db.url)
		s := open(t, url, orders)
		s.Write(event{"", "a", `{"total": 1}`})
		p.cut.Store(true)
		if err := s.Try(event{"", "a", `{"total": 2}`}); !errors.Is(err, subscription.ErrOutcomeUnknown) {
			t.Fatal(err)
		}
		counter := s.Row.Counter
		s.Reload() // waits for the abandoned session
		total := map[uint64]string{counter: "1", counter + 1: "2"}[s.Row.Counter]
		db.expect("select total from orders", total)
		s.Write(event{"", "a", `{"total": 3}`})
	})
}

// TestLockTimeoutRollsBackBatch checks that the whole batch is rolled back if the server aborts one statement on a lock timeout.
func TestLockTimeoutRollsBackBatch(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := openWithVariable(t, db.url, orders, "innodb_lock_wait_timeout", "1")
		s.Write(event{"", "a", `{"total": 1}`}, event{"", "b", `{"total": 1}`})
		tx, err := db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback()
		if _, err := tx.Exec("update orders set total = 5 where id = 'b'"); err != nil {
			t.Fatal(err)
		}
		sqlsinktest.WantFailure(t, s.Try(event{"", "a", `{"total": 2}`}, event{"", "b", `{}`}), subscription.FaultTransient, "1205")
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		db.expect("select id, total from orders order by id", "a | 1; b | 5")
		s.Write(event{"", "a", `{"total": 2}`}, event{"", "b", `{}`})
		db.expect("select id, total from orders order by id", "a | 2; b | 5")
	})
}

// TestDeadLeaderReleasesLock checks that the server ends a silent session that has locked the checkpoint row.
func TestDeadLeaderReleasesLock(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		dead, err := s.dialect.Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer dead.Release()
		if _, err := s.dialect.lock(t.Context(), dead, s.Lane, false); err != nil {
			t.Fatal(err)
		}
		// The timeout is shortened last, so that it cannot end the session before it has the lock.
		results, err := dead.Query(t.Context(), "select @@wait_timeout; set wait_timeout = 1")
		if err != nil || results[0][0][0].String != fmt.Sprint(idleTransaction) {
			t.Fatalf("wait_timeout is %v (error %v), want %d", results, err, idleTransaction)
		}
		next := open(t, db.url, orders)
		next.Write(event{"", "a", `{}`})
	})
}

func TestCommitInProcedure(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create table sums (id varchar(9) primary key, n int); insert into sums values ('a', 0); create procedure count_it(k varchar(9)) begin set sql_mode = '', time_zone = '+09:00', autocommit = 0; update sums set n = n + 1 where id = k; commit; end")
		s := open(t, db.url, `{"statements": {"": {"sql": "call count_it(?)", "args": ["key"]}, "Bad": {"sql": "insert into sums values ('a', 1)"}}}`)
		for _, of := range []struct {
			second, words string
			counted       int
			cursor        string
		}{{"", "ended the transaction", 2, "at 2"}, {"Bad", "ended the transaction", 3, "at 2"}} {
			f := sqlsinktest.WantFailure(t, s.Try(event{"", "a", `{}`}, event{of.second, "a", `{}`}), subscription.FaultStop, "")
			if !strings.Contains(f.Message, of.words) || !strings.Contains(f.Message, "ended the transaction") {
				t.Error(f.Message)
			}
			s.Reload()
			// committed statements are not repeated, where possible
			db.expect("select n, `cursor` from sums join gesta_cursors where shard = 1", fmt.Sprint(of.counted, " | ", of.cursor))
		}
		c, err := s.dialect.Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Release()
		results, err := c.Query(t.Context(), begin+"select @@sql_mode, @@time_zone, @@autocommit")
		if err != nil || !strings.Contains(results[0][0][0].String, "STRICT") || results[0][0][1].String != "+00:00" || results[0][0][2].String != "1" {
			t.Errorf("the procedure's session settings were not reset: %v %v", results, err)
		}
	})
}

func TestReadOnlyServer(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create user app_" + db.name + "@'127.0.0.1'; grant all on " + db.name + ".* to app_" + db.name + "@'127.0.0.1'")
		s := open(t, strings.Replace(db.url, "root@", "app_"+db.name+"@", 1), orders)
		s.Write(event{"", "a", `{"total": 1}`})
		db.exec("set global read_only = 1")
		defer db.exec("set global read_only = 0")
		sqlsinktest.WantFailure(t, s.Try(event{"", "a", `{"total": 1}`}), subscription.FaultSink, "1290")
		sqlsinktest.WantFailure(t, s.Reach(t.Context()), subscription.FaultSink, "1290")
		if n := s.dialect.Pool.Connections(); n != 0 {
			t.Errorf("%d connections to the old server are kept", n)
		}
		db.exec("set global read_only = 0")
		s.Write(event{"", "a", `{"total": 2}`})
	})
}

// TestServerSettingsAreIgnored checks that the server's SQL mode and time zone do not affect the results.
func TestServerSettingsAreIgnored(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("set @mode = @@global.sql_mode; create table t (id int auto_increment primary key, note varchar(3), at timestamp(0) null)")
		db.exec("set global sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI_QUOTES', global time_zone = '+05:00'")
		defer db.exec("set global sql_mode = @mode, global time_zone = 'SYSTEM'")
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "data.id"}, "columns": {"note": "data.note", "at": "recorded"}}`)
		sqlsinktest.WantFailure(t, s.Try(event{"", "", `{"id": 1, "note": "toolong"}`}), subscription.FaultEvent, "1406")
		for range 2 { // the second round changes nothing
			s.Write(event{"", "", `{"id": 0, "note": "\\'"}`})
		}
		db.expect("select id, note, at from t", `0 | \' | 2026-01-02 03:04:05`)
		db.exec("set global binlog_format = 'STATEMENT'")
		defer db.exec("set global binlog_format = 'ROW'")
		l, err := tryOpen(t, db.url, orders)
		if err != nil {
			t.Fatal(err)
		}
		_, err = l.Load(t.Context(), s.Lane)
		if f := sqlsinktest.WantFailure(t, err, subscription.FaultSink, "1665"); !strings.Contains(f.Message, "set the server's binlog_format") {
			t.Error(f.Message)
		}
	})
}

// TestLargeBatches checks batches that exceed the server's 1 MiB packet limit.
func TestLargeBatches(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`)
		db.exec("create table u (id varchar(9) primary key, v longtext, w int unique)")
		strict := openAs(t, db.url, `{"table": "u", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`, subscription.Lane{Subscription: "u"})
		var all []event
		for i := range 1500 {
			all = append(all, event{"", fmt.Sprint("k", i), `{"v": "` + strings.Repeat("x", 1000) + `"}`})
		}
		all = append(all, event{"", "large", `{"v": "` + strings.Repeat("x", 900_000) + `"}`})
		for _, into := range []*sink{s, strict} {
			into.Write(all...)
			into.Write(all...)
			db.expect("select count(*), sum(length(v)) from "+into.dialect.target(), "1501 | 2400000")
			sqlsinktest.WantFailure(t, into.Try(event{"", "more", `{"v": "` + strings.Repeat("x", 1<<20) + `"}`}), subscription.FaultEvent, "1153")
		}
	})
}

func TestAlteredColumn(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, orders)
		s.Write(event{"", "a", `{"total": 1}`})
		db.exec("alter table orders modify total text")
		s.Write(event{"", "a", `{"total": "none"}`})
		db.expect("select total from orders", "none")
	})
}

func TestErrorsRedactSecrets(t *testing.T) {
	sqlsinktest.CheckRedaction(t, testServers[0].newDatabase(t).url, func(url string) error {
		l, err := tryOpen(t, url, orders)
		if err != nil {
			return err
		}
		return l.Reach(t.Context())
	})
}

// TestKilledServer kills the server repeatedly during commits, and checks that every event is applied exactly once.
func TestKilledServer(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) { killServer(t, kind) })
	}
}

func killServer(t *testing.T, kind string) {
	server, err := servers.StartMySQL(kind)
	servers.Require(t, err)
	defer server.Stop()
	connect(t, server.URL).exec("create table sums (id int primary key, n int, total int); insert into sums values (1, 0, 0)")
	s := open(t, server.URL, `{"statements": {"": {"sql": "update sums set n = n + 1, total = total + ?", "args": ["data.n"]}}}`)
	sqlsinktest.CheckCrashes(t, s.Worker, 1000, 3, server.Kill, server.Start, func() string {
		return connect(t, server.URL).rows("select n, total from sums")
	})
}

func TestOldServers(t *testing.T) {
	for serverVersion, is := range map[string]bool{"8.0.16": true, "8.0.17": false, "9.6.0": false, "5.7.44-log": true, "whatever": false} {
		if olderThan(serverVersion, minVersion[false]) != is {
			t.Error(serverVersion)
		}
	}
	if !olderThan("10.4.34-MariaDB", minVersion[true]) || olderThan("10.11.6-MariaDB-0+deb12u1", minVersion[true]) {
		t.Error("MariaDB")
	}
}
