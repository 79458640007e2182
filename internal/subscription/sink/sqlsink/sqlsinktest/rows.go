package sqlsinktest

import (
	"errors"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

func testUpsert(t *testing.T, db *Database) {
	w := db.Worker(Orders, "o")
	w.Write(Event{"", "a", `{"total": 1}`}, Event{"", "b", `{"total": 9007199254740993}`}, Event{"", "a", `{}`})
	db.Expect("select id, total from orders order by id", "a | 1; b | 9007199254740993")
	w.Write(Event{"Gone", "a", `{}`}, Event{"", "b", `{"total": null}`})
	w.Write()
	db.Expect("select id, total from orders", "b | null")
	if w.Reload(); string(w.Row.Cursor) != "at 5" || w.Row.Counter != 3 {
		t.Errorf("got cursor %q and counter %d", w.Row.Cursor, w.Row.Counter)
	}
}

func testDeleteAndInsertInBatch(_ *testing.T, db *Database) {
	w := db.Worker(Orders, "o")
	w.Write(Event{"", "a", `{"total": 1}`}, Event{"Gone", "a", `{}`}, Event{"", "a", `{}`},
		Event{"", "b", `{"total": 2}`}, Event{"", "c", `{"total": 3}`})
	w.Write(Event{"Gone", "b", `{}`}, Event{"", "b", `{}`}, Event{"", "c", `{"total": 4}`}, Event{"Gone", "c", `{}`})
	db.Expect("select id, total from orders order by id", "a | null; b | null")
}

// testFailedBatch checks that nothing of a failed batch is written, whether the database or the sink rejects it.
func testFailedBatch(t *testing.T, db *Database) {
	db.Exec("create table orders (id int primary key, total int, constraint positive check (total > 0))")
	w := db.Worker(`{"table": "orders", "upsert": {"id": {"value": "key", "type": "int"}}, "columns": "data",
		"delete": "type == \"Gone\""}`, "o")
	w.Write(Event{"", "1", `{"total": 1}`})
	for _, bad := range []Event{{"", "2", `{"total": -1}`}, {"", "002", `{"total": 1}`}, {"", "2", `{"": 1}`}} {
		var f *subscription.Failure
		if err := w.Try(Event{"Gone", "1", `{}`}, bad); !errors.As(err, &f) || f.Fault != subscription.FaultEvent {
			t.Errorf("%s: got %#v, want FaultEvent", bad, err)
		}
		w.Write()
		db.Expect("select id, total from orders", "1 | 1")
	}
}

// testDeletedStreams checks that a tombstone deletes all rows of its stream and no others.
func testDeletedStreams(_ *testing.T, db *Database) {
	lines := db.Worker(`{"table": "items", "upsert": {"id": {"value": "key", "type": "int"}, "line": "data.line"},
		"columns": {"n": "data.n"}}`, "items")
	for _, w := range []*Worker{lines, db.Worker(`{"table": "log"}`, "log")} {
		w.Write(Event{"gesta.deleted", "1", ""}) // the table may not exist yet
		w.Write(Event{"A", "1", `{"line": 1, "n": 1}`}, Event{"A", "1", `{"line": 2, "n": 2}`},
			Event{"A", "2", `{"line": 1, "n": 3}`})
		w.Write(Event{"A", "1", `{"line": 3, "n": 4}`}, Event{"gesta.deleted", "1", ""},
			Event{"A", "1", `{"line": 2, "n": 5}`}, Event{"A", "2", `{"line": 2, "n": 6}`})
		w.Write(Event{"gesta.deleted", "none", ""})
	}
	db.Expect("select id, line, n from items order by n", "2 | 1 | 3; 1 | 2 | 5; 2 | 2 | 6")
	db.Expect("select revision, type from log order by 1", "4 | A; 6 | gesta.deleted; 7 | A; 8 | A; 9 | gesta.deleted")
}

// testRecreatedStream checks that a row is written again after its stream's deletion in the same batch, even if a
// constraint makes the sink look up which rows exist.
func testRecreatedStream(_ *testing.T, db *Database) {
	db.Exec("create table items (id varchar(9), line int, n int check (n > 0), primary key (id, line))")
	w := db.Worker(`{"table": "items", "upsert": {"id": "key", "line": "int(data.line)"}, "columns": {"n": "data.n"}}`, "o")
	w.Write(Event{"", "a", `{"line": 1, "n": 1}`})
	w.Write(Event{"gesta.deleted", "a", ""}, Event{"", "a", `{"line": 1, "n": 2}`})
	db.Expect("select id, line, n from items", "a | 1 | 2")
}

// testCapturedRows checks that a value that a change lists as unchanged is preserved, even in a NOT NULL column.
func testCapturedRows(_ *testing.T, db *Database) {
	db.Exec("create table existing (id int primary key, notes text not null, total int not null)")
	for _, table := range []string{"created", "existing"} {
		w := db.Worker(CopyTo(table), table)
		w.Write(Event{"TableTruncated", "", `{"table": "public.orders"}`})
		w.Write(Event{"RowRead", "7", `{"key": {"id": 7}, "after": {"id": 7, "notes": "long", "total": 1}}`},
			Event{"RowInserted", "8", `{"key": {"id": 8}, "after": {"id": 8, "notes": "longer", "total": 1}}`},
			Event{"RowUpdated", "8", `{"key": {"id": 8}, "after": {"id": 8, "total": 2}, "unchanged": ["notes"]}`})
		w.Write(Event{"RowUpdated", "7", `{"key": {"id": 7}, "after": {"id": 7, "total": 3}, "unchanged": ["notes"]}`},
			Event{"gesta.refused", "9", `{"key": {"id": 9}, "reason": "too large"}`})
		db.Expect("select id, notes, total from "+table+" order by id", "7 | long | 3; 8 | longer | 2")
	}
}

func testVersion(t *testing.T, db *Database) {
	const mapping = `{"table": "t", "upsert": {"id": "data.id", "part": "data.part"}, "version": "v",
		"columns": {"v": "data.v", "a": "data.a", "b": "data.b"}, "delete": "type == \"Gone\""}`
	row := func(typ, fields string) Event { return Event{typ, "", `{"id": "x", "part": 1, ` + fields + `}`} }
	one, two := db.Worker(mapping, "o"), NewWorker(t, db.Sink(mapping), subscription.Lane{Subscription: "o", Shard: 2})
	one.Write(row("", `"v": 5, "a": 1`))
	two.Write(row("", `"v": 4, "a": 2, "b": 2`), row("", `"v": 6, "b": 3`))
	db.Expect("select v, a, b from t", "6 | 1 | 3")
	one.Write(row("Gone", `"v": 8`))
	two.Write(row("", `"v": 7, "a": 1`)) // older than the deletion
	db.Expect("select * from t", "")
	db.Expect("select count(*) from gesta_deleted where version = '8'", "1")
	two.Write(row("", `"v": 8, "a": 9`))
	db.Expect("select v, a, b from t", "8 | 9 | null")
	db.Expect("select count(*) from gesta_deleted where version = '8'", "0")
	WantFailure(t, one.Try(row("", `"a": 9`)), subscription.FaultEvent, "")

	// Times are stored in microseconds. In a tie, the later event wins.
	byTime := db.Worker(`{"table": "r", "upsert": {"id": "key"}, "columns": {"a": "data.a"}, "version": "recorded"}`, "r")
	byTime.Write(Event{"", "k", `{"a": 1}`})
	byTime.Write(Event{"", "k", `{"a": 2}`})
	db.Expect("select a from r", "2")
	byTime.Offset += uint64(time.Hour)
	byTime.Write(Event{"", "k", `{"a": 3}`})
	byTime.Offset = 0
	byTime.Write(Event{"", "k", `{"a": 4}`})
	db.Expect("select a from r", "3")
}
