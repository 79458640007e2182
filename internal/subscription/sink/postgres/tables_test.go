package postgres

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestColumnTypesAreInferred(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, `{"table": "Order Log", "upsert": {"id": "data.id"}, "columns": {"userId": "data.user", "n": "data.n", "paid": "data.paid", "at": "recorded",
		"rev": "revision", "items": "data.items", "whole": "data", "price": {"value": "data.price", "type": "numeric(8,2)"}, "later": "data.later"}}`)
	if got := db.rows("select to_regclass('\"Order Log\"') is null as none"); got != `[{"none":true}]` {
		t.Errorf("the key's type is known with the first event: %s", got)
	}
	s.Write(event{"A", "k", `{"id": 7, "user": "Ada", "n": 1.50, "paid": true, "items": [1], "price": 3.1, "later": null}`})
	s.Write(event{"A", "k", `{"id": 7, "later": "x", "nul": "\u0000\ud800"}`})
	want := `[{"c":"id","t":"numeric"},{"c":"at","t":"timestamp with time zone"},{"c":"items","t":"jsonb"},{"c":"n","t":"numeric"},{"c":"paid","t":"boolean"},{"c":"price","t":"numeric(8,2)"},{"c":"rev","t":"bigint"},{"c":"userId","t":"text"},{"c":"whole","t":"json"},{"c":"later","t":"text"}]`
	if got := db.rows(`select attname as c, format_type(atttypid, atttypmod) as t from pg_attribute where attrelid = '"Order Log"'::regclass and attnum > 0 order by attnum`); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	if got := db.rows(`select "userId", n, later, length(whole::text) as size from "Order Log"`); got != `[{"userId":"Ada","n":1.50,"later":"x","size":46}]` {
		t.Error(got)
	}
	// A dropped column is not recreated.
	db.exec(`alter table "Order Log" drop column later`)
	s.Reload()
	sqlsinktest.WantFailure(t, s.Try(event{"A", "k", `{"id": 7, "later": "y"}`}), subscription.FaultSink, "42703")
}

func TestRowPerEvent(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, `{"table": "log"}`)
	if got := db.rows("select * from log"); got != "[]" {
		t.Error(got)
	}
	s.Write(event{"A", "k", `{"n": 1.0, "zero": "\u0000"}`}, event{"B", "k", `text`})
	want := `[{"shard":1,"offset":1,"topic":"orders","key":"k","revision":1,"id":"e1","type":"A","schema_version":0,"time":null,"source":"","content_type":"","tags":["eu","a\"b"],"metadata":{},"data":{"n": 1.0, "zero": "\u0000"}},`
	if got := db.rows(`select shard, "offset", topic, key, revision, id, type, schema_version, time, source, content_type, tags, metadata, data from log order by 2`); !strings.HasPrefix(strings.ReplaceAll(got, `"eu", `, `"eu",`), want) || !strings.HasSuffix(got, `"data":"text"}]`) {
		t.Errorf("%s, want\n%s", got, want)
	}
}

// TestExistingTables checks that the constraints of a user's own table are enforced, and no others.
func TestExistingTables(t *testing.T) {
	db := newDatabase(t)
	db.exec(`create schema sales; create type mood as enum ('sad', 'ok'); create domain plz as text check (value ~ '^[0-9]+$');
		create table sales.orders (id bigint primary key, customer text not null, total numeric(6,2) default 9.5, note varchar(5), mail text unique,
			tags text[], info jsonb, at timestamp, token uuid, raw bytea, feeling mood, zip plz, n int, twice int generated always as (n * 2) stored, check (total is null or customer <> 'x'))`)
	s := open(t, db.url, `{"table": "sales.orders", "upsert": {"id": "key"}, "columns": "data"}`)
	db.exec(`insert into sales.orders (id, customer) values (1, 'Ada')`)
	s.Write(event{"", "1", `{"total": 1}`}) // customer is NOT NULL, but the row exists
	s.Write(event{"", "2", `{"customer": "Bob", "tags": ["a b", "c\"d\\", null, 5], "info": "text", "at": "2026-01-02T03:04:05.9999999+02:00", "token": "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11",
		"raw": "\\x00ff", "feeling": "ok", "zip": "123", "n": 1e2, "twice": 7}`})
	want := `[{"id":1,"customer":"Ada","total":1.00,"note":null,"mail":null,"tags":null,"info":null,"at":null,"token":null,"raw":null,"feeling":null,"zip":null,"n":null,"twice":null},` +
		`{"id":2,"customer":"Bob","total":9.50,"note":null,"mail":null,"tags":["a b","c\"d\\",null,"5"],"info":"text","at":"2026-01-02T01:04:05.999999","token":"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11","raw":"\\x00ff","feeling":"ok","zip":"123","n":100,"twice":200}]`
	if got := db.rows("select * from sales.orders order by id"); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	if got := db.rows(`select jsonb_typeof(info) as t, length(info #>> '{}') as n from sales.orders where id = 2`); got != `[{"t":"string","n":4}]` {
		t.Error(got)
	}
	for _, c := range []struct {
		key, data, code string
		fault           subscription.Fault
	}{
		{"3", `{"total": 1}`, "23502", subscription.FaultEvent}, // a new row requires a customer
		{"3", `{"customer": "x", "total": 1}`, "23514", subscription.FaultEvent},
		{"3", `{"customer": "c", "note": "too long"}`, "22001", subscription.FaultEvent},
		{"3", `{"customer": "c", "n": 1.5}`, "22P02", subscription.FaultEvent},
		{"3", `{"customer": "c", "n": 99999999999}`, "22003", subscription.FaultEvent},
		{"3", `{"customer": "c", "info": "\u0000"}`, "22P05", subscription.FaultEvent},
		{"3", `{"customer": "c\u0000"}`, "", subscription.FaultEvent},
		{"3", `{"customer": "c", "zip": "x"}`, "23514", subscription.FaultEvent},
		{"3", `{"customer": "c", "other": 1}`, "42703", subscription.FaultUnknown}, // a user's table is never altered
		{"3", `{"customer": "c", "` + strings.Repeat("x", 64) + `": 1}`, "", subscription.FaultEvent},
		{"007", `{"customer": "c"}`, "", subscription.FaultEvent},
		{"x", `{"customer": "c"}`, "", subscription.FaultEvent},
	} {
		f := sqlsinktest.WantFailure(t, s.Try(event{"", c.key, c.data}), c.fault, c.code)
		if c.fault == subscription.FaultEvent && c.code != "23514" && f.Column == "" {
			t.Errorf("%s %s: no column is named: %v", c.key, c.data, f)
		}
	}
	// A second unique column is not a key. The conflicting row is left unchanged.
	s.Write(event{"", "2", `{"mail": "b@x"}`})
	sqlsinktest.WantFailure(t, s.Try(event{"", "1", `{"mail": "b@x"}`}), subscription.FaultEvent, "23505")
	if got := db.rows("select id, mail from sales.orders order by id"); got != `[{"id":1,"mail":null},{"id":2,"mail":"b@x"}]` {
		t.Error(got)
	}
}

