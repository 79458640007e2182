package sqlsinktest

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// The types of captured columns.
var (
	intType  = tabledef.Type{Kind: tabledef.Int, Bits: 32, Native: "integer"}
	textType = tabledef.Type{Kind: tabledef.Text, Native: "text"}
)

// definition returns a version of a captured table with the columns id and a.
func definition(engine tabledef.Engine, version uint64, a tabledef.Type) *tabledef.Table {
	return &tabledef.Table{Engine: engine, Topic: "orders", Version: version, Key: []string{"id"},
		Columns: []tabledef.Column{{ID: 1, Name: "id", Type: intType}, {ID: 2, Name: "a", Type: a}}}
}

// row returns the insertion of a row of a definition. columnText is its metadata entry of that name, if any.
func (w *Worker) row(def *tabledef.Table, id, a, columnText string) subscription.Event {
	e := w.Events(Captured("RowInserted", id, `"a": `+a))[0]
	if e.Table = def; columnText != "" {
		changed := eventwire.Event{ID: id, Type: "RowInserted", Data: []byte(Captured("", id, `"a": `+a)[2]),
			Metadata: map[string]string{tabledef.MetadataColumnText: columnText}}
		e.Recorded = eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &changed), w.Offset, w.Offset, []byte("orders"), []byte(id), 1)
		if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
			w.t.Fatal(err)
		}
	}
	return e
}

// deliver commits events. Like a subscription, it delivers them one by one if the sink rejects the batch.
func (w *Worker) deliver(events ...subscription.Event) {
	w.t.Helper()
	err := w.sink.Commit(w.t.Context(), w.Lane, w.Row, []byte("at 0"), events)
	var f *subscription.Failure
	switch {
	case err == nil:
		w.Row = subscription.Row{Counter: w.Row.Counter + 1, Cursor: []byte("at 0")}
	case len(events) > 1 && errors.As(err, &f) && f.Fault == subscription.FaultEvent:
		for _, e := range events {
			w.deliver(e)
		}
	default:
		w.t.Fatal(err)
	}
}

// testCopyFollowsRetype checks that no value is changed or rejected when a captured column changes its type.
func testCopyFollowsRetype(_ *testing.T, db *Database) {
	w := db.Worker(CopyTo("t"), "o")
	v1, v2, v3 := definition(tabledef.Postgres, 1, intType), definition(tabledef.Postgres, 2, textType), definition(tabledef.Postgres, 3, intType)
	w.deliver(w.row(v1, "1", "null", ""))
	db.Expect("select id, a from t", "1 | null")
	w.deliver(w.row(v1, "1", "80331", ""), w.row(v2, "2", `"01234"`, ""))
	w.deliver(w.row(v1, "3", "7", "")) // from a lagging lane
	db.Expect("select a from t order by id", "80331; 01234; 7")
	w.deliver(w.row(v2, "3", `"none"`, ""), w.row(v3, "4", "8", ""))
	db.Expect("select a from t order by id", "80331; 01234; none; 8")
}

// testCopyOfJSONNull checks that the document null and SQL NULL stay distinct in a nullable column.
func testCopyOfJSONNull(_ *testing.T, db *Database) {
	w, def := db.Worker(CopyTo("t"), "o"), definition(tabledef.Postgres, 1, tabledef.Type{Kind: tabledef.JSON, Native: "jsonb"})
	w.deliver(w.row(def, "1", "null", `{"a":"null"}`), w.row(def, "2", "null", ""), w.row(def, "3", "[1]", ""))
	db.Expect("select id, a from t where a is not null order by id", "1 | null; 3 | [1]")
}

// testCopyOfJSONText checks that a document from MariaDB, which is captured as a string, is stored as a document.
func testCopyOfJSONText(_ *testing.T, db *Database) {
	db.Exec("create table t (id int primary key, a json)")
	w, def := db.Worker(CopyTo("t"), "o"), definition(tabledef.MariaDB, 1, tabledef.Type{Kind: tabledef.JSONText, Native: "json"})
	w.deliver(w.row(def, "1", `"[1]"`, ""), w.row(def, "2", `"12"`, ""), w.row(def, "3", `"\"x\""`, ""))
	db.Expect("select a from t order by id", `[1]; 12; "x"`)
}

// testCopyOfYearZero checks that MySQL's year 0000, which is captured as a string, fits an integer column.
func testCopyOfYearZero(_ *testing.T, db *Database) {
	db.Exec("create table t (id varchar(9) primary key, a smallint, b text)")
	w := db.Worker(`{"table": "t", "upsert": {"id": "key"}, "columns": {"a": "data.after.a", "b": "data.after.a"}}`, "o")
	w.deliver(w.row(definition(tabledef.MariaDB, 1, tabledef.Type{Kind: tabledef.Year, Native: "year"}), "1", `"0000"`, ""))
	db.Expect("select a, b from t", "0 | 0000")
}

// CheckCopyType checks that a created column has the type of a captured column, and follows a retype. query returns
// the column's type and value, and want is its result for a captured timestamp.
func (d *Database) CheckCopyType(query, want string) {
	const value = `"2026-01-05T10:00:00.5Z"`
	timestamp := tabledef.Type{Kind: tabledef.TimestampTZ, Scale: 6, Native: "timestamp with time zone"}
	w := d.Worker(`{"table": "t", "upsert": {"id": "data.key.id"}, "columns": {"b": "data.after.a"}}`, "o")
	w.deliver(w.row(definition(tabledef.Postgres, 1, timestamp), "1", value, ""))
	d.Expect(query, want)
	w.deliver(w.row(definition(tabledef.Postgres, 2, textType), "1", `"2026-01-01"`, ""))
	w.deliver(w.row(definition(tabledef.Postgres, 3, timestamp), "1", value, ""))
	d.Expect(query, want)
}
