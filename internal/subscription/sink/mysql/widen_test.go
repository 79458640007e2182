package mysql

import (
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// TestTypesThatAreNotWidened checks that only captured rows widen a column, and only if its type was inferred.
func TestTypesThatAreNotWidened(t *testing.T) {
	onBoth(t, func(t *testing.T, d *database) {
		db := d.suite(t)
		db.Exec("create table own (id int primary key, v boolean)")
		const typed = `{"table": "typed", "upsert": {"id": "key"}, "columns": {"v": {"value": "data.after.v", "type": "boolean"}}}`
		for table, c := range map[string]struct{ mapping, eventType string }{
			"own":   {sqlsinktest.CopyTo("own"), "RowUpdated"},
			"typed": {typed, "RowUpdated"},
			"other": {sqlsinktest.CopyTo("other"), "Placed"},
		} {
			w := db.Worker(c.mapping, table)
			w.Write(sqlsinktest.Captured(c.eventType, "1", `"v": 1`))
			sqlsinktest.WantFailure(t, w.Try(sqlsinktest.Captured(c.eventType, "1", `"v": "none"`)), subscription.FaultEvent, "")
		}
	})
}
