package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	mt "github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func native(kind tabledef.Kind, name string) tabledef.Type {
	return tabledef.Type{Kind: kind, Native: name}
}

func arrayOf(element tabledef.Type) tabledef.Type {
	return tabledef.Type{Kind: tabledef.Array, Native: element.Native + "[]", Element: &element}
}

func enum(name string, labels ...string) tabledef.Type {
	return tabledef.Type{Kind: tabledef.Enum, Native: name, UserDefined: true, Labels: labels}
}

// typeCase is a source value, and the type and text that it must have in the target.
type typeCase struct {
	source                tabledef.Type
	value, target, stored string
}

// checkTypes writes the values through COPY and INSERT, reads them back, and deletes the rows by their values.
func checkTypes(db *mt.Database, engine tabledef.Engine, cases []typeCase) {
	var columns []tabledef.Column
	var row []string
	for i, c := range cases {
		columns, row = append(columns, mt.Column(fmt.Sprint("c", i), c.source)), append(row, c.value)
	}
	w, def := db.Mirror(resource.Table{}), mt.Define("typed", 0, columns...)
	def.Engine = engine
	inserts, deletes := []mt.Event{mt.Defined(def)}, []mt.Event(nil)
	for range minCopyRows {
		inserts, deletes = append(inserts, mt.Read(def, row...)), append(deletes, mt.Deleted(def, row...))
	}
	w.Write(inserts...)
	w.Write(mt.Inserted(def, row...))
	w.Write(deletes...)
	w.Expect(def, strings.Join(row, ", "))
	for i, c := range cases {
		db.Expect(fmt.Sprintf(`select format_type(atttypid, atttypmod), format('%%s', c%d) from typed, pg_attribute
			where attrelid = 'typed'::regclass and attname = 'c%[1]d'`, i), c.target+" | "+c.stored)
	}
}

