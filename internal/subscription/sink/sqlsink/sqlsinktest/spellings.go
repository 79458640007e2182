package sqlsinktest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
)

// KeyType describes the stream keys that a type of key column merges.
type KeyType struct {
	Type string
	// Alike lists keys that must not be reported. The column makes Other equal to the first of them.
	Alike []string
	Other string
}

// The keys of types that several databases have.
var (
	LowerUUIDs = []string{"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "00000000-0000-0000-0000-000000000001"}
	UpperUUIDs = []string{strings.ToUpper(LowerUUIDs[0]), LowerUUIDs[1]}
	Times      = []string{"2026-01-31T12:00:00.120Z", "2026-02-01T00:00:00.123Z"}
)

func keyedBy(table, upsert string) string {
	return `{"table": "` + table + `", "upsert": ` + upsert + `, "columns": {"v": "data.v"}}`
}

func (d *Database) expectMergedKeys(sink Sink, subject string, want bool) {
	d.T.Helper()
	if got := sink.MergedKeys(); (got != "") != want {
		d.T.Errorf("%s: got the report %q, want one: %t", subject, got, want)
	}
}

// CheckMergedKeys checks that a sink reports the key that merges two streams, but not the earlier ones.
func (d *Database) CheckMergedKeys(types ...KeyType) {
	for i, k := range types {
		table := fmt.Sprint("keyed", i)
		d.Exec("create table " + table + " (id " + k.Type + " primary key, v int)")
		sink := d.Sink(keyedBy(table, `{"id": "key"}`))
		w := NewWorker(d.T, sink, Lane(table))
		for _, key := range k.Alike {
			w.Write(Event{"", key, `{"v": 1}`})
		}
		d.expectMergedKeys(sink, fmt.Sprint(k.Type, k.Alike), false)
		w.Write(Event{"", k.Other, `{"v": 2}`})
		d.Expect("select count(*) from "+table, fmt.Sprint(len(k.Alike)))
		d.expectMergedKeys(sink, k.Type+" with "+k.Other, true)
	}
}

// CheckKeyReport checks that a type of key column merges the keys and that a sink reports it, or neither.
func (d *Database) CheckKeyReport(typ string, keys []string, merged bool) {
	table := "keyed_" + typ
	d.Exec("create table " + table + " (id " + typ + " primary key, v int)")
	sink := d.Sink(keyedBy(table, `{"id": "key"}`))
	w := NewWorker(d.T, sink, Lane(table))
	for _, key := range keys {
		w.Write(Event{"", key, `{"v": 1}`})
	}
	rows := len(keys)
	if merged {
		rows = 1
	}
	d.Expect("select count(*) from "+table, fmt.Sprint(rows))
	d.expectMergedKeys(sink, typ, merged)
}

func testMergedKeys(t *testing.T, db *Database) {
	mapping := keyedBy("orders", `{"id": "int(key)"}`)
	seven := Event{"", "7", `{"v": 1}`}
	live := db.Sink(mapping)
	w := NewWorker(t, live, Lane("o"))
	w.Advance(seven, Event{"", "1000", `{"v": 1}`}, Event{"gesta.deleted", "other", ""})
	db.expectMergedKeys(live, "plain integers", false)

	// Another node learns of the earlier keys from the database.
	other := db.Sink(mapping)
	NewWorker(t, other, subscription.Lane{Subscription: "o", Shard: 2}).Write(Event{"gesta.deleted", "007", ""})
	db.Expect("select id from orders", "1000")
	db.expectMergedKeys(other, "the tombstone of 007", true)
	w.Reload()
	db.expectMergedKeys(live, "after a restart", true)

	// A rebuild replaces the records.
	for i, key := range []string{"8", "07"} {
		name := fmt.Sprint("rebuilt", i)
		sink := db.Sink(keyedBy(name, `{"id": "int(key)"}`))
		w := NewWorker(t, sink, Lane(name))
		w.Advance(seven, Event{"", []string{"07", "8"}[i], `{"v": 1}`})
		r := db.Rebuild(keyedBy(name, `{"id": "int(key)"}`), name, name+"_rebuild")
		r.Advance(seven, Event{"", key, `{"v": 1}`})
		r.Switch()
		w.Reload()
		db.expectMergedKeys(sink, "rebuilt with "+key, key == "07")
	}

	exact := db.Sink(keyedBy("exact_keys", `{"id": "int(key)", "stream": "key"}`))
	NewWorker(t, exact, Lane("exact")).Write(seven, Event{"", "007", `{"v": 2}`})
	db.expectMergedKeys(exact, "another column has the exact key", false)
}
