package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// TestTypesThatAreNotWidened checks that only captured rows widen a column, and only if its type was inferred and
// information would be lost.
func TestTypesThatAreNotWidened(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table own (id int primary key, v numeric)")
	const typed = `{"table": "typed", "upsert": {"id": "key"}, "columns": {"v": {"value": "data.after.v", "type": "numeric"}}}`
	for table, c := range map[string]struct{ mapping, eventType string }{
		"own":   {sqlsinktest.CopyTo("own"), "RowUpdated"},
		"typed": {typed, "RowUpdated"},
		"other": {sqlsinktest.CopyTo("other"), "Placed"},
	} {
		w := db.Worker(c.mapping, table)
		w.Write(sqlsinktest.Captured(c.eventType, "1", `"v": 1`))
		sqlsinktest.WantFailure(t, w.Try(sqlsinktest.Captured(c.eventType, "1", `"v": "none"`)), subscription.FaultEvent, "22P02")
	}
	w := db.Worker(sqlsinktest.CopyTo("exact"), "exact")
	for _, v := range []string{`1`, `"NaN"`, `"-Infinity"`, `"12.50"`} {
		w.Write(sqlsinktest.Captured("RowUpdated", "1", `"v": `+v))
	}
	db.Expect("select pg_typeof(v)::text, v from exact", "numeric | 12.50")
}
