package mirrortest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

func testRows(db *Database) {
	w, t := db.Mirror(defaults), Define("odd `\"name'", 2, Column("k", Varchar), Column(`n"?`, Integer), Column("doc", JSON))
	t.KeyPrefix = "odd/"
	events, want := []Event{Defined(t)}, []string(nil)
	for _, key := range []string{`"a"`, `"A"`, `"a "`, `"á"`, `""`, `"a/b%"`, `"\t\\N\n"`} {
		events, want = append(events, Read(t, key, "1", JSONNull)), append(want, key+", 1, "+JSONNull)
	}
	for n := 2; n < 200; n++ { // enough for a bulk path
		events, want = append(events, Read(t, `"a"`, fmt.Sprint(n), "null")), append(want, fmt.Sprintf(`"a", %d, null`, n))
	}
	w.Write(events...)
	w.Expect(t, slices.Clone(want)...)
	w.Write(Deleted(t, `"a"`, "1"), Deleted(t, `"\t\\N\n"`, "1"))
	w.Write(events[1:]...) // a second snapshot, of which only the middle exists
	w.Write(Erased(t, "odd/a%2Fb%25/1"), Erased(t, "odd"), Erased(t, "odd/a/01"), Erased(t, "odd/a/x"))
	w.Expect(t, slices.Delete(want, 5, 6)...)

	first := db.Append(Inserted(t, `"gone"`, "1", "1"))
	second := db.Append(Inserted(t, `"stays"`, "1", `"null"`), Truncated(t))
	w.must(w.Deliver(slices.Concat(first, second)))
	w.Expect(t, `"stays", 1, "null"`)
}

func testUnchangedValues(db *Database) {
	t := Define("docs", 1, Column("id", Integer), Column("n", Integer), tabledef.Column{Name: "big", Type: Bytea, NotNull: true})
	w := db.Mirror(defaults)
	w.Write(Defined(t), Read(t, "1", "1", `"\\x00ff"`))
	w.Write(Updated(t, "1", "2", Unchanged), Updated(t, "2", "2", Unchanged)) // row 2 precedes its snapshot
	w.must(w.Load())
	if got := w.Sink.Postponed(w.Lane); len(got) != 1 || !strings.Contains(got[0].Cause.Error(), "resync") {
		db.T.Fatalf("the status is %v, want the row that lacks a value", got)
	}
	w.Write(Read(t, "2", Unchanged, `"\\x"`))
	if got := w.Sink.Postponed(w.Lane); len(got) != 0 {
		db.T.Fatalf("the status is %v after the snapshot", got)
	}
	w.Expect(t, `1, 2, "\\x00ff"`, `2, 2, "\\x"`)
	w.ExpectColumns(t, "id!, n, big!")
	w.Write(Deleted(t, "1"), Inserted(t, "3", "3", Unchanged))
	w.Write(Inserted(t, "4", "4", Unchanged), Deleted(t, "2"))
	w.Expect(t, `3, 3, "\\x00ff"`, `4, 4, "\\x"`)
}

// An array of documents is stored as a list, unless the column is an array that can hold the exact value.
func testAmbiguousArray(db *Database) {
	t := Define("shapes", 1, Column("id", Integer), Column("docs", tabledef.Type{Kind: tabledef.Array, Native: "jsonb[]", Element: &JSON}))
	w, e := db.Mirror(defaults), Read(t, "1", "[null]")
	e.Metadata = map[string]string{tabledef.MetadataColumnText: `{"docs": "{\"null\"}"}`}
	w.Write(Defined(t), e)
	table, err := w.describe(t)
	if w.must(err); table.Column("docs").Array {
		w.Expect(t, `1, "{\"null\"}"`)
	} else {
		w.Expect(t, "1, [null]")
	}
}

