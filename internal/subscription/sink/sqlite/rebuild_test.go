package sqlite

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
func shadow(t *testing.T, files *Files, declared, name string) *sink {
	t.Helper()
	l, err := try(t, files, declared)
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
	done, err := s.Replace(s.t.Context(), subscription.Replacement{Live: "o", Rebuilt: s.lane.Subscription, Lanes: 1})
	if err != nil || done != want {
		s.t.Fatalf("done: %v, %v", done, err)
	}
}

// TestRebuild rebuilds a table twice, and checks that it gets the rebuilt rows and keeps its dependent objects.
func TestRebuild(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	live := open(t, files, orders, "o")
	paid := []event{{"", "007", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"", "d", `{"total": 4.5}`}}
	live.reach(paid...)
	want := live.rows(`select id, total, paid_at from "Order s" order by id`)
	live.exec(`alter table "Order s" add note text`)
	live.exec(`create view totals as select id, total, paid_at from "Order s" order by id`)
	live.exec(`create trigger t after update on "Order s" begin select 1; end`)
	if notes, err := live.Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "trigger") {
		t.Errorf("%q %v", notes, err)
	}
	for n := range 2 {
		live.exec(`update "Order s" set total = -1, note = 'by hand'`)
		live.exec(`delete from "Order s" where id = 'd'`)
		live.exec(`insert into "Order s" (id) values ('junk')`)
		s := shadow(t, files, orders, fmt.Sprint("orders_rebuild_", n))
		s.reach(paid[:2]...)
		s.reach(paid[2:]...)
		s.replace(true)
		if got := live.rows(`select * from totals`); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if got := live.rows(`select count(*) from "Order s" where note = 'by hand'`); got != "{2}" {
			t.Error(got)
		}
		s.replace(true) // repeated by a worker that is unaware of the switch
		if s.load(); !s.row.Paused {
			t.Error("the rebuild's checkpoint is not paused after the switch")
		}
		if got := live.rows(`select count(*) from sqlite_schema where name like 'orders_rebuild%'`); got != "{0}" {
			t.Errorf("left: %s", got)
		}
		if err := live.try(event{"", "e", `{}`}); !errors.Is(err, subscription.ErrMoved) {
			t.Errorf("the live worker has not noticed: %v", err)
		}
		live.load()
	}
	live.commit(event{"", "b", `{"total": 9}`})
	if got := live.rows(`select total from "Order s" where id = 'b'`); got != "{9}" {
		t.Error(got)
	}
}

// TestRebuildIsBehind checks that the live table is blocked briefly for the last events.
func TestRebuildIsBehind(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	live := open(t, files, orders, "o")
	live.reach(event{"", "a", `{}`}, event{"", "b", `{}`})
	s := shadow(t, files, orders, "orders_rebuild")
	s.reach(event{"", "a", `{}`})
	var last sync.WaitGroup
	last.Go(func() {
		<-time.After(200 * time.Millisecond)
		s.reach(event{"", "b", `{}`})
	})
	s.replace(true)
	last.Wait()
	s = shadow(t, files, orders, "orders_rebuild2")
	s.reach(event{"", "a", `{}`})
	if err := s.Abandon(t.Context(), s.lane.Subscription); err != nil {
		t.Fatal(err)
	}
	if got := live.rows(`select count(*) from sqlite_schema where name like 'orders_rebuild%'`); got != "{0}" {
		t.Errorf("left: %s", got)
	}
}

// TestRebuildOfOtherTables rebuilds each kind of table mapping.
func TestRebuildOfOtherTables(t *testing.T) {
	for name, declared := range map[string]string{
		"each event": `{"table": "t"}`,
		"versions":   `{"table": "t", "upsert": {"id": "key"}, "columns": {"total": "data.total"}, "version": "revision", "delete": "type == \"Gone\""}`,
		"members":    `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`,
		"the user's": `{"table": "u", "upsert": {"id": "key"}, "columns": {"total": "data.total"}}`,
	} {
		t.Run(name, func(t *testing.T) {
			files := &Files{Dir: t.TempDir()}
			all := []event{{"", "007", `{"total": 1}`}, {"", "b", `{"total": 2}`}, {"Gone", "b", `{}`}}
			table := "t"
			if name == "the user's" {
				table = "u"
				first := open(t, files, `{"table": "other"}`, "x")
				first.exec("create table u (id text primary key, total decimal(9, 2), at text default 'now')")
			}
			live := open(t, files, declared, "o")
			live.reach(all...)
			want := live.rows("select * from " + table + " order by 1, 2")
			live.exec("delete from " + table)
			s := shadow(t, files, declared, "orders_rebuild")
			s.reach(all...)
			s.replace(true)
			if got := live.rows("select * from " + table + " order by 1, 2"); got != want {
				t.Errorf("%s, want %s", got, want)
			}
			live.load()
			live.commit(event{"", "c", `{"total": 3}`})
		})
	}
}

func TestNotRebuildable(t *testing.T) {
	files := &Files{Dir: t.TempDir()}
	live := open(t, files, orders, "o")
	live.exec(`drop table "Order s"`)
	if _, err := live.Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
		t.Error(err)
	}
	live.exec(`create view "Order s" as select 'a' as id`)
	if _, err := live.Rebuildable(t.Context()); errs.CodeOf(err) != errs.Invalid {
		t.Error(err)
	}
}
