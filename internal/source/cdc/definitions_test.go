package cdc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// documentCodec passes JSON through. The document null is ambiguous.
type documentCodec struct{ Codec }

func (documentCodec) Append(to, text []byte) []byte { return append(to, text...) }
func (documentCodec) Key(text []byte) string        { return string(text) }
func (documentCodec) CanBeAmbiguous() bool          { return true }
func (documentCodec) Ambiguous(text []byte) bool    { return string(text) == "null" }

type zeroPosition struct{}

func (zeroPosition) String() string  { return "" }
func (zeroPosition) Time() time.Time { return time.Time{} }

// testFeed is a source of all tables, whose log is a list of batches.
type testFeed struct {
	t      *testing.T
	limits limits.Limits
	spec   *resource.Source
	db     *Database
	events *Events
	defs   *Definitions
	queue  *Queue
	log    []source.Batch
}

func newTestFeed(t *testing.T) *testFeed {
	f := &testFeed{t: t, limits: limits.Default(), spec: &resource.Source{Topic: "shop.{table}", Postgres: &resource.PostgresSource{Tables: []string{"*.*"}}}}
	f.db = &Database{Tables: []string{"*.*"}, Excluded: []string{"a.secret"}, Split: resource.SplitTable, DefaultSchema: "public", Codec: func(*Column) Codec { return documentCodec{} }}
	f.open()
	return f
}

// open starts a new feed, which knows only the definitions in the log.
func (f *testFeed) open() {
	at := source.Environment{Name: "shop", Limits: &f.limits, Definitions: func(context.Context) (all []*tabledef.Table, err error) {
		data, _ := json.Marshal(f.written())
		err = json.Unmarshal(data, &all)
		return all, err
	}}
	var err error
	if f.defs, err = LoadDefinitions(f.t.Context(), at, tabledef.Postgres, f.spec.Selector("", false)); err != nil {
		f.t.Fatal(err)
	}
	f.events, f.queue = NewEvents(f.spec, f.db), NewQueue()
	f.queue.SetDefinitions(f.defs)
}

func (f *testFeed) written() (all []*tabledef.Table) {
	for _, b := range f.log {
		all = append(all, b.Tables...)
	}
	return all
}

func (f *testFeed) try(b source.Batch) error {
	_, err := f.queue.Put(f.t.Context(), b, 0)
	for b, ok, _ := f.queue.first(); ok; b, ok, _ = f.queue.first() {
		f.log = append(f.log, b)
	}
	return err
}

func (f *testFeed) put(b source.Batch) {
	f.t.Helper()
	if err := f.try(b); err != nil {
		f.t.Fatal(err)
	}
}

func (f *testFeed) insert(to []source.Event, rel *Relation) []source.Event {
	row := slices.Repeat([]Cell{{Kind: Text, Text: []byte("1")}}, len(rel.Columns))
	return f.events.Append(to, &Change{Op: Insert, Relation: rel, New: row}, zeroPosition{})
}

// relation returns a table whose key is its first column.
func relation(name string, columns ...string) *Relation {
	rel := &Relation{}
	rel.Schema, rel.Table = resource.SplitTable(name)
	for i, name := range columns {
		rel.Columns = append(rel.Columns, Column{Name: name, Key: i == 0, SQLType: tabledef.Type{Kind: tabledef.JSON, Labels: []string{}}})
	}
	return rel
}

func columnIDs(t *tabledef.Table) (ids []int) {
	for _, c := range t.Columns {
		ids = append(ids, c.ID)
	}
	return ids
}

