package sqlsinktest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// itemsTo returns a table mapping with one row per item of an order.
func itemsTo(table string) string {
	return `{"table": "` + table + `", "split": "data.items", "delete": "type == \"Gone\"",
		"upsert": {"parent": "key", "item": {"value": "item.id", "type": "int"}},
		"columns": {"n": {"value": "item.n", "type": "int"}, "shared": {"value": "data.shared", "type": "int"}}}`
}

// itemModel is the expected content of the table of itemsTo, by parent and item. It applies events one at a time.
type itemModel map[string]map[int]*itemRow

// itemRow holds the values of a row. foreign is a column that the sink does not write. An empty string is NULL.
type itemRow struct{ n, shared, foreign string }

// next returns a random event and applies it.
func (m itemModel) next(r *rand.Rand) Event {
	parent := fmt.Sprint("p", r.IntN(3))
	if r.IntN(4) == 0 {
		e := []Event{{"Paid", parent, `{"shared": 1}`}, {"Gone", parent, `{}`}, {"Gone", parent, `{"items": [{"id": 1}]}`},
			{"gesta.deleted", parent, ""}, {"", parent, `{"items": []}`}, {"", parent, `{"items": null}`}}[r.IntN(6)]
		if e[0] != "Paid" {
			delete(m, parent)
		}
		return e
	}
	optional := func(name string) (value, member string) {
		if r.IntN(3) == 0 {
			return "", ""
		}
		value = fmt.Sprint(r.IntN(100))
		return value, fmt.Sprintf(", %q: %s", name, value)
	}
	shared, sharedMember := optional("shared")
	rows := map[int]*itemRow{}
	var items []string
	for _, id := range r.Perm(5)[:1+r.IntN(5)] {
		row := cmp.Or(m[parent][id], &itemRow{})
		n, member := optional("n")
		row.n, row.shared, rows[id] = n, cmp.Or(shared, row.shared), row
		items = append(items, fmt.Sprintf(`{"id": %d%s}`, id, member))
	}
	m[parent] = rows
	return Event{"", parent, `{"items": [` + strings.Join(items, ", ") + "]" + sharedMember + "}"}
}

// String returns the rows in the form of Rows.
func (m itemModel) String() string {
	var lines []string
	for _, parent := range slices.Sorted(maps.Keys(m)) {
		for _, id := range slices.Sorted(maps.Keys(m[parent])) {
			row := m[parent][id]
			lines = append(lines, fmt.Sprintf("%s | %d | %s | %s | %s",
				parent, id, cmp.Or(row.n, "null"), cmp.Or(row.shared, "null"), cmp.Or(row.foreign, "null")))
		}
	}
	return strings.Join(lines, "; ")
}

// testSplitMatchesModel checks that random batches, and a rebuild from a single batch, give the same table as applying
// the events one at a time. A row that stays in its list must keep the value that another writer gave it.
func testSplitMatchesModel(t *testing.T, db *Database) {
	db.Exec(`create table existing (item int not null, parent varchar(9) not null, n int check (n >= 0), shared int,
		other int, primary key (item, parent))`)
	for seed, table := range []string{"created", "existing"} {
		r, model, w := rand.New(rand.NewPCG(1, uint64(seed))), itemModel{}, db.Worker(itemsTo(table), table)
		if table == "created" {
			db.Exec("alter table created add column other int")
		}
		query := "select parent, item, n, shared, other from " + table + " order by parent, item"
		var history []Event
		for round := 0; round < 30 && !t.Failed(); round++ {
			from := len(history)
			for range 1 + r.IntN(6) {
				history = append(history, model.next(r))
			}
			w.Advance(history[from:]...)
			if db.Expect(query, model.String()); t.Failed() {
				t.Logf("after the batch %q", history[from:])
			}
			db.Exec(fmt.Sprint("update ", table, " set other = ", round))
			for _, rows := range model {
				for _, row := range rows {
					row.foreign = fmt.Sprint(round)
				}
			}
		}
		db.Exec("update "+table+" set n = 100", "insert into "+table+" (parent, item) values ('p0', 9)")
		rebuild := db.Rebuild(itemsTo(table), table, table+"_rebuild")
		rebuild.Advance(history...)
		rebuild.Switch()
		db.Expect(query, model.String())
	}
}

// testSplitRejectsLists checks that an invalid list is rejected as a whole, even if a later one replaces it.
func testSplitRejectsLists(t *testing.T, db *Database) {
	w := db.Worker(itemsTo("items"), "items")
	good := Event{"", "a", `{"items": [{"id": 1, "n": 1}]}`}
	w.Write(good)
	for items, want := range map[string]string{
		`[{"id": 2}, {"id": 2.0}]`: "two items have the key",
		`[{"id": 2}, {"n": 2}]`:    "no value for this key column",
		`{"id": 2}`:                "must return a list",
		`"none"`:                   "must return a list",
	} {
		f := WantFailure(t, w.Try(Event{"", "a", `{"items": ` + items + `}`}, good), subscription.FaultEvent, "")
		if !strings.Contains(f.Message, want) {
			t.Errorf("%s: got %q, want %q", items, f.Message, want)
		}
	}
	db.Expect("select parent, item, n from items", "a | 1 | 1")
}

