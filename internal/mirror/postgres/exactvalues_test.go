package postgres

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	mt "github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func TestMirrorRejectsValuesThatWouldChange(t *testing.T) {
	db := mirrorDatabase(t)
	w := db.Mirror(resource.Table{})
	db.Exec(`create domain code as varchar(3); create domain nested_code as code;
		create domain price as numeric(5,2); create domain nested_price as price;
		create domain moment as timestamp(0); create domain nested_moment as moment`)
	double := tabledef.Type{Kind: tabledef.Float, Native: "double precision", Bits: 64}
	numeric, timestamp := native(tabledef.Decimal, "numeric"), native(tabledef.Timestamp, "timestamp without time zone")
	for i, c := range []struct {
		source                 tabledef.Type
		target, exact, changed string
	}{
		{double, "real", "0.1", "0.1234567890123"},
		{double, "real", `"NaN"`, "16777217"},
		{double, "numeric(5,2)", "1e+02", "1e-07"},
		{mt.Bigint, "double precision", "9007199254740992", "9007199254740993"},
		{numeric, "double precision", "1.50", "0.12345678901234567890"},
		{numeric, "money", "1.20", "1.2345"},
		{mt.Text, "integer", `"7"`, `"007"`},
		{mt.Text, "boolean", `"true"`, `"yes"`},
		{mt.Text, "inet", `"10.0.0.1"`, `"10.0.0.01"`},
		{mt.Text, "date", `"2026-01-31"`, `"today"`},
		{mt.Text, `"char"`, `"a"`, `"ab"`},
		{native(tabledef.Other, "interval"), "interval(0)", `"00:00:01"`, `"00:00:01.5"`},
		{native(tabledef.Duration, "time"), "interval hour to minute", `"100:01:00"`, `"100:01:01"`},
		{timestamp, "date", `"2026-01-31T00:00:00"`, `"2026-01-31T00:00:00.5"`},
		{timestamp, "time", "null", `"20000-01-31 12:00:00"`},
		{arrayOf(double), "real[]", "[0.5,null]", "[0.5,0.1234567890123]"},
		{arrayOf(mt.Text), "integer[]", `["7",null]`, `["007"]`},
		// The length or scale is that of a domain behind another domain or an array.
		{mt.Text, "nested_code", `"abc"`, `"abcd"`},
		{numeric, "nested_price", "1.250", "1.255"},
		{double, "nested_price", "1e+02", "1e-07"},
		{timestamp, "nested_moment", `"2026-01-31T12:00:00"`, `"2026-01-31T12:00:00.5"`},
		{arrayOf(mt.Text), "code[]", `["abc",null]`, `["abc "]`},
		{arrayOf(numeric), "price[]", "[1.25,null]", "[1.255]"},
	} {
		def := mt.Define(fmt.Sprint("t", i), 1, mt.Column("id", mt.Integer), mt.Column("v", c.source))
		db.Exec("create table " + def.Name + " (id integer primary key, v " + c.target + ")")
		t.Log(c.changed, c.target)
		w.Write(mt.Defined(def), mt.Read(def, "1", c.exact), mt.Read(def, "2", "null"))
		w.ExpectFailure(subscription.FaultEvent, "v", mt.Inserted(def, "3", c.changed))
		w.ExpectFailure(subscription.FaultEvent, "v", mt.Updated(def, "1", c.changed))
	}
}