func TestKeyCollisions(t *testing.T) {
	db := newDatabase(t)
	db.exec(`create table n (id numeric primary key, v int); create table u (id uuid primary key, v int);
		create collation nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false); create table c (id text collate nocase primary key, v int)`)
	s := open(t, db.url, `{"table": "n", "upsert": {"id": "data.id"}, "columns": {"v": "data.v"}}`)
	s.Write(event{"", "", `{"id": 1.50, "v": 1}`}, event{"", "", `{"id": 1.5, "v": 2}`}, event{"", "", `{"id": "1.500", "v": 3}`})
	u := openAs(t, db.url, `{"table": "u", "upsert": {"id": "data.id"}, "columns": {"v": "data.v"}}`, subscription.Lane{Subscription: "u"})
	u.Write(event{"", "", `{"id": "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "v": 1}`}, event{"", "", `{"id": "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "v": 2}`})
	if got := db.rows("select v from n union all select v from u"); got != `[{"v":3},{"v":2}]` {
		t.Error(got)
	}
	// A collision that only the server can detect splits the batch.
	c := openAs(t, db.url, `{"table": "c", "upsert": {"id": "data.id"}, "columns": {"v": "data.v"}}`, subscription.Lane{Subscription: "c"})
	sqlsinktest.WantFailure(t, c.Try(event{"", "", `{"id": "a", "v": 1}`}, event{"", "", `{"id": "A", "v": 2}`}), subscription.FaultSize, "21000")
	db.exec("alter table c add check (v > 0)") // forces UPDATE first, which would pick either row
	c.Reload()
	sqlsinktest.WantFailure(t, c.Try(event{"", "", `{"id": "a", "v": 1}`}, event{"", "", `{"id": "A", "v": 2}`}), subscription.FaultSize, "21000")
	c.Write(event{"", "", `{"id": "a", "v": 1}`}, event{"", "", `{"id": "b", "v": 2}`})
	c.Write(event{"", "", `{"id": "a", "v": 1}`})
	c.Write(event{"", "", `{"id": "A", "v": 2}`})
}

func TestStatements(t *testing.T) {
	db := newDatabase(t)
	db.exec(`create table totals (id text primary key, total numeric, info jsonb, tags text[], at timestamptz)`)
	s := open(t, db.url, `{"statements": {
		"Placed": {"sql": "insert into totals values ($1, $2, $3, $4, $5)", "args": ["key", "data.total", "data.info", "tags", "recorded"]},
		"Added": [{"sql": "update totals set total = total + $2 where id = $1", "args": ["key", "data.n"]}, {"sql": "update totals set info = null where id = $1", "args": ["key"]}]}}`)
	s.Write(event{"Placed", "a", `{"total": 0.12345678901234567890, "info": "x"}`}, event{"Other", "a", `{}`}, event{"Placed", "b", `{"info": {"n": 1}}`}, event{"Added", "a", `{"n": 1}`})
	want := `[{"id":"a","total":1.12345678901234567890,"info":null,"tags":["eu","a\"b"],"at":"2026-01-02T03:04:05.123456"},{"id":"b","total":null,"info":{"n": 1},"tags":["eu","a\"b"],"at":"2026-01-02T03:04:05.123456"}]`
	if got := db.rows("select id, total, info, tags, at at time zone 'UTC' as at from totals order by id"); got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	if f := sqlsinktest.WantFailure(t, s.Try(event{"Placed", "a", `{}`}), subscription.FaultEvent, "23505"); !strings.Contains(f.Message, "to.postgres.statements.Placed") {
		t.Error(f.Message)
	}
	s.Write(event{"Added", "a", `{"n": 1}`}) // the failed batch was rolled back
}

