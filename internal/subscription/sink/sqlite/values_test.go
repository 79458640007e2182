package sqlite

import (
	"testing"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestValuesAreExact(t *testing.T) {
	numbers, floats := sqlsinktest.Numbers, sqlsinktest.Floats(64)
	suiteDatabase(t).CheckValues([]sqlsinktest.ColumnType{
		{SQL: "integer", Values: numbers, Accepts: "1e18"},
		{SQL: "real", Values: floats, Accepts: "0.10000000000000001"},
		{SQL: "decimal(8,2)", Values: floats, Accepts: `"19.90"`},
		{SQL: "any", Values: floats, Accepts: "true"}, // has numeric affinity, unless the table is STRICT
		{SQL: "", Values: numbers, Accepts: "1"},
		{SQL: "text", Values: numbers, Accepts: "1e400"},
		{SQL: "varchar(5)", Values: sqlsinktest.Strings, Accepts: `"too long"`},
		{SQL: "string", Values: sqlsinktest.Strings, Accepts: `"a"`},
	})
}

func TestCreatedColumnKeepsNumericText(t *testing.T) {
	db := suiteDatabase(t)
	db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": "data"}`, "o").
		Write(event{"", "a", `{"zip": "01234", "n": 9223372036854775809}`})
	db.Expect("select zip, n from t", "01234 | 9223372036854775809")
}

func TestComputedNumbers(t *testing.T) {
	db := suiteDatabase(t)
	db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": {"total": "data.n * data.price", "share": "round(data.price / data.n, 2)",
		"long": "data.x * data.x", "digits": "string(data.x * data.x)", "approximate": {"value": "data.x * data.x", "type": "real"}}}`, "o").
		Write(event{"", "a", `{"n": 3, "price": 19.90, "x": 1.000000001}`})
	db.Expect("select total, total = 59.7, share, long, digits, approximate from t",
		"59.7 | 1 | 6.63 | 1.000000002 | 1.000000002000000001 | 1.000000002")
}
