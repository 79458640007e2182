package sqlsinktest

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// testRemovedFieldsOfEntities checks that the row of a Committed entity depends only on its last upsert. A constraint
// makes the sink write with other statements.
func testRemovedFieldsOfEntities(t *testing.T, db *Database) {
	for table, constraint := range map[string]string{"plain": "", "checked": ", check (a > 0)"} {
		db.Exec("create table " + table + " (id int primary key, a int not null default 7, b int default 8, c int, " +
			"d int not null" + constraint + ")")
		w := db.Worker(fmt.Sprintf(`{"table": %q, "delete": "type == 'delete'",
			"upsert": {"id": "type == 'delete' ? dyn(metadata.entity_key) : data.id"},
			"columns": {"a": "data.a", "b": "data.b", "c": "data.c", "d": "data.d"}}`, table), table)
		upsert := func(id int, fields string) Event {
			return Event{"upsert", fmt.Sprint(id), fmt.Sprintf(`{"id": %d, %s}`, id, fields)}
		}
		const all, required = `"a": 1, "b": 2, "c": 3, "d": 4`, `"d": 5`
		w.Write(upsert(1, all), upsert(2, required), upsert(3, all), upsert(3, required))
		w.Write(upsert(1, required), upsert(4, `"b": null, `+required))
		db.Expect("select concat(id, a, coalesce(b, 0), coalesce(c, 0), d) from "+table+" order by id",
			"17805; 27805; 37805; 47005")
		err := w.Try(upsert(1, `"a": 1`))
		if err == nil || subscription.AsFailure(err).Fault != subscription.FaultEvent {
			t.Errorf("removing a required field of %s returned %v, want the event's fault", table, err)
		}
	}
}