func testTableWithoutKey(db *Database) {
	point := tabledef.Type{Kind: tabledef.Other, Native: "point"}
	t := Define("visits", 0, Column("who", Text), Column("doc", tabledef.Type{Kind: tabledef.JSON, Native: "json"}), Column("at", point))
	w, a := db.Mirror(defaults), []string{`"a"`, `{"b":1}`, `"(1,2)"`}
	w.Write(Defined(t), Read(t, a...), Read(t, a...), Read(t, a...), Read(t, `"A"`, a[1], a[2]),
		Read(t, "null", "null", "null"), Read(t, "null", JSONNull, "null"), Read(t, `""`, "null", "null"))
	w.Write(Deleted(t, a...), Change(t, "RowUpdated", a, []string{`"b"`, "1", "null"}), Deleted(t, "null", JSONNull, "null"),
		Deleted(t, `"absent"`, "null", "null"))
	want := []string{`"a", {"b":1}, "(1,2)"`, `"A", {"b":1}, "(1,2)"`, `"b", 1, null`, "null, null, null", `"", null, null`}
	w.Expect(t, want...)
	w.must(w.Deliver(db.Events))
	w.Expect(t, want...)
	db.Exec("delete from visits")
	w.must(w.Load())
	w.must(w.Deliver(db.Events))
	w.Expect(t, want...)
	w.Write(Inserted(t, a...), Truncated(t), Inserted(t, "null", "2", "null"))
	w.Expect(t, "null, 2, null")
	w.ExpectFailure(subscription.FaultEvent, "", Event{Table: t, Type: "RowDeleted", Data: `{"key":{},"before":{}}`})
	w.Write(Erased(t, ""))
	w.Expect(t)
}

func testInvalidEvents(db *Database) {
	w, t, other := db.Mirror(defaults), notes(), Define("other", 1, Column("id", Integer))
	w.Write(Defined(t), Defined(other))
	valid := Inserted(other, "1")
	w.ExpectFailure(subscription.FaultEvent, "", valid, Event{Type: "RowRead", Data: `{"key":{"id":1},"after":{"id":1}}`})
	w.ExpectFailure(subscription.FaultEvent, "x", valid, Event{Table: t, Type: "RowRead", Data: `{"key":{"id":1},"after":{"id":1,"x":2}}`})
	for _, data := range []string{"", "[]", `{"after":{"id":1`, `{"after":7}`, `{"key":{"id":1}}`} {
		w.ExpectFailure(subscription.FaultEvent, "", valid, Event{Table: t, Type: "RowRead", Data: data})
	}
	w.ExpectFailure(subscription.FaultSink, "id", Defined(Define("future", 1, Column("id", tabledef.Type{Kind: "tensor"}))))
	w.Write(Event{Type: "OrderPlaced", Data: "{}"})
	w.Expect(other)
}

func testExistingTable(db *Database) {
	db.Exec("create table seats (id integer primary key, seat integer not null unique, big text, own text, price decimal(12,2))",
		"create table unkeyed (id integer)")
	w := db.Mirror(defaults)
	t := Define("seats", 1, Column("id", Integer), Column("seat", Bigint), Column("big", Text), Column("price", Numeric))
	w.Write(Defined(t), Read(t, "1", "1", `"a"`, "1.25"), Read(t, "2", "2", `"b"`, "null"))
	db.Exec("update seats set own = 'mine'")
	w.Write(Updated(t, "1", "2", Unchanged, "1.25"), Updated(t, "2", "1", `"c"`, "null"), Inserted(t, "3", "3", "null", "null"))
	db.Expect("select id, seat, big, own from seats order by id", "1 | 2 | a | mine; 2 | 1 | c | mine; 3 | 3 | null | null")
	w.ExpectFailure(subscription.FaultEvent, "seat", Deleted(t, "1"), Inserted(t, "4", "null", "null", "null"))
	w.ExpectFailure(subscription.FaultSink, "own", Defined(Next(t, func(t *tabledef.Table) { t.Columns[2].Name = "own" })))
	w.ExpectFailure(subscription.FaultSink, "", Defined(Define("unkeyed", 1, Column("id", Integer))))
	db.Expect("select count(*) from seats", "3")
	added := Next(t, func(t *tabledef.Table) { t.Columns = append(t.Columns, Column("own", Text)) })
	w.ExpectFailure(subscription.FaultSink, "own", Defined(added))
}
