package postgres

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	mt "github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

const storeSchema = `
create domain code as varchar(3) not null;
create table store (id integer generated always as identity primary key, manager integer not null unique, code code,
	number integer generated always as identity, twice integer generated always as (manager * 2) stored);
create table staff (id serial primary key, store integer not null references store on delete cascade, pay numeric(5,1));
alter table store add foreign key (manager) references staff;
create table payment (id integer, day date, staff integer, primary key (day, id)) partition by range (day);
create table payment_1 partition of payment for values from (minvalue) to ('2026-01-01');
create table payment_2 partition of payment default;
create table visit (day date) partition by list (day);
create table visit_1 partition of visit for values in ('2025-01-01');
create table visit_2 partition of visit default;
create sequence ticket;
create table "Empty" (id integer default nextval('ticket'));
create function refuse() returns trigger language plpgsql as $$ begin raise 'the trigger ran'; end $$;
create trigger refuse before insert or update or delete on payment_2 for each row execute function refuse()`

func TestMirrorIntoExistingSchema(t *testing.T) {
	admin := fresh(t)
	admin.exec(storeSchema)
	db := mirrorDatabaseAt(t, admin.url)
	id := mt.Column("id", mt.Integer)
	store := mt.Define("store", 1, id, mt.Column("manager", mt.Integer), mt.Column("code", mt.Text), mt.Column("number", mt.Integer))
	staff := mt.Define("staff", 1, id, mt.Column("store", mt.Integer), mt.Column("pay", mt.Numeric))
	payment := mt.Define("payment", 2, id, mt.Column("day", mt.Date), mt.Column("staff", mt.Integer))
	visit := mt.Define("visit", 0, mt.Column("day", mt.Date))
	w := db.Mirror(resource.Table{})
	w.Write(mt.Defined(store), mt.Defined(staff), mt.Defined(payment), mt.Defined(visit),
		mt.Read(store, "1", "10", `"a"`, "5"), mt.Read(store, "2", "20", `"b"`, "6"))
	w.Write(mt.Read(staff, "10", "1", "1.50"), mt.Read(staff, "20", "2", "null"))
	w.Write(mt.Read(payment, "1", `"2025-01-01"`, "10"), mt.Read(payment, "2", `"2026-01-01"`, "10"))
	w.Write(mt.Updated(store, "1", "20", `"a"`, "7"), mt.Updated(store, "2", "10", `"b"`, "6"))
	w.Write(mt.Updated(payment, "2", `"2026-01-01"`, "20"), mt.Deleted(payment, "1", `"2025-01-01"`))
	w.Write(mt.Read(visit, `"2025-01-01"`), mt.Read(visit, `"2026-01-01"`))
	w.Write(mt.Deleted(visit, `"2025-01-01"`))
	db.Expect("select id, manager, number, twice from store order by id", "1 | 20 | 7 | 40; 2 | 10 | 6 | 20")
	w.Expect(staff, "10, 1, 1.5", "20, 2, null")
	w.Expect(payment, `2, "2026-01-01", 20`)
	w.Expect(visit, `"2026-01-01"`)
	w.ExpectFailure(subscription.FaultEvent, "code", mt.Updated(store, "1", "20", `"abcd"`, "7"))
	w.ExpectFailure(subscription.FaultEvent, "pay", mt.Updated(staff, "10", "1", "1.25"))

	page, err := os.ReadFile("../../../docs/reference/mirror.md")
	if err != nil {
		t.Fatal(err)
	}
	_, cutover, _ := strings.Cut(string(page), "### Sequences at a cutover")
	_, cutover, _ = strings.Cut(cutover, "```sql\n")
	cutover, _, _ = strings.Cut(cutover, "```")
	admin.exec(cutover)
	db.Expect("select nextval('store_id_seq'), nextval('store_number_seq'), nextval('staff_id_seq'), nextval('ticket')", "3 | 8 | 21 | 1")
}

func TestMirrorPrivileges(t *testing.T) {
	admin := fresh(t)
	role := fmt.Sprint("mirror", serial)
	admin.exec("create role " + role + "; create schema copy; grant usage on schema copy to " + role)
	url := admin.url + "&search_path=copy&role=" + role
	reach := func() error {
		s, err := Open(new(sink.Pools), definition(resource.Table{Mirror: true}), url)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		return s.(interface{ Reach(context.Context) error }).Reach(t.Context())
	}
	if reach() == nil {
		t.Fatal("the check passed without the CREATE privilege")
	}
	admin.exec("grant create on schema copy to " + role)
	if err := reach(); err != nil {
		t.Fatal(err)
	}
	db := mirrorDatabaseAt(t, url)
	db.Expect("select count(*) from pg_tables where schemaname = 'copy'", "0")

	w, def := db.Mirror(resource.Table{}), mt.Define("tree", 1, mt.Column("id", mt.Integer), mt.Column("parent", mt.Integer))
	w.Write(mt.Defined(def), mt.Read(def, "1", "null"))
	db.Exec("alter table copy.tree add foreign key (parent) references copy.tree")
	if f := w.ExpectFailure(subscription.FaultSink, "", mt.Read(def, "2", "3")); f.Code != "42501" {
		t.Fatal(f)
	}
	admin.exec("do $$ begin if current_setting('server_version_num')::int >= 150000 then " +
		"execute 'grant set on parameter session_replication_role to " + role + "'; else " +
		"alter role " + role + " superuser; end if; end $$")
	w.Write(mt.Read(def, "2", "3"))
}

// BenchmarkMirrorLoad measures an initial load, in batches of 8,192 rows.
func BenchmarkMirrorLoad(b *testing.B) {
	s, err := Open(new(sink.Pools), definition(resource.Table{Mirror: true}), fresh(b).url)
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	lane := subscription.Lane{Subscription: "copy", Shard: 1}
	row, err := s.Load(b.Context(), lane)
	def := mt.Define("orders", 1, mt.Column("id", mt.Bigint), mt.Column("customer", mt.Varchar), mt.Column("total", mt.Numeric),
		mt.Column("at", native(tabledef.TimestampTZ, "timestamp with time zone")), mt.Column("note", mt.Text))
	const rows = 8192
	for n := 0; err == nil && b.Loop(); n += rows {
		b.StopTimer()
		var events []mt.Event
		for id := n; id < n+rows; id++ {
			events = append(events, mt.Read(def, fmt.Sprint(id), `"Ada Lovelace"`, "12.50", `"2026-01-31T12:00:00.5Z"`,
				`"Leave the parcel at the front desk, on the second floor."`))
		}
		batch := new(mt.Log).Append(events...)
		b.StartTimer()
		err = s.Commit(b.Context(), lane, row, []byte("next"), batch)
		row.Counter++
		row.Cursor = []byte("next")
	}
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(b.N*rows)/b.Elapsed().Seconds(), "rows/s")
}