// testSplitVariants checks keys of several columns, index, a delete condition on items, and columns from item fields.
func testSplitVariants(t *testing.T, db *Database) {
	const byIndex = `{"table": "by_index", "split": "data.items", "delete": "item.n == 0", "columns": {"n": "item.n"},
		"upsert": {"t": "topic", "parent": "key", "line": "index + 1", "sku": "item.sku"}}`
	const byFields = `{"table": "by_fields", "split": "data.items", "columns": "item",
		"upsert": {"parent": "data.id", "line": "index"}}`
	events := []Event{
		{"", "a", `{"id": 1, "items": []}`}, // the table may not exist yet
		{"", "a", `{"id": 1, "items": [{"sku": "x", "n": 1, "note": "gift"}, {"sku": "x", "n": 2}, {"sku": "y", "n": 3}]}`},
		{"", "b", `{"id": 2, "items": [{"sku": "x", "n": 4}]}`},
		{"Paid", "a", `{}`},
		{"", "a", `{"id": 1, "items": [{"sku": "x", "n": 5}, {"sku": "x", "n": 0}, {"sku": "z", "n": 6}]}`},
	}
	for name, mapping := range map[string]string{"index": byIndex, "fields": byFields} {
		if err := db.Sink(mapping).Reach(t.Context()); err != nil {
			t.Error(err)
		}
		w := db.Worker(mapping, name)
		for _, e := range events {
			w.Write(e)
		}
		only := func(yield func([]subscription.Event, error) bool) { yield(w.Events(events[3:]...), nil) }
		if n, err := db.Sink(mapping).(subscription.RowMatcher).UnmatchedRows(t.Context(), only); n != 1 || err != nil {
			t.Errorf("%s: UnmatchedRows returned %d, %v; want the row of b", name, n, err)
		}
	}
	db.Expect("select parent, line, sku, n from by_index order by 1, 2", "a | 1 | x | 5; a | 3 | z | 6; b | 1 | x | 4")
	db.Expect("select parent, line, n, note from by_fields order by 1, 2",
		"1 | 0 | 5 | null; 1 | 1 | 0 | null; 1 | 2 | 6 | null; 2 | 0 | 4 | null")
}

// testSplitFieldsKeepOtherColumns checks that an item resets the fields of the row's earlier item, but no other column.
func testSplitFieldsKeepOtherColumns(_ *testing.T, db *Database) {
	list := func(items string) Event { return Event{"", "a", "[" + items + "]"} }
	gift, plain := list(`{"n": 2, "note": "gift"}, {"n": 3}`), list(`{}`)
	for table, check := range map[string]string{"plain": "", "checked": "check (n > 0)"} {
		db.Exec("create table " + table + " (parent varchar(9), line int, n int not null default 1 " + check +
			", note varchar(9), other int, primary key (parent, line))")
		mapping := `{"table": "` + table + `", "split": "data", "columns": "item", "upsert": {"parent": "key", "line": "index"}}`
		expect := func(want string) { db.Expect("select line, n, note, other from "+table+" order by 1", want) }
		db.Worker(mapping, table).Advance(gift)
		db.Exec("update " + table + " set other = 7")
		w := db.Worker(mapping, table) // a new sink
		w.Advance(plain)
		expect("0 | 1 | null | 7")
		w.Advance(gift, list(`{"n": 4}`))
		expect("0 | 4 | null | 7")

		w.Advance(gift)
		db.Exec("delete from gesta_cursors where shard = 0") // as an older release leaves it
		db.Worker(mapping, table).Advance(plain)
		expect("0 | 1 | null | null")

		db.Exec("update " + table + " set other = 8")
		r := db.Rebuild(mapping, table, table+"_rebuild")
		r.Advance(plain, gift)
		r.Switch()
		db.Worker(mapping, table).Advance(plain)
		expect("0 | 1 | null | 8")
	}
}

// testLongestList checks that a list of the maximum length fits into the database's statements.
func testLongestList(t *testing.T, db *Database) {
	if testing.Short() {
		t.Skip("writes many rows")
	}
	w := db.Worker(`{"table": "t", "split": "data", "upsert": {"parent": "key", "line": "index"}}`, "t")
	list := func(n int) Event { return Event{"", "a", "[0" + strings.Repeat(",0", n-1) + "]"} }
	w.Write(list(10_000))
	WantFailure(t, w.Try(list(10_001)), subscription.FaultEvent, "")
	w.Write(list(2))
	db.Expect("select count(*) from t", "2")
}
