package mysql

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// typeCase is a source type with values that a mirror must return unchanged.
type typeCase struct {
	tabledef.Type
	values []string
}

func typed(kind tabledef.Kind, native string, values ...string) typeCase {
	c, t := typeCase{tabledef.Type{Kind: kind, Native: native}, values}, mysqltable.ParseType(native)
	switch kind {
	case tabledef.Decimal:
		c.Precision, c.Scale = t.Size(0), t.Size(1)
	case tabledef.Text:
		c.Length, c.Padded = t.Size(0), t.Name == "character"
	case tabledef.Time, tabledef.Duration, tabledef.Timestamp, tabledef.TimestampTZ:
		c.Scale = t.Size(0)
	case tabledef.Float:
		c.Bits = (&mysqltable.SQLType{Name: strings.Replace(t.Name, "real", "float", 1)}).FloatBits()
	}
	return c
}

var deepDocument = strings.Repeat("[", 40) + strings.Repeat("]", 40)

var postgresCases = []typeCase{
	typed(tabledef.Bool, "boolean", "true", "false"),
	typed(tabledef.Int, "bigint", "-9223372036854775808", "9223372036854775807"),
	typed(tabledef.Decimal, "numeric", "1.50", `"NaN"`, "0."+strings.Repeat("3", 90), `"-Infinity"`),
	typed(tabledef.Decimal, "numeric(65,30)", strings.Repeat("9", 35)+"."+strings.Repeat("9", 30)),
	typed(tabledef.Decimal, "numeric(70,2)", strings.Repeat("9", 68)+".10"),
	typed(tabledef.Float, "real", "0.1", "3.4028235e+38", "1.2345678"),
	typed(tabledef.Float, "double precision", "5e-324", "1.7976931348623157e+308", "0.30000000000000004"),
	typed(tabledef.Text, "text", `""`, `"a'\\\"\u001a😀 "`, `"null"`, `"NULL"`),
	typed(tabledef.Text, "character(4)", `"ab  "`, `"    "`),
	typed(tabledef.Text, "varchar(3)", `"é  "`),
	typed(tabledef.Text, "varchar(100000)", `"`+strings.Repeat("😀", 17000)+`"`),
	typed(tabledef.Bytes, "bytea", `"\\x"`, `"\\x00ff27"`),
	typed(tabledef.UUID, "uuid", `"5b30857f-0bfa-f8b5-0c0b-5c64e28078d1"`),
	typed(tabledef.Date, "date", `"0001-01-01"`, `"9999-12-31"`),
	typed(tabledef.Time, "time(6)", `"24:00:00"`, `"01:02:03.4"`),
	typed(tabledef.Timestamp, "timestamp(6)", `"0001-01-01T00:00:00"`, `"2026-01-31T12:00:00.000001"`),
	typed(tabledef.TimestampTZ, "timestamptz(6)", `"1900-01-31T12:00:00.5Z"`, `"9999-12-31T23:59:59.999999Z"`),
	typed(tabledef.JSON, "json", `{"a":1,  "a":1e400}`, "null"),
	typed(tabledef.JSON, "jsonb", "null", `"null"`, `{"": 12.50, "a\"'": [1, 0.12345678901234567891, {"b": 1.0}]}`,
		"123456789012345678901234567890", deepDocument),
	typed(tabledef.Enum, "mood", `"a"`, `"A"`, `"a "`, `""`),
	typed(tabledef.Array, "numeric[]", `[[1.10, null], ["NaN", 2]]`, `"[3:4]={1,2}"`, "[]"),
	typed(tabledef.Other, "interval", `"-1 mons +2 days 03:00:00"`),
	typed(tabledef.Other, "inet", `"2001:db8::/32"`),
}

const pointValue = `"\\x000000000101000000000000000000f03f0000000000000040"`