// Column IDs follow random migrations, across restarts, and a definition is written only for a change.
func TestColumnIDsFollowMigrations(t *testing.T) {
	for seed := range uint64(40) {
		random, f, numbered := rand.New(rand.NewPCG(seed, 0)), newTestFeed(t), seed%2 == 0
		rel, ids, lastID := relation("a", "id", "x", "y"), []int{1, 2, 3}, 3
		for version := 1; version <= 30; version++ {
			for i := range rel.Columns {
				if numbered {
					rel.ID, rel.Columns[i].Number, rel.Columns[i].Formerly = 7, 100+ids[i], ""
				}
			}
			for range 2 {
				same := *rel
				f.put(source.Batch{Events: f.insert(f.insert(nil, rel), &same)})
				if random.IntN(3) == 0 {
					f.open()
				}
			}
			all := f.written()
			got := all[len(all)-1]
			if len(all) != version || got.Version != uint64(version) || !slices.Equal(columnIDs(got), ids) || (got.Previous == nil) != (version == 1) {
				t.Fatalf("seed %d: %d definitions, the last is %+v; want version %d with IDs %v", seed, len(all), got, version, ids)
			}
			next := *rel
			rel, next.Columns = &next, slices.Clone(next.Columns)
			for i := range rel.Columns {
				rel.Columns[i].Formerly = ""
			}
			i, name := random.IntN(len(ids)), fmt.Sprint("c", version)
			c, first := &rel.Columns[i], &rel.Columns[0]
			add := func(name string) {
				lastID++
				rel.Columns, ids = append(rel.Columns, relation("a", "id", name).Columns[1]), append(ids, lastID)
			}
			switch step := random.IntN(6); {
			case step == 0:
				c.SQLType.Native = name
			case step == 1: // rename, and reuse the name
				c.Name, c.Formerly = name, c.Name
				add(c.Formerly)
			case step == 2 && i > 0: // swap names
				c.Name, c.Formerly, first.Name, first.Formerly = first.Name, c.Name, c.Name, first.Name
			case step <= 4 && i > 0: // drop, and possibly add again
				name := c.Name
				rel.Columns, ids = slices.Delete(rel.Columns, i, i+1), slices.Delete(ids, i, i+1)
				if step == 4 && numbered {
					add(name)
				}
			default:
				add(name)
			}
		}
	}
}

func TestDroppedAndRecreatedTable(t *testing.T) {
	f, rel := newTestFeed(t), relation("a", "x", "secret", "y")
	rel.ID, rel.Columns[2].Key, rel.KeyOrder, rel.Columns[0].Number, rel.Columns[2].Number = 1, true, []string{"y", "x"}, 1, 3
	f.put(source.Batch{Tables: []*tabledef.Table{f.events.Shape(rel), nil, f.events.Dropped("public", "unknown")}})
	if got := f.defs.Live(); len(got) != 1 || got[0].Index("secret") >= 0 || !slices.Equal(got[0].Key, rel.KeyOrder) || !got[0].DefaultSchema {
		t.Fatalf("live tables: %+v", got)
	}
	again := relation("a", "y", "z")
	again.ID, again.Columns[0].Number, again.Columns[1].Number = 2, 1, 3
	dropped := f.events.Dropped("public", "a")
	f.put(source.Batch{Tables: []*tabledef.Table{dropped, dropped}, Events: f.insert(nil, again)})
	if all := f.written(); len(all) != 3 || !all[1].Dropped || all[2].Dropped || all[2].Version != 3 || !slices.Equal(columnIDs(all[2]), []int{2, 3}) {
		t.Errorf("definitions: %+v", all)
	}
}

func TestTablesCannotShareATopic(t *testing.T) {
	var stop *source.StopError
	for _, other := range []string{"Orders", "sales.orders", "x." + strings.Repeat("x", 200)} {
		f, a, b := newTestFeed(t), relation("orders", "id"), relation(other, "id")
		if err := f.db.CheckTopics(f.spec, []*Relation{a, a, b}); !errors.As(err, &stop) {
			t.Errorf("CheckTopics with %s: %v", other, err)
		}
		if err := f.try(source.Batch{Events: f.insert(f.insert(nil, a), b)}); !errors.As(err, &stop) || f.try(source.Batch{}) == nil {
			t.Errorf("%s in the same commit: %v", other, err)
		}
		f.open()
		f.put(source.Batch{Events: f.insert(nil, a)})
		f.open()
		if err := f.try(source.Batch{Events: f.insert(nil, b)}); !errors.As(err, &stop) {
			t.Errorf("%s after a restart: %v", other, err)
		}
	}
	f := newTestFeed(t)
	f.put(source.Batch{Events: f.insert(nil, relation("orders", "id"))})
	f.put(source.Batch{Tables: []*tabledef.Table{f.events.Dropped("public", "orders")}, Events: f.insert(nil, relation("Orders", "id"))})
}