func TestMirrorTypesFromPostgres(t *testing.T) {
	url := fresh(t).url + "&timezone=UTC"
	db := mirrorDatabaseAt(t, url)
	db.Exec("create type address as (street text, number integer)")
	same := func(kind tabledef.Kind, name, value, stored string) typeCase {
		return typeCase{native(kind, name), value, name, stored}
	}
	jsonb, tz := native(tabledef.JSON, "jsonb"), native(tabledef.TimestampTZ, "timestamp(3) with time zone")
	checkTypes(db, tabledef.Postgres, []typeCase{
		same(tabledef.Bool, "boolean", "true", "t"),
		same(tabledef.Decimal, "numeric", "9007199254740993.01", "9007199254740993.01"),
		same(tabledef.Float, "real", `"-Infinity"`, "-Infinity"),
		same(tabledef.Float, "double precision", "0.30000000000000004", "0.30000000000000004"),
		same(tabledef.Text, "character(4)", `"ab  "`, "ab  "),
		same(tabledef.Text, "text", `"\\.\n\t"`, "\\.\n\t"),
		same(tabledef.JSON, "json", `"a\u0000"`, `"a\u0000"`),
		same(tabledef.Timestamp, "timestamp without time zone", `"0044-03-15 00:00:00 BC"`, "0044-03-15 00:00:00 BC"),
		same(tabledef.TimestampTZ, tz.Native, `"20000-01-01 00:00:00+00"`, "20000-01-01 00:00:00+00"),
		same(tabledef.Date, "date", `"-infinity"`, "-infinity"),
		same(tabledef.Other, "interval day to second(2)", `"-1 days +02:00:00"`, "-1 days +02:00:00"),
		same(tabledef.Other, "money", `"$1,012.50"`, "$1,012.50"),
		same(tabledef.Other, "bit(3)", `"101"`, "101"),
		same(tabledef.Other, `"char"`, `"x"`, "x"),
		same(tabledef.Other, "tsvector", `"'fat':2"`, "'fat':2"),
		{native(tabledef.Other, "public.address"), `"(\"High St\",7)"`, "address", `("High St",7)`},
		{native(tabledef.Other, "public.geometry(Point,4326)"), `"01"`, "text", "01"},
		{native(tabledef.Other, "regclass"), `"absent"`, "text", "absent"},
		{enum(`"Sales"."mo""od"`, "sad", `it's \`), `"it's \\"`, `"Sales"."mo""od"`, `it's \`},
		{arrayOf(enum("public.mood", "sad")), `["late",null,"sad"]`, "mood[]", "{late,NULL,sad}"},
		{arrayOf(native(tabledef.Other, "ext.absent")), `["a b"]`, "text[]", `{"a b"}`},
		{arrayOf(mt.Integer), `[[1,2],[null,4]]`, "integer[]", "{{1,2},{NULL,4}}"},
		{arrayOf(mt.Integer), `"[3:4]={1,2}"`, "integer[]", "[3:4]={1,2}"},
		{arrayOf(mt.Text), `["","NULL","\"\\,{"]`, "text[]", `{"","NULL","\"\\,{"}`},
		{arrayOf(mt.Bytea), `[]`, "bytea[]", "{}"},
		{arrayOf(tz), `["2026-01-31T12:00:00.5Z"]`, tz.Native + "[]", `{"2026-01-31 12:00:00.5+00"}`},
		{arrayOf(native(tabledef.Other, "box")), `["(3,4),(1,2)","(1,1),(0,0)"]`, "box[]", "{(3,4),(1,2);(1,1),(0,0)}"},
		{arrayOf(jsonb), `[[1, 2],null,"a"]`, "jsonb[]", `{"[1, 2]",NULL,"\"a\""}`},
	})

	w, def := db.Mirror(resource.Table{}), mt.Define("shapes", 1, mt.Column("id", mt.Integer), mt.Column("docs", arrayOf(jsonb)))
	e := mt.Read(def, "1", "[[1,null]]")
	e.Metadata = map[string]string{tabledef.MetadataColumnText: `{"docs": "{{1,\"null\"}}"}`}
	w.Write(mt.Defined(def), e)
	db.Expect("select array_dims(docs), docs[1][2] = 'null' from shapes", "[1:1][1:2] | true")
	w.Expect(def, `1, "{{1,\"null\"}}"`)

	for _, name := range []string{"int); drop table shapes; --", "int /**/", "int default 'x'", "int, x int"} {
		w.ExpectFailure(subscription.FaultSink, "id", mt.Defined(mt.Define("odd", 1, mt.Column("id", native(tabledef.Int, name)))))
	}
	w.ExpectFailure(subscription.FaultSink, "", mt.Defined(mt.Define("odd", 1, mt.Column("id", native(tabledef.Int, "int references shapes")))))
}

func TestMirrorTypesFromMySQL(t *testing.T) {
	db := mirrorDatabaseAt(t, fresh(t).url+"&timezone=UTC")
	integer := func(bits int, unsigned bool) tabledef.Type {
		return tabledef.Type{Kind: tabledef.Int, Bits: bits, Unsigned: unsigned}
	}
	datetime := tabledef.Type{Kind: tabledef.Timestamp, Scale: 3}
	checkTypes(db, tabledef.MariaDB, []typeCase{
		{integer(8, true), "255", "smallint", "255"},
		{integer(16, true), "65535", "integer", "65535"},
		{integer(32, true), "4294967295", "bigint", "4294967295"},
		{integer(64, true), "18446744073709551615", "numeric(20,0)", "18446744073709551615"},
		{native(tabledef.Year, "year"), `"0000"`, "smallint", "0"},
		{tabledef.Type{Kind: tabledef.Text, Native: "char(2)", Length: 2}, `"éé"`, "character varying(2)", "éé"},
		{tabledef.Type{Kind: tabledef.Text, Native: "tinytext", Length: 255}, `"a"`, "text", "a"},
		{native(tabledef.Date, "date"), `"0000-00-00"`, "date", "-infinity"},
		{datetime, `"0000-00-00 00:00:00"`, "timestamp(3) without time zone", "-infinity"},
		{datetime, `"2026-01-31T12:00:00.125"`, "timestamp(3) without time zone", "2026-01-31 12:00:00.125"},
		{native(tabledef.TimestampTZ, "timestamp"), `"2026-01-31T12:00:00Z"`, "timestamp(0) with time zone", "2026-01-31 12:00:00+00"},
		{native(tabledef.Duration, "time"), `"-838:59:59"`, "interval", "-838:59:59"},
		{native(tabledef.JSONText, "json"), `"{\"b\": 1.0}"`, "jsonb", `{"b": 1.0}`},
		{native(tabledef.Set, "set('a','b')"), `"a,b"`, "text", "a,b"},
	})

	w := db.Mirror(resource.Table{})
	for i, c := range []struct {
		source        tabledef.Type
		value, remedy string
	}{
		{mt.Text, `"a\u0000"`, "bytea using convert_to(v, 'UTF8')"},
		{mt.Date, `"2024-00-15"`, "text"},
		{datetime, `"2024-02-30T00:00:00"`, "text"},
		{mt.JSON, `["\u0000"]`, "json"},
		{native(tabledef.JSONText, "json"), `"{"`, "text"},
	} {
		def := mt.Define(fmt.Sprint("t", i), 1, mt.Column("id", mt.Integer), mt.Column("v", c.source))
		def.Engine = tabledef.MariaDB
		events := []mt.Event{mt.Defined(def), mt.Read(def, "1", "null"), mt.Read(def, "77", c.value), mt.Read(def, "3", "null")}
		if f := w.ExpectFailure(subscription.FaultEvent, "v", events...); !strings.Contains(f.Message, "77") {
			t.Errorf("the failure does not name the row: %v", f)
		}
		db.Exec("alter table " + def.Name + " alter v type " + c.remedy)
		w.Write(events...)
		w.Expect(def, "1, null", "3, null", "77, "+c.value)
	}

	added := mt.Define("added", 1, mt.Column("id", mt.Integer), mt.Column("v", native(tabledef.JSONText, "json")))
	added.Engine = tabledef.MariaDB
	w.Write(mt.Defined(added), mt.Read(added, "1", `""`))
	w.Expect(added, `1, "null"`)
}

func TestMirrorEnumsAndKeys(t *testing.T) {
	db := mirrorDatabase(t)
	w := db.Mirror(resource.Table{})
	def := mt.Define("t", 1, mt.Column("id", native(tabledef.Decimal, "numeric")), mt.Column("mood", mt.Text))
	retype := func(column int, to tabledef.Type) mt.Event {
		def = mt.Next(def, func(t *tabledef.Table) { t.Columns[column].Type = to })
		return mt.Defined(def)
	}
	w.Write(mt.Defined(def), mt.Read(def, "7.0", `"sad"`))
	w.Write(retype(1, enum("public.mood", "sad", "happy")))
	w.Write(retype(1, enum("public.mood", "low", "sad", "fine", "happy")))
	db.Expect("select mood, enum_range(mood) from t", "sad | {low,sad,fine,happy}")

	w.Write(mt.Read(def, "7.00", `"low"`))
	w.Write(mt.Deleted(def, "7.0"))
	db.Expect("select id from t", "7.00")
	w.Write(retype(0, native(tabledef.Other, "inet")))
	w.Write(mt.Read(def, `"10.0.0.1"`, "null"), mt.Read(def, `"10.0.0.2"`, "null"))
	w.Write(mt.Deleted(def, `"x"`), mt.Deleted(def, `"10.0.0.2"`), mt.Deleted(def, `"7.00"`))
	w.Expect(def, `"10.0.0.1", null`)
}