var familyCases = []typeCase{
	typed(tabledef.Int, "bigint unsigned", "18446744073709551615", "0"),
	typed(tabledef.Int, "int(5) unsigned zerofill", "42"),
	typed(tabledef.Int, "bit(64)", "18446744073709551615", "0", "49"),
	typed(tabledef.Year, "year", `"0000"`, "1901", "2000"),
	typed(tabledef.Decimal, "decimal(5,2) unsigned zerofill", "0.50", "999.99"),
	typed(tabledef.Float, "float", "0.1", "16777216", "3.4028235e+38", "7.038531e-26", "1e-45"),
	typed(tabledef.Float, "float(7,2)", "12345.67", "0.1"),
	typed(tabledef.Float, "double", "100000000000000000000", "1e-07"),
	typed(tabledef.Text, "char(3) collate latin1_swedish_ci", `"é"`, `"É"`, `""`),
	typed(tabledef.Text, "varchar(3) collate utf8mb4_0900_ai_ci", `"a"`, `"a "`, `"\u0000"`),
	typed(tabledef.Text, "tinytext collate latin1_unknown_ci", `"`+strings.Repeat("é", 255)+`"`),
	typed(tabledef.Bytes, "binary(4)", `"\\x01020000"`),
	typed(tabledef.Bytes, "point", pointValue),
	typed(tabledef.Bytes, "geometry", pointValue),
	typed(tabledef.Enum, `enum('1','0','it''s','a\\b','😀') collate utf8mb4_bin`, `"0"`, `""`, `"it's"`, `"a\\b"`, `"😀"`),
	typed(tabledef.Set, "set('a','A','c') collate utf8mb4_bin", `""`, `"A,c"`),
	typed(tabledef.Date, "date", `"0000-00-00"`, `"2024-00-15"`, `"2023-02-31"`),
	typed(tabledef.Timestamp, "datetime(3)", `"0000-00-00 00:00:00.000"`, `"2026-01-31T12:00:00.500"`),
	typed(tabledef.TimestampTZ, "timestamp", `"0000-00-00 00:00:00"`, `"2026-01-31T12:00:00Z"`),
	typed(tabledef.Duration, "time(2)", `"-838:59:59.00"`, `"-00:00:00.10"`),
}

var casesByEngine = map[tabledef.Engine][]typeCase{
	tabledef.Postgres: postgresCases,
	tabledef.MySQL: append(slices.Clone(familyCases),
		typed(tabledef.JSON, "json", "null", "[1, 1.0, 1.10, 18446744073709551615, 1e300]", `""`),
		typed(tabledef.Bytes, "vector(2)", `"\\x0000803f00000040"`)),
	tabledef.MariaDB: append(slices.Clone(familyCases),
		typed(tabledef.JSONText, "json", `"null"`, `"{\"b\":  1.00, \"b\": 2}"`, `""`),
		typed(tabledef.Decimal, "decimal(50,38)", "1."+strings.Repeat("3", 38)),
		typed(tabledef.UUID, "uuid", `"5b30857f-0bfa-11b5-ac0b-5c64e28078d1"`),
		typed(tabledef.Other, "inet6", `"2001:db8::1"`)),
}

// tableOf returns a definition with an integer column id and a column for each case, and rows with all their values.
func tableOf(engine tabledef.Engine, name string, cases []typeCase) (def *tabledef.Table, rows []string) {
	def = &tabledef.Table{Engine: engine, Name: name, Columns: []tabledef.Column{{Name: "id", Type: typed(tabledef.Int, "int").Type}}}
	rows = []string{"0", "1", "2", "3", "4", "5"}
	for i, c := range cases {
		def.Columns = append(def.Columns, tabledef.Column{Name: fmt.Sprint("c`", i), Type: c.Type})
		for k := range rows {
			rows[k] += " | " + append(slices.Clone(c.values), slices.Repeat([]string{"NULL"}, len(rows))...)[k]
		}
	}
	return def, rows
}

func expectRows(t *testing.T, got, want []string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%d rows, want %d: %.300q", len(got), len(want), got)
	}
	for i := range want {
		if got[i] == want[i] {
			continue
		}
		values := strings.Split(got[i], " | ")
		for k, v := range strings.Split(want[i], " | ") {
			if k >= len(values) || values[k] != v {
				t.Errorf("row %d, column %d: %.200q, want %.200s", i, k, values[min(k, len(values)-1)], v)
			}
		}
	}
}

func TestMirrorValuesRoundTrip(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		for engine, cases := range casesByEngine {
			t.Log("source engine:", engine)
			def, rows := tableOf(engine, string(engine)+"_keyless", cases)
			keyless := x.create(def)
			x.must(x.insert(keyless, append(rows, rows...)...))
			x.must(x.commit(func(s *sink.Session) error { return x.d.DeleteOne(t.Context(), s, withValues(keyless, rows...)) }))
			expectRows(t, x.read(keyless), rows)

			def.Name, def.Key = string(engine), []string{"id"}
			keyed := x.create(def)
			for range 2 { // inserts, then updates
				x.must(x.upsert(keyed, rows...))
				expectRows(t, x.read(keyed), rows)
			}
			own := withValues(keyed)
			own.Columns = nil
			for _, f := range keyed.Columns {
				own.Columns = append(own.Columns, mirror.Field{Column: f.Column})
			}
			saved := x.read(own)
			own.Keys = 0
			x.must(x.commit(func(s *sink.Session) error { return x.d.DeleteOne(t.Context(), s, withValues(own, saved...)) }))
			expectRows(t, x.read(keyed), nil)
			x.must(x.insert(own, saved...))
			expectRows(t, x.read(keyed), rows)
		}
	})
}

