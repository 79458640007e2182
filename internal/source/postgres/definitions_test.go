package postgres

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestColumnTypes(t *testing.T) {
	type T = tabledef.Type
	mood := T{Kind: tabledef.Enum, Native: "public.mood", UserDefined: true, Labels: []string{"sad", "so so", "fine"}}
	price := T{Kind: tabledef.Decimal, Native: "numeric(10,2)", Precision: 10, Scale: 2}
	arrayOf := func(e T) T {
		return T{Kind: tabledef.Array, Native: e.Native + "[]", UserDefined: e.UserDefined, Element: &e}
	}
	types := map[string]T{
		"bool":         {Kind: tabledef.Bool, Native: "boolean"},
		"int2":         {Kind: tabledef.Int, Native: "smallint", Bits: 16},
		"oid":          {Kind: tabledef.Int, Native: "oid", Bits: 32, Unsigned: true},
		"float4":       {Kind: tabledef.Float, Native: "real", Bits: 32},
		"numeric":      {Kind: tabledef.Decimal, Native: "numeric"},
		"char(3)":      {Kind: tabledef.Text, Native: "character(3)", Length: 3, Padded: true},
		"bpchar":       {Kind: tabledef.Text, Native: "bpchar"},
		"varchar(7)[]": arrayOf(T{Kind: tabledef.Text, Native: "character varying(7)", Length: 7}),
		"bytea":        {Kind: tabledef.Bytes, Native: "bytea"},
		"time(2)":      {Kind: tabledef.Time, Native: "time(2) without time zone", Scale: 2},
		"timetz":       {Kind: tabledef.Other, Native: "time with time zone"},
		"timestamp(0)": {Kind: tabledef.Timestamp, Native: "timestamp(0) without time zone"},
		"timestamptz":  {Kind: tabledef.TimestampTZ, Native: "timestamp with time zone", Scale: 6},
		"jsonb":        {Kind: tabledef.JSON, Native: "jsonb"},
		"bit(3)":       {Kind: tabledef.Other, Native: "bit(3)"},
		"point":        {Kind: tabledef.Other, Native: "point"},
		"int2vector":   {Kind: tabledef.Other, Native: "int2vector"},
		"mood":         mood, "mood[]": arrayOf(mood), "moods": arrayOf(mood), "moods[]": arrayOf(unknownType),
		"price": price, "net": price, "net[]": arrayOf(price),
		`other."Pair"`: {Kind: tabledef.Other, Native: `other."Pair"`, UserDefined: true},
	}
	if _, sql := database(t); versionOf(sql) >= 15 {
		types["numeric(3,-2)"] = T{Kind: tabledef.Decimal, Native: "numeric(3,-2)", Precision: 5}
		types["numeric(2,4)"] = T{Kind: tabledef.Decimal, Native: "numeric(2,4)", Precision: 4, Scale: 4}
	}
	columns := ""
	for name := range types {
		columns += ", " + quoted(name) + " " + name
	}
	c := newDatabaseCopy(t, `create type mood as enum ('sad', 'fine'); alter type mood add value 'so so' before 'fine';
		create domain moods as mood[]; create domain price as numeric(10, 2); create domain net as price;
		create schema other; create type other."Pair" as (a int);
		create table items(a int, b int, gone int`+columns+`, primary key (b, a)); insert into items values (1, 2)`)
	def := c.definition("items")
	for _, column := range def.Columns[3:] {
		if !reflect.DeepEqual(column.Type, types[column.Name]) {
			t.Errorf("%s is %+v, want %+v", column.Name, column.Type, types[column.Name])
		}
	}
	// Streamed rows have the same definition, also if they no longer match the catalog.
	c.close()
	c.exec("insert into items values (3, 4) | alter table items drop gone | insert into items values (5, 6)")
	c.expectEqual()
	if len(c.history["items"]) != 2 || fmt.Sprint(def.Key) != "[b a]" {
		t.Fatalf("there are %d definitions, and the key is %v", len(c.history["items"]), def.Key)
	}
}

