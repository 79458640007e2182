package mysql

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

func TestMirrorCorrectsBeforeTriggers(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec(`create table a (id int primary key, at datetime, own int default 7); create table b like a;
			create trigger on_insert before insert on a for each row set new.at = now()`)
		x.exec("create trigger on_update before update on b for each row set NEW.`AT` := now()")
		for _, table := range []string{"a", "b"} {
			r := x.existing(table, "id", "at")
			x.must(x.insert(r, `1 | "2001-01-01T00:00:00"`, "2 | NULL"))
			x.exec("update " + table + " set own = 8 where id = 1")
			x.must(x.upsert(r, `1 | "2002-01-01T00:00:00"`, `3 | "2003-01-01T00:00:00"`))
			x.expect("select id, year(at), own from "+table, "1 | 2002 | 8; 2 | null | 7; 3 | 2003 | 7")
		}
	})
}

func TestMirrorRevertsTriggerEffects(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec(`create table item (id int primary key, owner int, title varchar(9));
			create table item_text (id smallint primary key, title varchar(9), fulltext (title));
			create table totals (id int primary key, n int, foreign key (id) references item (id) on delete cascade);
			create table audit (id int auto_increment primary key, item int);
			create table own (item int);
			create trigger item_insert after insert on item for each row begin
				insert into item_text (id, title) values (new.id, replace(new.title, 'a', 'b')); -- update own
				if new.id > 0 then update totals set n = n + 1 where totals.id = new.owner and n > 0; end if;
				insert audit set item = new.id;
				insert into own select count(*) from totals;
			end;
			create trigger item_update after update on item for each row begin
				update item_text set id = new.id + 100, title = 'x' where id = old.id;
				update totals set n = n - 1 where old.owner = id;
				insert into totals values (new.owner, 1) on duplicate key update n = n + 1;
			end;
			create trigger item_delete after delete on item for each row delete from item_text where id = old.id`)
		item, itemText, totals, audit := x.existing("item", "id", "owner", "title"), x.existing("item_text", "id", "title"),
			x.existing("totals", "id", "n"), x.existing("audit", "id", "item")
		x.must(x.upsert(itemText, `1 | "one"`, `9 | "nine"`))
		x.must(x.upsert(totals, "1 | 10", "2 | 20"))
		x.must(x.upsert(audit, "0 | 0", "5 | 5"))
		for _, write := range []func() error{
			func() error { return x.upsert(item, `1 | 1 | "a"`, `2 | 2 | "b"`) },
			func() error { return x.upsert(item, `1 | 3 | "c"`, `9 | NULL | "d"`) },
			func() error { return x.delete(item, "1") },
			func() error {
				return x.commit(func(s *sink.Session) error { return x.d.Clear(t.Context(), s, item.Table) })
			},
		} {
			x.must(write())
			x.expect("select * from item_text", "1 | one; 9 | nine")
			x.expect("select * from totals", "1 | 10; 2 | 20")
			x.expect("select * from audit", "0 | 0; 5 | 5")
		}
		x.expect("select (select count(*) from item), count(*) from own", "0 | 3")
	})
}

func TestMirrorReportsIrreversibleTriggers(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec(`create table t (id int primary key, n int, own int default 1); create table other (id int primary key, n int);
			create table relay (id int); create view other_view as select * from other;
			create table legacy (id int primary key) engine = MyISAM;
			create trigger relayed after insert on relay for each row delete from other;
			create procedure touch() update other set n = 0;
			create function touched() returns int deterministic begin call touch(); return 1; end;
			create trigger doubling before update on t for each row set new.n = 2 * new.n`)
		r := x.existing("t", "id", "n")
		x.describe("other")
		x.describe("legacy")
		for _, body := range []string{
			"set new.n = 0", "set new.id = 5", "update other set n = 0", "delete from other where id = new.id or n = 1",
			"insert into other select id + 1, n from t", "insert into other values (new.id + 1, 1)",
			"insert into other values (1, 1), (2, 2)", "delete o from other o where id = new.id",
			fmt.Sprintf("delete from %s.other", x.name), "call touch()", "call unknown()", "set @x = touched()",
			"update other_view set n = 0 where id = new.id", "insert into relay values (1)", "insert into legacy values (new.id)",
			"delete from other where id = new.own",
		} {
			x.exec("create trigger culprit before insert on t for each row " + body)
			var f *subscription.Failure
			if err := x.upsert(r, "1 | 1"); !errors.As(err, &f) || f.Table != "t" || !strings.Contains(f.Message, "culprit") {
				t.Errorf("%s: %v", body, err)
			}
			x.expect("select count(*) from t", "0")
			x.exec("drop trigger culprit")
		}
		x.exec("create trigger guarded before insert on t for each row if @gesta_mirror is null then set new.id = touched(); end if")
		x.must(x.upsert(r, "7 | 7"))
		x.expect("select * from t", "7 | 7 | 1")
	})
}

func TestMirrorRequiresTriggerPrivilege(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		user := x.name + "@'127.0.0.1'"
		x.exec(fmt.Sprintf("create table t (id int primary key); create user %s; grant select, insert, update, delete on %s.* to %[1]s", user, x.name))
		url := strings.Replace(x.url, "root@", x.name+"@", 1)
		var f *subscription.Failure
		if err := newTarget(x.database, url).upsert(x.existing("t", "id"), "1"); !errors.As(err, &f) || f.Table != "t" {
			t.Errorf("without the privilege: %v", err)
		}
		x.exec(fmt.Sprintf("grant trigger on %s.* to %s", x.name, user))
		x.must(newTarget(x.database, url).upsert(x.existing("t", "id"), "1"))
	})
}

func TestMirrorWritesTablesWithoutTransactions(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec(`create table modern (id int auto_increment primary key); create table legacy (id int primary key) engine = MyISAM;
			create table keyless (id int) engine = MyISAM`)
		tables := []*mirror.Rows{x.existing("modern", "id"), x.existing("legacy", "id")}
		for range 2 {
			x.must(x.commit(func(s *sink.Session) error {
				return errors.Join(x.d.Upsert(t.Context(), s, withValues(tables[0], "0")), x.d.Upsert(t.Context(), s, withValues(tables[1], "0")))
			}))
		}
		x.expect("select * from modern, legacy", "0 | 0")
		if x.insert(x.existing("keyless", "id"), "1") == nil {
			t.Error("a table without transactions or a key was written")
		}
	})
}

func TestMirrorSettingsDoNotAffectOtherSinks(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		pools := new(sink.Pools)
		m, err := Open(pools, definition(resource.Table{Mirror: true}), db.url)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		other, err := pools.OpenDialect(definition(resource.Table{Table: "log"}), db.url, sink.DefaultSettings)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		session, err := other.Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer session.Release()
		var checks, marked bool
		err = session.QueryRowContext(t.Context(), "select @@foreign_key_checks, @gesta_mirror is not null").Scan(&checks, &marked)
		if err != nil || !checks || marked {
			t.Errorf("foreign_key_checks is %t, and @gesta_mirror is set: %t (%v)", checks, marked, err)
		}
	})
}
