package sqlsinktest

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// testJSONNull checks that a null is the JSON value in a JSON column that does not accept NULL, and NULL elsewhere.
func testJSONNull(t *testing.T, db *Database) {
	db.Exec(`create table settings (id int primary key, a json not null, b json not null default ('{}'), c json,
		n int not null)`)
	w := db.Worker(CopyTo("settings"), "o")
	w.Write(Captured("RowRead", "1", `"a": null, "b": null, "c": null, "n": 1`),
		Captured("RowRead", "2", `"a": [1], "b": [2], "c": [3], "n": 2`))
	w.Write(Captured("RowUpdated", "2", `"a": null, "c": null, "n": 2`))
	db.Expect("select id, a, b from settings where a is not null and b is not null and c is null order by id",
		"1 | null | null; 2 | null | [2]")
	var f *subscription.Failure
	if err := w.Try(Captured("RowUpdated", "2", `"n": null`)); !errors.As(err, &f) || f.Column != "n" {
		t.Errorf("got %#v, want a failure for column n", err)
	}
}

// CheckDroppedNotNull checks that a null is NULL again as soon as the statement alter has made the JSON column
// settings.a nullable.
func (d *Database) CheckDroppedNotNull(alter string) {
	d.Exec("create table settings (id int primary key, a json not null)")
	w := d.Worker(CopyTo("settings"), "o")
	w.Write(Captured("RowInserted", "1", `"a": null`))
	d.Exec(alter)
	w.Write(Captured("RowInserted", "2", `"a": null`))
	d.Expect("select id from settings where a is null", "2")
}

// testGeneratedColumns checks that a copy with the source's definition computes its generated columns itself.
func testGeneratedColumns(_ *testing.T, db *Database) {
	db.Exec("create table t (id int primary key, n int, twice int generated always as (n * 2) stored)")
	all := []Event{Captured("RowRead", "1", `"n": 1, "twice": 2`), Captured("RowUpdated", "1", `"n": 2, "twice": 4`)}
	live := db.Worker(CopyTo("t"), "o")
	live.Advance(all[0])
	live.Advance(all[1])
	db.Expect("select n, twice from t", "2 | 4")
	db.Exec("update t set n = 9")
	r := db.Rebuild(CopyTo("t"), "o", "t_rebuild")
	r.Advance(all...)
	r.Switch()
	db.Expect("select n, twice from t", "2 | 4")
}

// testRebuildWithJSONNull checks that the shadow table of a rebuild stores a null as the live table does.
func testRebuildWithJSONNull(t *testing.T, db *Database) {
	db.Exec("create table settings (id int primary key, a json not null)")
	row := Captured("RowRead", "1", `"a": null`)
	db.Worker(CopyTo("settings"), "o").Advance(row)
	r := db.Rebuild(CopyTo("settings"), "o", "rebuild")
	r.Advance(row)
	r.Switch()
	db.Expect("select id from settings where a is not null", "1")
}