func TestDefinitionsWithoutRows(t *testing.T) {
	c := newDatabaseCopy(t, "create type mood as enum ('sad'); create table items(id int primary key, m mood)")
	for _, step := range []string{
		"alter type mood add value 'fine'", "alter table items alter m set not null", "analyze items",
		"alter table items drop m, add n int", "alter table items rename n to k", "drop table items",
	} {
		c.exec(step)
		c.sync()
	}
	c.expectHistory("items", "1:id integer!, 2:m public.mood[sad] (id)", "1:id integer!, 2:m public.mood[sad fine] (id)",
		"1:id integer!, 2:m public.mood[sad fine]! (id)", "1:id integer!, 3:n integer (id)", "1:id integer!, 3:k integer (id)", "dropped")
}

// A row never precedes the definition that permits its values, although the watcher has not seen the change.
func TestRowsUpdateTheirDefinition(t *testing.T) {
	c := newDatabaseCopy(t, "create type mood as enum ('sad'); create table items(id int primary key, n int not null, ms mood[])")
	for i, step := range []struct{ do, want string }{
		{"insert into items values (1, 1, '{sad}')", "[sad]"},
		{"alter type mood add value 'fine' | insert into items values (2, 1, '{sad,fine}')", "[sad fine]"},
		{`alter type mood add value 'so so' | insert into items values (3, 1, '{{"so so"}}')`, "[sad fine so so]"},
		{"alter table items alter n drop not null; insert into items values (4)", "2:n integer,"},
	} {
		c.exec(step.do)
		c.until(func() bool { return len(c.rows["items"]) > i })
		if got := describeTable(c.definition("items")); !strings.Contains(got, step.want) {
			t.Fatalf("after %s, the definition is %s", step.do, got)
		}
	}
}

// A source that is behind defines each shape that has rows, in order, and follows columns through their renames.
func TestDefinitionsOfALaggingStream(t *testing.T) {
	for _, identity := range []string{"default", "full"} {
		t.Run(identity, func(t *testing.T) {
			c := newDatabaseCopy(t, "create table items(x int, id int primary key, a text, b text); alter table items replica identity "+identity)
			c.close()
			c.exec(`insert into items values (0, 1, 'a', 'b') |
				alter table items rename a to t; alter table items rename b to a; alter table items rename t to b;
				insert into items values (0, 2, 'a', 'b'); alter table items drop x; alter table items rename id to k; insert into items values (3) |
				alter table items rename k to n; alter table items alter a type varchar(5)`)
			c.expectEqual()
			c.expectHistory("items", "1:x integer, 2:id integer!, 3:a text, 4:b text (id)", "1:x integer, 2:id integer!, 3:b text, 4:a text (id)",
				"2:k integer!, 3:b text, 4:a text (k)", "2:n integer!, 3:b text, 4:a character varying(5) (n)")
		})
	}
}

func TestDefinitionsOmitExcludedColumns(t *testing.T) {
	c := newDatabaseCopy(t, "create table users(id int primary key, password text not null unique); insert into users values (1, 'secret')",
		func(s *resource.Source) { s.Postgres.ExcludeColumns = []string{"users.password"} })
	c.exec("alter table users rename password to hash")
	c.expectEqual()
	c.expectHistory("users", "1:id integer! (id)")
	c.close()
	c.exec("alter table users rename to people")
	if err := c.open(); err == nil {
		t.Fatal("the excluded column is captured under the table's new name")
	}
}

func TestAmbiguousValues(t *testing.T) {
	const jsonOID, jsonArrayOID = 114, 199
	for text, want := range map[string]bool{"null": true, " null\n": true, `"null"`: false, "[null]": false} {
		if got := codecOf(&Column{Type: jsonOID}).Ambiguous([]byte(text)); got != want {
			t.Errorf("json %q: got %v", text, got)
		}
	}
	for text, want := range map[string]bool{`{1,"null"}`: true, `{{1},{2}}`: true, `[2:2]={1}`: true, `{NULL,[1]}`: false, `{"[null]"}`: false} {
		if got := codecOf(&Column{Type: jsonArrayOID}).Ambiguous([]byte(text)); got != want {
			t.Errorf("json[] %q: got %v", text, got)
		}
	}
}
