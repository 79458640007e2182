package sqlsinktest

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// wantUnmatched asserts the number of rows that the batches do not match, and how many of the batches are read.
func (w *Worker) wantUnmatched(rows, read int, batches ...[]Event) {
	w.t.Helper()
	n := 0
	got, err := w.sink.(subscription.RowMatcher).UnmatchedRows(w.t.Context(), func(yield func([]subscription.Event, error) bool) {
		for _, batch := range batches {
			if n++; !yield(w.Events(batch...), nil) {
				return
			}
		}
	})
	if err != nil || got != rows || n != read {
		w.t.Errorf("got %d unmatched rows after %d batches, and error %v; want %d after %d", got, n, err, rows, read)
	}
}

// testUnmatchedRows checks that the rows which a TRUNCATE would leave behind are found, and no others.
func testUnmatchedRows(_ *testing.T, db *Database) {
	row := func(typ string, id any) Event { return Captured(typ, fmt.Sprint(id), `"n": 1`) }
	truncated := Event{"TableTruncated", "", `{"table": "public.t"}`}
	w := db.Worker(CopyTo("t"), "o")
	w.wantUnmatched(0, 0, []Event{truncated}) // the table may not exist yet
	var inserted, deleted []Event
	for id := range 1500 {
		inserted, deleted = append(inserted, row("RowInserted", id)), append(deleted, row("RowDeleted", id))
	}
	w.Write(inserted...)
	w.wantUnmatched(0, 1, append(deleted, truncated), inserted)
	w.wantUnmatched(0, 2, deleted[3:], inserted[:3], inserted)
	w.wantUnmatched(3, 2, deleted[3:], []Event{truncated, row("RowInserted", 2000), row("RowInserted", "null")})
	w.Write(deleted...)
	w.wantUnmatched(0, 0, []Event{truncated})
}

// testUnmatchedRowsWithTypedKeys uses key columns whose values the database formats differently from the events.
func testUnmatchedRowsWithTypedKeys(_ *testing.T, db *Database) {
	db.Exec("create table t (at timestamp(3), price decimal(8,3), code char(4), n int, primary key (at, price, code))")
	w := db.Worker(`{"table": "t", "upsert": {"at": "timestamp(data.key.at)", "price": "data.key.price", "code": "data.key.code"},
		"columns": {"n": "1"}}`, "o")
	row := func(code string) Event {
		return Event{"RowRead", code, `{"key": {"at": "2026-01-02T03:04:05.5Z", "price": 1.50, "code": "` + code + `"}}`}
	}
	w.Write(row("a"), row("b"))
	w.wantUnmatched(1, 1, []Event{row("a")})
	w.wantUnmatched(0, 1, []Event{row("a"), row("b")})
}
