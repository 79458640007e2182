package postgres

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

// TestRebuild rebuilds a table twice, and checks that it gets the rebuilt rows and keeps its dependent objects.
func TestRebuild(t *testing.T) {
	db := fresh(t)
	live := open(t, db.url, orders)
	paid := []event{{"", "a", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"", "c", `{}`}, {"Gone", "c", `{}`}, {"", "d", `{"total": 4}`}}
	live.reach(paid...)
	db.exec(`alter table orders add note text`)
	db.exec(`create view totals as select id, total from orders`)
	db.exec(`create table items (of text references orders)`)
	db.exec(`insert into items values ('a')`)
	db.exec(`grant select on orders to public`)
	if notes, err := live.Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "items") {
		t.Errorf("%q %v", notes, err)
	}
	for n := range 2 {
		db.exec(`update orders set total = -1, note = 'by hand'`)
		db.exec(`delete from orders where id = 'd'`)
		db.exec(`insert into orders (id, total) values ('junk', 7)`)
		s := shadow(t, db.url, orders, fmt.Sprint("orders_rebuild_", n))
		s.reach(paid[:3]...)
		s.reach(paid[3:]...)
		s.replace(true)
		if got := db.rows("select * from totals order by id"); got != `[{"id":"a","total":1},{"id":"b","total":2},{"id":"d","total":4}]` {
			t.Error(got)
		}
		if got := db.rows("select id from orders where note = 'by hand' order by id"); got != `[{"id":"a"},{"id":"b"}]` {
			t.Error(got)
		}
		if got := db.rows("select has_table_privilege('public', 'orders', 'select') as granted"); got != `[{"granted":true}]` {
			t.Error(got)
		}
		s.replace(true) // repeated by a node that is unaware of the switch
		if s.load(); !s.row.Paused {
			t.Error("the rebuild's checkpoint is not paused after the switch")
		}
		if got := db.rows("select tablename from pg_tables where tablename like 'orders_%'"); got != `[]` {
			t.Errorf("left: %s", got)
		}
		if err := live.try(event{"", "e", `{}`}); !errors.Is(err, subscription.ErrMoved) {
			t.Errorf("the live worker has not noticed: %v", err)
		}
		live.load()
	}
	live.commit(event{"", "a", `{"total": 9}`})
	if got := db.rows("select total from orders where id = 'a'"); got != `[{"total":9}]` {
		t.Error(got)
	}
}

// TestRebuildIsBehind checks that the live table is blocked briefly for the last events, and not at all if the lag is
// large.
func TestRebuildIsBehind(t *testing.T) {
	db := fresh(t)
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
	if got := db.rows("select tablename from pg_tables where tablename like 'orders_%'"); got != `[]` {
		t.Errorf("left: %s", got)
	}
}

// TestRebuildOfOtherTables rebuilds each kind of table mapping.
func TestRebuildOfOtherTables(t *testing.T) {
	for name, declared := range map[string]string{
		"each event": `{"table": "orders"}`,
		"a schema":   `{"table": "shop.orders", "upsert": {"id": "key"}, "columns": {"total": "data.total"}}`,
		"versions":   `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total"}, "version": "revision", "delete": "type == \"Gone\""}`,
		"members":    `{"table": "orders", "upsert": {"id": "key"}, "columns": "data"}`,
	} {
		t.Run(name, func(t *testing.T) {
			db := fresh(t)
			db.exec("create schema shop")
			table := "orders"
			if name == "a schema" {
				table = "shop.orders"
			}
			all := []event{{"", "a", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"Gone", "b", `{}`}}
			live := open(t, db.url, declared)
			live.reach(all...)
			want := db.rows("select * from " + table + " order by 1, 2")
			db.exec("delete from " + table)
			s := shadow(t, db.url, declared, "orders_rebuild")
			s.reach(all...)
			s.replace(true)
			if got := db.rows("select * from " + table + " order by 1, 2"); got != want {
				t.Errorf("%s, want %s", got, want)
			}
			live.load()
			live.commit(event{"", "c", `{"total": 3}`})
		})
	}
}

func TestNotRebuildable(t *testing.T) {
	db := fresh(t)
	live := open(t, db.url, orders)
	db.exec("drop table orders")
	if _, err := live.Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
		t.Error(err)
	}
	db.exec("create view orders as select 'a' as id")
	if _, err := live.Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
		t.Error(err)
	}
}