func TestMirrorKeepsNativeTypes(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		natives := []string{"mediumint(4) unsigned zerofill", "tinyint(1)", "decimal(10,2)", "bit(3)", "timestamp(2)", "mediumblob",
			"varchar(21000) collate latin1_bin", "text collate utf8mb3_general_ci", "enum('a','b') collate ascii_general_ci", "point", "json"}
		var cases []typeCase
		for _, native := range natives {
			cases = append(cases, typed(mysqltable.ParseType(native).Kind(), native))
		}
		def, _ := tableOf(x.engine(), "native", cases)
		for i, f := range x.create(def).Columns[1:] {
			if f.Type != natives[i] {
				t.Errorf("%s became %s", natives[i], f.Type)
			}
		}
		hostile, _ := tableOf(x.engine(), "hostile", []typeCase{typed(tabledef.Text, "varchar(3) collate `x, y int`, z int")})
		if columns := x.create(hostile).Table.Columns; len(columns) != 2 {
			t.Errorf("the table has %d columns", len(columns))
		}
	})
}

func TestMirrorKeepsRandomJSONNumbers(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		random := rand.New(rand.NewPCG(1, 2))
		var numbers []string
		for len(numbers) < 600 {
			if f := math.Float64frombits(random.Uint64()); !math.IsNaN(f) && !math.IsInf(f, 0) {
				numbers = append(numbers, strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(random.Float64()*100, 'f', random.IntN(25), 64))
			}
		}
		def, _ := tableOf(tabledef.Postgres, "numbers", []typeCase{typed(tabledef.JSON, "jsonb")})
		r := x.create(def)
		x.must(x.insert(r, "1 | ["+strings.Join(numbers, ", ")+"]"))
		for i, got := range strings.Split(strings.Trim(x.read(r)[0][len("1 | "):], "[]"), ", ") {
			a, _ := strconv.ParseFloat(got, 64)
			if b, _ := strconv.ParseFloat(numbers[i], 64); a != b || !strings.Contains(numbers[i], "e") && got != numbers[i] {
				t.Errorf("%s became %s", numbers[i], got)
			}
		}
	})
}

func TestMirrorRejectsValuesThatWouldChange(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		type unfit struct {
			column string
			typeCase
		}
		cases := []unfit{
			{"double", typed(tabledef.Float, "double precision", `"NaN"`, `"-Infinity"`)},
			{"float", typed(tabledef.Float, "double precision", "0.123456789", "1e+300")},
			{"double(9,2)", typed(tabledef.Float, "double precision", "0.125")},
			{"double", typed(tabledef.Int, "bigint", "9007199254740993")},
			{"decimal(10,2)", typed(tabledef.Decimal, "numeric", `"NaN"`, "0.125")},
			{"int", typed(tabledef.Decimal, "numeric", "0.5")},
			{"date", typed(tabledef.Date, "date", `"infinity"`, `"0044-03-15 BC"`, `"20000-01-01"`)},
			{"datetime(3)", typed(tabledef.TimestampTZ, "timestamptz(6)", `"0044-03-15 00:00:00+00 BC"`, `"2026-01-31T12:00:00.0001Z"`)},
			{"char(5)", typed(tabledef.Text, "text", `"a "`)},
			{"varchar(2)", typed(tabledef.Text, "text", `"ab "`)},
			{"binary(2)", typed(tabledef.Bytes, "bytea", `"\\x01"`)},
			{"enum('a','b')", typed(tabledef.Enum, "mood", `"A"`, `"2"`)},
		}
		if !x.maria {
			cases = append(cases, unfit{"json", typed(tabledef.JSON, "jsonb", "[1e400]", strings.Repeat("[", 101)+strings.Repeat("]", 101))})
		}
		var narrow, wide []string
		for i, c := range cases {
			narrow, wide = append(narrow, fmt.Sprint("c", i, " ", c.column)), append(wide, fmt.Sprint("c", i, " longtext"))
		}
		x.exec("create table narrow (" + strings.Join(narrow, ",") + "); create table wide (" + strings.Join(wide, ",") + ")")
		rowsOf := func(table string, i int) *mirror.Rows {
			r := x.existing(table, fmt.Sprint("c", i))
			r.Engine, r.Columns[0].Source = tabledef.Postgres, &cases[i].Type
			return r
		}
		for i, c := range cases {
			for _, v := range c.values {
				var invalid *mirror.ValueError
				if err := x.insert(rowsOf("narrow", i), "NULL", v); !errors.As(err, &invalid) || invalid.Row != 1 {
					t.Errorf("%.40s in %s: %v", v, c.column, err)
				}
				x.exec("delete from wide")
				x.must(x.insert(rowsOf("wide", i), v))
				if got := x.read(rowsOf("wide", i))[0]; got != strings.Replace(v, "e+", "e", 1) {
					t.Errorf("%.40s in a text column became %.40s", v, got)
				}
			}
		}
		x.expect("select count(*) from narrow", "0")
	})
}

