package mysql

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// reach commits events with the checkpoint that a worker would write.
func (s *sink) reach(all ...event) {
	s.t.Helper()
	events := s.events(all...)
	at := subscription.Cursor{Position: position.Position{Shard: 1, History: 1, Offset: s.next}, Reached: s.next}
	if err := s.Commit(s.t.Context(), s.lane, s.row, at.Encode(), events); err != nil {
		s.t.Fatal(err)
	}
	s.load()
}

// shadow opens the sink that rebuilds a table.
func shadow(t *testing.T, url, declared, name string) *sink {
	t.Helper()
	l, err := try(t, url, declared)
	if err != nil {
		t.Fatal(err)
	}
	l.Shadow(name)
	s := &sink{TxSink: l, t: t, lane: subscription.Lane{Subscription: name, Shard: 1}}
	s.load()
	return s
}

func (s *sink) replace(want bool) {
	s.t.Helper()
	done, err := s.Replace(s.t.Context(), subscription.Replacement{Live: "orders-1", Rebuilt: s.lane.Subscription, Lanes: 1})
	if err != nil || done != want {
		s.t.Fatalf("done: %v, %v", done, err)
	}
}

const leftOver = "select table_name from information_schema.tables where table_schema = database() and table_name like 'orders\\_%'"

// TestRebuild rebuilds a table twice, and checks that it gets the rebuilt rows and keeps its dependent objects.
func TestRebuild(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		live := open(t, db.url, orders)
		paid := []event{{"", "a", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"", "c", `{}`}, {"Gone", "c", `{}`}, {"", "d", `{"total": 4.5}`}}
		live.reach(paid...)
		db.exec("alter table orders add note text; create view totals as select id, total from orders")
		id := strings.Split(db.rows("show create table orders"), "\n")[1]
		id, _, _ = strings.Cut(strings.Replace(id, "`id`", "", 1), "NOT NULL")
		db.exec("create table items (of_order " + id + " primary key, foreign key (of_order) references orders (id)); insert into items values ('a')")
		if notes, err := live.Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "items") {
			t.Errorf("%q %v", notes, err)
		}
		for n := range 2 {
			db.exec("update orders set total = -1, note = 'by hand'; delete from orders where id = 'd'; insert into orders (id, total) values ('junk', 7)")
			s := shadow(t, db.url, orders, fmt.Sprint("orders_rebuild_", n))
			s.reach(paid[:3]...)
			s.reach(paid[3:]...)
			s.replace(true)
			db.expect("select * from totals order by id", "a | 1.00; b | 2.00; d | 4.50")
			db.expect("select id from orders where note = 'by hand' order by id", "a; b")
			s.replace(true) // repeated by a node that is unaware of the switch
			if s.load(); !s.row.Paused {
				t.Error("the rebuild's checkpoint is not paused after the switch")
			}
			db.expect(leftOver, "")
			if err := live.try(event{"", "e", `{}`}); !errors.Is(err, subscription.ErrMoved) {
				t.Errorf("the live worker has not noticed: %v", err)
			}
			live.load()
		}
		live.commit(event{"", "a", `{"total": 9}`})
		db.expect("select total from orders where id = 'a'", "9.00")
	})
}

// TestRebuildIsBehind checks that the live table is blocked briefly for the last events, and not at all if the lag is
// large.
func TestRebuildIsBehind(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		live := open(t, db.url, orders)
		live.reach(event{"", "a", `{}`}, event{"", "b", `{}`})
		s := shadow(t, db.url, orders, "orders_rebuild")
		s.reach(event{"", "a", `{}`})
		var last sync.WaitGroup
		last.Go(func() {
			<-time.After(200 * time.Millisecond)
			s.reach(event{"", "b", `{}`})
		})
		s.replace(true)
		last.Wait()

		live.load()
		live.next = 2 * subscription.MaxSwitchLag
		live.reach(event{"", "a", `{}`})
		s = shadow(t, db.url, orders, "orders_rebuild2")
		s.reach(event{"", "a", `{}`})
		began := time.Now()
		if s.replace(false); time.Since(began) > sqlsink.ReplaceTimeout {
			t.Error("the live table was blocked")
		}
		if err := s.Abandon(t.Context(), s.lane.Subscription); err != nil {
			t.Fatal(err)
		}
		db.expect(leftOver, "")
	})
}

// TestRebuildByTwoNodes checks that two concurrent calls perform the switch once.
func TestRebuildByTwoNodes(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		live := open(t, db.url, orders)
		live.reach(event{"", "a", `{"total": 1}`})
		db.exec("update orders set total = 2")
		one, other := shadow(t, db.url, orders, "orders_rebuild"), shadow(t, db.url, orders, "orders_rebuild")
		one.reach(event{"", "a", `{"total": 1}`})
		var both sync.WaitGroup
		both.Go(func() { other.replace(true) })
		one.replace(true)
		both.Wait()
		db.expect("select total from orders", "1")
		db.expect("select counter from gesta_cursors where subscription = 'orders-1'", "2")
		db.expect(leftOver, "")
	})
}

// TestRebuildOfOtherTables rebuilds each kind of table mapping.
func TestRebuildOfOtherTables(t *testing.T) {
	for name, declared := range map[string]string{
		"each event": `{"table": "orders"}`,
		"a schema":   `{"table": "SCHEMA.orders", "upsert": {"id": "key"}, "columns": {"total": "data.total"}}`,
		"versions":   `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total"}, "version": "revision", "delete": "type == \"Gone\""}`,
		"members":    `{"table": "orders", "upsert": {"id": "key"}, "columns": "data"}`,
	} {
		onBoth(t, func(t *testing.T, db *database) {
			table, declared := "orders", declared
			if name == "a schema" {
				db.exec("create database " + db.name + "_other")
				table, declared = db.name+"_other.orders", strings.Replace(declared, "SCHEMA", db.name+"_other", 1)
			}
			all := []event{{"", "a", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"Gone", "b", `{}`}}
			live := open(t, db.url, declared)
			live.reach(all...)
			want := db.rows("select * from " + table + " order by 1, 2")
			db.exec("delete from " + table)
			s := shadow(t, db.url, declared, "orders_rebuild")
			s.reach(all...)
			s.replace(true)
			if got := db.rows("select * from " + table + " order by 1, 2"); got != want || want == "" {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
			live.load()
			live.commit(event{"", "c", `{"total": 3}`})
		})
	}
}

func TestNotRebuildable(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		live := open(t, db.url, orders)
		for _, instead := range []string{"drop table orders", "create view orders as select 'a' as id"} {
			db.exec(instead)
			if _, err := live.Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
				t.Errorf("%s: %v", instead, err)
			}
		}
	})
}
