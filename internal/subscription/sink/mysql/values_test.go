package mysql

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestValuesAreExact(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		numbers, texts := sqlsinktest.Numbers, sqlsinktest.Strings
		const at = `"2026-03-01 10:00:00+02"`
		db.suite(t).CheckValues([]sqlsinktest.ColumnType{
			{SQL: "int", Values: numbers, Accepts: `"12"`},
			{SQL: "bigint unsigned", Values: numbers, Accepts: "18446744073709551615"},
			{SQL: "bit(64)", Read: "cast(v as unsigned)", Values: numbers, Accepts: "true"},
			{SQL: "year", Values: numbers, Accepts: `"0000"`},
			{SQL: "decimal(8,2)", Values: numbers, Accepts: "19.900"},
			{SQL: "decimal(65,30)", Values: numbers, Accepts: "1e-30"},
			{SQL: "float", Read: "cast(v as double)", Values: sqlsinktest.Floats(32), Accepts: "0.1"},
			{SQL: "double", Values: sqlsinktest.Floats(64), Accepts: "0.10000000000000001"},
			{SQL: "double(12,2)", Values: sqlsinktest.Floats(64), Accepts: "19.9"},
			{SQL: "json", Read: "json_unquote(json_extract(v, '$[0]'))", Values: sqlsinktest.InList(numbers), Accepts: "1.50"},
			{SQL: "longtext", Values: texts, Accepts: "1"},
			{SQL: "tinytext", Values: texts, Accepts: `"a "`},
			{SQL: "varchar(5)", Values: texts, Accepts: `"üüüü "`},
			{SQL: "varchar(99) character set latin1", Values: texts, Accepts: `"ü"`},
			{SQL: "char(5)", Values: sqlsinktest.PaddedStrings, Accepts: `"ab   "`},
			{SQL: "enum('ok', 'sad', '3', 'it''s 😀')", Values: sqlsinktest.Labels, Accepts: `"it's 😀"`},
			{SQL: "set('ok', 'sad', '3')", Values: sqlsinktest.Labels, Accepts: `"ok,3"`},
			{SQL: "binary(3)", Read: "hex(v)", Values: sqlsinktest.Bytes, Accepts: `"abc"`},
			{SQL: "varbinary(5)", Read: "hex(v)", Values: sqlsinktest.Bytes, Accepts: `""`},
			{SQL: "datetime", Values: sqlsinktest.Timestamps(time.Second), Accepts: `"0000-00-00 00:00:00"`},
			{SQL: "datetime(6)", Values: sqlsinktest.Timestamps(time.Microsecond), Accepts: at},
			{SQL: "timestamp(3) null", Read: "convert_tz(v, @@time_zone, '+00:00')", Values: sqlsinktest.Timestamps(time.Millisecond), Accepts: at},
			{SQL: "date", Values: sqlsinktest.Dates, Accepts: `"2024-00-15"`},
			{SQL: "time(3)", Values: sqlsinktest.Clocks(time.Millisecond), Accepts: `"-838:59:59"`},
		})
	})
}

// A double(M,D) column must accept the values that such a column holds, although they have more than D digits.
func TestDoubleWithScale(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create table t (id varchar(9) primary key, v double(12,2)); insert into t values ('a', 1.14), ('b', -0.01)")
		const captured = "1.1400000000000001; -0.010000000000000009"
		db.expect("select cast(v as double) from t order by id", captured)
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`)
		s.Write(event{"", "c", `{"v": 1.1400000000000001}`}, event{"", "d", `{"v": -0.010000000000000009}`})
		db.expect("select cast(v as double) from t where id > 'b' order by id", captured)
		sqlsinktest.WantFailure(t, s.Try(event{"", "e", `{"v": 1.141}`}), subscription.FaultEvent, "")
	})
}

func TestNegativeBits(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create table t (id varchar(9) primary key, v bit(64))")
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`)
		sqlsinktest.WantFailure(t, s.Try(event{"", "a", `{"v": -1}`}), subscription.FaultEvent, "")
	})
}