// One transaction changes 500 tables, twice each with a migration in between. Some have 1,600 columns.
func TestLargeTransactionFitsCommitLimits(t *testing.T) {
	f := newTestFeed(t)
	f.limits.CommitEvents, f.limits.CommitBytes = 700, 1<<20
	f.open()
	var splitter Splitter
	var events []source.Event
	for i := range 1000 {
		columns := make([]string, 2+i/500)
		if i%50 == 0 {
			columns = make([]string, 1599+i/500)
		}
		for n := range columns {
			columns[n] = fmt.Sprint("column_", n)
		}
		before := len(events)
		events = f.insert(events, relation(fmt.Sprint("t", i%500), columns...))
		if split := splitter.Split(events, before, f.defs.bounds); split != (i == 500) {
			t.Fatalf("change %d: split = %v", i, split)
		} else if split {
			f.put(source.Batch{Events: events[:before]})
			events = events[before:]
		}
	}
	f.put(source.Batch{Events: events})
	latest := map[string]*tabledef.Table{}
	for _, b := range f.log {
		size := TotalSize(b.Events)
		for _, table := range b.Tables {
			data, _ := json.Marshal([]*tabledef.Table{table, table.Previous})
			latest[table.Topic], size = table, size+len(data)
		}
		if !f.defs.bounds.fit(len(b.Tables)+len(b.Events), size) {
			t.Errorf("a commit has %d definitions, %d events and %d bytes", len(b.Tables), len(b.Events), size)
		}
		for _, e := range b.Events {
			if latest[e.Topic] == nil || !sameShape(latest[e.Topic], e.Table) {
				t.Fatalf("a row of %s does not follow its definition", e.Topic)
			}
		}
	}
}

func TestColumnText(t *testing.T) {
	f, keyed, keyless := newTestFeed(t), relation("a", "id", "doc", "secret"), relation("b", "id", "doc", "other")
	keyless.Columns[0].Key = false
	one, null := Cell{Kind: Text, Text: []byte("1")}, Cell{Kind: Text, Text: []byte("null")}
	var events []source.Event
	for _, c := range []Change{
		{Op: Insert, Relation: keyed, New: []Cell{one, {Kind: Null}, null}},
		{Op: Update, Relation: keyed, Old: []Cell{one, null, null}, New: []Cell{one, null, null}},
		{Op: Update, Relation: keyless, Old: []Cell{one, null, null}, New: []Cell{one, one, one}},
	} {
		events = f.events.Append(events, &c, zeroPosition{})
	}
	MarkPart(events, "t", 1, false)
	for i, want := range [][2]string{{}, {`{"doc":"null"}`}, {"", `{"doc":"null","other":"null"}`}} {
		if m := events[i].Metadata; m[tabledef.MetadataColumnText] != want[0] || m[tabledef.MetadataColumnTextBefore] != want[1] {
			t.Errorf("event %d has the metadata %v, want %q", i, m, want)
		}
	}
}

// A table that has moved to another topic does not occupy its former one.
func TestFormerTopicCanBeReused(t *testing.T) {
	f := newTestFeed(t)
	f.put(source.Batch{Events: f.insert(nil, relation("a", "id"))})
	f.spec.Topic = "{schema}.{table}"
	f.open()
	f.put(source.Batch{Events: f.insert(nil, relation("shop.a", "id"))})
	if live := f.defs.Live(); len(live) != 1 || live[0].Schema != "shop" {
		t.Errorf("live tables: %+v", live)
	}
}
