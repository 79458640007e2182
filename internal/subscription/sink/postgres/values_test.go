package postgres

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestValuesAreExact(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec(`do $$ begin execute format('alter database %I set timezone = UTC', current_database());
		execute format('alter database %I set lc_monetary = "C"', current_database()); end $$`)
	db.Exec("create domain code as varchar(5)", "create domain subcode as code", "create domain codes as varchar(5)[]",
		"create domain price as numeric(8,2)", "create type mood as enum ('ok', 'sad', '3')")
	numbers, texts, list := sqlsinktest.Numbers, sqlsinktest.Strings, sqlsinktest.InList
	micros, seconds := sqlsinktest.Timestamps(time.Microsecond), sqlsinktest.Timestamps(time.Second)
	const at = `"2026-03-01 10:00:00+02"`
	db.CheckValues([]sqlsinktest.ColumnType{
		{SQL: "int", Values: numbers, Accepts: `"12"`},
		{SQL: "bigint", Values: numbers, Accepts: "1e18"},
		{SQL: "numeric", Values: numbers, Accepts: `"NaN"`},
		{SQL: "numeric(8,2)", Values: numbers, Accepts: "19.900"},
		{SQL: "price", Values: numbers, Accepts: "19.9"},
		{SQL: "money", Read: "v::numeric", Values: numbers, Accepts: `"$1,000.00"`},
		{SQL: "real", Read: "v::text", Values: sqlsinktest.Floats(32), Accepts: "0.1"},
		{SQL: "float8", Read: "v::text", Values: sqlsinktest.Floats(64), Accepts: "0.10000000000000001"},
		{SQL: "numeric(8,2)[]", Read: "v[1]", Values: list(numbers), Accepts: "[[1.5], [null]]"},
		{SQL: "jsonb", Read: "v ->> 0", Values: list(numbers), Accepts: "{}"},
		{SQL: "text", Values: texts, Accepts: "1"},
		{SQL: "varchar(5)", Values: texts, Accepts: `"üüüü "`},
		{SQL: "char(5)", Values: sqlsinktest.PaddedStrings, Accepts: `"ab   "`},
		{SQL: "subcode", Values: texts, Accepts: `"abcde"`},
		{SQL: "codes", Read: "v[1]", Values: list(texts), Accepts: `["abcde"]`},
		{SQL: "code[]", Read: "v[1]", Values: list(texts), Accepts: `["abcde"]`},
		{SQL: "name", Values: texts, Accepts: `"a"`},
		{SQL: `"char"`, Read: "v::text", Values: texts, Accepts: `"\\303"`},
		{SQL: "mood", Values: sqlsinktest.Labels, Accepts: "3"},
		{SQL: "bytea", Read: "encode(v, 'hex')", Values: sqlsinktest.Bytes, Accepts: `"\\x"`},
		{SQL: "timestamp", Read: "v::text", Values: micros, Accepts: `"0044-03-15 00:00:00 BC"`},
		{SQL: "timestamp(0)", Read: "v::text", Values: seconds, Accepts: `"infinity"`},
		{SQL: "timestamptz", Read: "(v at time zone 'UTC')::text", Values: micros, Accepts: `"20000-01-01 00:00:00+00"`},
		{SQL: "timestamp[]", Read: "v[1]::text", Values: list(micros), Accepts: "[" + at + "]"},
		{SQL: "date", Read: "v::text", Values: sqlsinktest.Dates, Accepts: at},
		{SQL: "time(3)", Read: "v::text", Values: sqlsinktest.Clocks(time.Millisecond), Accepts: `"24:00:00"`},
		{SQL: "timetz", Read: "(v at time zone 'UTC')::time::text", Values: sqlsinktest.Clocks(time.Microsecond), Accepts: `"12:00:00+02"`},
	})
}

func TestServerParsedValues(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table t (id text primary key, zoned timestamptz, plain timestamp, clock timetz, f float8)")
	w := db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`, "o")
	w.Write(event{"", "a", `{"zoned": "2026-03-01 09:00:00 Europe/Berlin", "clock": "12:00:00+00:53:28", "f": "-inf"}`})
	db.Expect("select (zoned at time zone 'UTC')::text, clock::text, f::text from t", "2026-03-01 08:00:00 | 12:00:00+00:53:28 | -Infinity")
	sqlsinktest.WantFailure(t, w.Try(event{"", "a", `{"plain": "2026-03-01 09:00:00 Europe/Berlin"}`}), subscription.FaultEvent, "")
}

func TestKeyIsNotTruncatedToItsDomain(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create domain code as varchar(3)", "create table t (id code primary key, n int)")
	w := db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`, "o")
	w.Write(event{"", "abc", `{"n": 1}`})
	sqlsinktest.WantFailure(t, w.Try(event{"", "abcd", `{"n": 2}`}), subscription.FaultEvent, "22001")
	w.Write(event{"gesta.deleted", "abcd", ""})
	db.Expect("select id, n from t", "abc | 1")
}