func TestMirrorKeepsKeysDistinct(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		long := strings.Repeat("x", 2000)
		similar := []string{`"a"`, `"A"`, `"a "`, `"á"`, `""`}
		for i, key := range [][]typeCase{
			{typed(tabledef.Text, "varchar(768)", similar...)},
			{typed(tabledef.Text, "text", append(similar, `"`+long+`1"`, `"`+long+`2"`)...)},
			{typed(tabledef.Text, "varchar(500)", similar...), typed(tabledef.Text, "varchar(500)", similar...)},
			{typed(tabledef.Bytes, "bytea", `"\\x"`, `"\\x00"`, `"\\x20"`), typed(tabledef.Bool, "boolean", "true", "true", "true")},
			{typed(tabledef.Decimal, "numeric", "1", "1."+strings.Repeat("0", 40)+"1")},
			{typed(tabledef.JSON, "jsonb", `{"a": 1}`, "null")},
			{typed(tabledef.Int, "bigint", "9007199254740992", "9007199254740993")},
		} {
			def, keys := &tabledef.Table{Engine: tabledef.Postgres, Name: fmt.Sprint("keys", i)}, make([]string, len(key[0].values))
			for k, c := range key {
				def.Key = append(def.Key, fmt.Sprint("k", k))
				def.Columns = append(def.Columns, tabledef.Column{Name: def.Key[k], Type: c.Type})
				for n, v := range c.values {
					keys[n] = strings.TrimPrefix(keys[n]+" | "+v, " | ")
				}
			}
			def.Columns = append(def.Columns, tabledef.Column{Name: "n", Type: typed(tabledef.Int, "integer").Type})
			r, rows := x.create(def), make([]string, len(keys))
			if !slices.Equal(r.Table.Key, def.Key) {
				t.Errorf("the key of %s is %q", def.Name, r.Table.Key)
			}
			for round := range 2 {
				for n := range keys {
					rows[n] = fmt.Sprint(keys[n], " | ", 10*round+n)
				}
				x.must(x.upsert(r, rows...))
			}
			x.must(x.delete(r, keys[0]))
			rows[0] = ""
			expectRows(t, x.read(r, keys...), rows)
			x.expect("select count(*) from "+def.Name, fmt.Sprint(len(keys)-1))
		}

		x.exec("create table folding (id varchar(9) collate utf8mb4_general_ci primary key, n int)")
		r := x.existing("folding", "id", "n")
		x.must(x.upsert(r, `"A" | 1`))
		x.must(x.upsert(r, `"a" | 2`)) // the source has the same collation
		r.Exact = true
		x.must(x.delete(r, `"A"`))
		r.Engine, r.Exact = tabledef.Postgres, false
		x.must(x.delete(r, `"A"`))
		var f *subscription.Failure
		if err := x.upsert(r, `"A" | 3`); !errors.As(err, &f) || f.Code != "1062" || f.Table != "folding" {
			t.Errorf("a key that only the target treats as a duplicate: %v", err)
		}
		x.expect("select * from folding", "a | 2")
	})
}

func TestMirrorWideRowsAndLargeBatches(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		cases := slices.Concat(
			slices.Repeat([]typeCase{typed(tabledef.Text, "varchar(50)", `"`+strings.Repeat("😀", 50)+`"`)}, 60),
			slices.Repeat([]typeCase{typed(tabledef.Text, "varchar(4000)", `"`+strings.Repeat("😀", 4000)+`"`)}, 10))
		def, sample := tableOf(tabledef.Postgres, "wide", cases)
		def.Key = []string{"id"}
		r := x.create(def)
		var rows []string
		for i := range 10 { // exceeds max_allowed_packet
			rows = append(rows, fmt.Sprint(i, sample[0][1:]))
		}
		x.must(x.upsert(r, rows...))
		expectRows(t, x.read(r), rows)
		def, sample = tableOf(tabledef.Postgres, "many", slices.Repeat([]typeCase{typed(tabledef.Text, "text", `"a"`)}, 500))
		x.must(x.insert(x.create(def), sample...))
	})
}