func TestReach(t *testing.T) {
	db := newDatabase(t)
	db.exec(`create table t (id int, v int); create table log (id int primary key);
		create role guest login; create schema private`)
	for _, c := range []struct{ declared, code, words string }{
		{orders, "", ""},
		{`{"table": "log2"}`, "", ""},
		{`{"table": "made", "upsert": {"id": "data.id"}, "columns": "data"}`, "", ""},
		{`{"table": "none", "no_create": true}`, "", "create it"},
		{`{"table": "t", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`, "42P10", "ON CONFLICT"}, // no unique index
		{`{"table": "log", "upsert": {"id": "key"}, "columns": {"total": "data.v"}}`, "42703", "total"},
		{`{"table": "nowhere.t", "upsert": {"id": "key"}}`, "3F000", "nowhere"},
		{`{"statements": {"A": {"sql": "insert into t values ($1, $2)", "args": ["key", "data.v"]}}}`, "", ""},
		{`{"statements": {"A": {"sql": "insert into t values ($1, $2)", "args": ["key"]}}}`, "08P01", "does not match the statement"},
		{`{"statements": {"A": {"sql": "insert into tt values (1)"}}}`, "42P01", "to.postgres.statements.A"},
		{`{"statements": {"A": {"sql": "insert into t values (1, 1); drop table t"}}}`, "42601", "multiple"},
		{`{"table": "t2", "upsert": {"id": {"value": "key", "type": "txt"}}}`, "42704", "txt"},
	} {
		l, err := tryOpen(t, db.url, c.declared)
		if err != nil {
			t.Fatal(err)
		}
		err = l.Reach(t.Context())
		if c.code == "" && c.words == "" {
			if err != nil {
				t.Errorf("%s: %v", c.declared, err)
			}
		} else if f := sqlsinktest.WantFailure(t, err, subscription.FaultSink, c.code); !strings.Contains(f.Message, c.words) {
			t.Errorf("%s: %s", c.declared, f.Message)
		}
	}
	if got := db.rows("select relname from pg_class where relname ~ 'gesta|orders|log2|made'"); got != "[]" {
		t.Errorf("a check leaves nothing: %s", got)
	}
	guest := strings.Replace(db.url, "postgres@", "guest@", 1)
	l, err := tryOpen(t, guest, orders)
	if err != nil {
		t.Fatal(err)
	}
	if f := sqlsinktest.WantFailure(t, l.Reach(t.Context()), subscription.FaultSink, "42501"); !strings.Contains(f.Message, `GRANT USAGE, CREATE ON SCHEMA "public" TO`) {
		t.Error(f.Message)
	}
}

func TestNamesTooLong(t *testing.T) {
	long := strings.Repeat("x", 64)
	for _, declared := range []string{`{"table": "` + long + `"}`, `{"table": "t", "upsert": {"id": "key"}, "columns": {"` + long + `": "key"}}`} {
		if _, err := tryOpen(t, "postgres://127.0.0.1/x", declared); err == nil || !strings.Contains(err.Error(), "at most 63") {
			t.Error(err)
		}
	}
}

// TestFieldsNamedLikeSystemColumns checks that only the event with a field named like a system column is rejected.
func TestFieldsNamedLikeSystemColumns(t *testing.T) {
	db := newDatabase(t)
	s := open(t, db.url, `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`)
	sqlsinktest.WantFailure(t, s.Try(event{"", "a", `{"n": 1, "xmin": 5}`}), subscription.FaultEvent, "")
	s.Reload()
	s.Write(event{"", "b", `{"n": 2, "XMIN": 6}`})
	if got := db.rows("select * from t"); got != `[{"id":"b","XMIN":6,"n":2}]` {
		t.Error(got)
	}
}

func TestCanonicalType(t *testing.T) {
	for _, same := range [][2]string{{"INT4 not null", "integer"}, {"decimal(8)", "numeric(8,0)"}, {"char", "character(1)"}, {"shop.code", "code"},
		{"timestamptz(3)", "timestamp(3) with time zone"}, {"timestamp", "timestamp without time zone"}, {"int array", "integer[]"}} {
		if a, b := canonicalType(same[0]), canonicalType(same[1]); a != b {
			t.Errorf("%s is %s, but %s is %s", same[0], a, same[1], b)
		}
	}
	for _, other := range []string{"numeric", "numeric(8,3)", "numeric(8,2)[]"} {
		if canonicalType(other) == canonicalType("numeric(8,2)") {
			t.Errorf("%s equals numeric(8,2)", other)
		}
	}
}