func TestRejectedValueFitsAfterAlter(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table t (id text primary key, n numeric(8,2))")
	w, e := db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`, "o"), event{"", "a", `{"n": 1.005}`}
	sqlsinktest.WantFailure(t, w.Try(e), subscription.FaultEvent, "")
	db.Exec("alter table t alter n type numeric(8,3)")
	w.Write(e)
	db.Expect("select n from t", "1.005")
}

func TestDatabaseEncoding(t *testing.T) {
	admin := newDatabase(t)
	name := fmt.Sprint("latin", serial)
	admin.exec("create database " + name + " encoding 'LATIN1' locale 'C' template template0")
	u, err := url.Parse(admin.url)
	if err != nil {
		t.Fatal(err)
	}
	u.Path = name
	s := open(t, u.String(), `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`)
	s.Write(event{"", "a", `{"s": "Müller"}`})
	sqlsinktest.WantFailure(t, s.Try(event{"", "a", `{"s": "中"}`}), subscription.FaultEvent, "22P05")
	if got := connect(t, u.String()).rows("select length(s) as n from t"); got != `[{"n":6}]` {
		t.Error(got)
	}
}

// wantStored checks the value that a new column of the given type stores for a string. An empty want means that the
// event must be rejected.
func wantStored(t *testing.T, db *sqlsinktest.Database, table, typ, value, want string) {
	t.Helper()
	db.Exec("create table " + table + " (id text primary key, v " + typ + ")")
	w := db.Worker(`{"table": "`+table+`", "upsert": {"id": "key"}, "columns": "data"}`, table)
	err := w.Try(event{"", "a", fmt.Sprintf(`{"v": %q}`, value)})
	switch {
	case (err != nil) != (want == ""):
		t.Errorf("%s, %s: got error %v, want the value %q", typ, value, err, want)
	case err != nil:
		sqlsinktest.WantFailure(t, err, subscription.FaultEvent, "")
	default:
		db.Expect("select v::text from "+table, want)
	}
}

func TestFormattedValuesAreExact(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec(`do $$ begin execute format('alter database %I set lc_monetary = "C"', current_database()); end $$`,
		`set lc_monetary = "C"`, "create domain prices as numeric(8,2)[]")
	for i, c := range []struct{ typ, value, want string }{
		{"money", "$1,000.005", ""},
		{"money", "$5,00", ""},
		{"money", "($1,000.500)", "-$1,000.50"},
		{"money", "$1,005", "$1,005.00"},
		{"money[]", `{"$1,000.005"}`, ""},
		{"numeric(8,2)[]", `[2:4]={ 1.5 , null,"2.250"}`, "[2:4]={1.50,NULL,2.25}"},
		{"numeric(8,2)[]", `{{1},{1.005}}`, ""},
		{"numeric(8,2)[]", `{1.00\5}`, ""},
		{"numeric(8,2)[]", `{.005}`, ""},
		{"numeric[]", `{.005}`, "{0.005}"},
		{"prices[]", `{"{1.5}","{1,1.005}"}`, ""},
		{"prices[]", `{ "{1.5}", NULL }`, `{"{1.50}",NULL}`},
		{"real[]", `{16777217}`, ""},
		{"varchar(3)[]", `{"abc  "}`, ""},
		{"varchar(4)[]", `{ a b  , "\",}" ,"","NULL"}`, `{"a b","\",}","","NULL"}`},
		{`"char"[]`, `{ab}`, ""},
		{"timestamp(0)[]", `{2026-03-01 01:59:59.9+02}`, `{"2026-02-28 23:59:59"}`},
		{"time[]", `{12:00:00+02}`, ""},
	} {
		wantStored(t, db, fmt.Sprint("t", i), c.typ, c.value, c.want)
	}
}

// TestAlteredParameterType checks that a statement's argument is encoded for its column's current type.
func TestAlteredParameterType(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table t (v text)")
	w := db.Worker(`{"statements": {"A": {"sql": "insert into t values ($1)", "args": ["data.v"]}}}`, "o")
	w.Write(event{"A", "a", `{"v": "1"}`})
	db.Exec("delete from t", "alter table t alter v type jsonb using v::jsonb")
	w.Write(event{"A", "a", `{"v": "1"}`})
	db.Expect("select jsonb_typeof(v) from t", "string")
}
