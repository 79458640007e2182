package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// memStreams is an in-memory log that stores the latest event of each stream.
type memStreams struct {
	mu      sync.Mutex
	end     uint64
	streams map[[2]string]source.Stream
	ends    map[[2]string]uint64
}

func newMemStreams() *memStreams {
	return &memStreams{streams: map[[2]string]source.Stream{}, ends: map[[2]string]uint64{}}
}

func (s *memStreams) take(events []source.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		at := [2]string{e.Topic, e.Key}
		s.streams[at] = source.Stream{Key: e.Key, Revision: s.streams[at].Revision + 1, Type: e.Type}
		s.ends[at] = s.end
		s.end++
	}
}

func (s *memStreams) End(context.Context) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.end, nil
}

func (s *memStreams) Streams(_ context.Context, topic, prefix string, before uint64) iter.Seq2[source.Stream, error] {
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []source.Stream
	for at, stream := range s.streams {
		if at[0] == topic && strings.HasPrefix(at[1], prefix) && s.ends[at] < before {
			found = append(found, stream)
		}
	}
	slices.SortFunc(found, func(a, b source.Stream) int { return strings.Compare(a.Key, b.Key) })
	return func(yield func(source.Stream, error) bool) {
		for _, stream := range found {
			if !yield(stream, nil) {
				return
			}
		}
	}
}

func (*memStreams) ForeignStreams(context.Context, string, string, uint64) iter.Seq2[source.Stream, error] {
	return func(func(source.Stream, error) bool) {}
}

// A TRUNCATE deletes exactly the streams of the existing rows, including rows inserted in the same transaction. A crash
// between two parts of the transaction makes no difference.
func TestTruncate(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table items(id int, kind boolean, name text, primary key (id, kind)); create table others(id int primary key);
		insert into items select n, n % 2 = 0, 'old' from generate_series(1, 40) n; insert into others values (1)`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}, {"public", "others"}}, bounds: cdc.Bounds{Events: 10, Bytes: 1 << 20}})
	log := newMemStreams()
	j.connector.translate, j.connector.written = translatorOf(sourceOf("shop", "items", "others")), log
	must(t, j.open())
	got, deleted, crashes := foldedRows{}, map[string]int{}, 0
	take := func() (parted bool) {
		b, err := j.next()
		must(t, err)
		j.write(b)
		log.take(b.Events)
		got.apply(t, b.Events)
		for _, e := range b.Events {
			if e.Type == tabledef.RowDeleted {
				deleted[e.Key]++
			}
		}
		return len(b.Events) > 0 && b.Events[0].Metadata["transaction_part"] != ""
	}
	for take(); strings.Contains(string(j.at()), `"unread":true`) || j.checkpoint["at"] == nil; take() {
	}
	run(t, sql, `begin; delete from items where id = 1; insert into items values (100, true, 'never seen'); truncate items;
		insert into items values (2, true, 'new'); commit; insert into others values (2)`)
	for got["others/2"] == nil {
		if take() && crashes < 3 {
			crashes++
			j.close()
			must(t, j.open())
		}
	}
	want := foldedRows{"items/2/true": {"id": 2., "kind": true, "name": "new"}, "others/1": {"id": 1.}, "others/2": {"id": 2.}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v", got)
	}
	for key, times := range deleted {
		if times != 1 {
			t.Errorf("%s was deleted %d times", key, times)
		}
	}
	if len(deleted) != 41 || crashes != 3 {
		t.Errorf("%d rows were deleted, %d crashes", len(deleted), crashes)
	}
}

// A row whose key is the empty string shares its stream with table-level events.
func TestTruncateWithAnEmptyKey(t *testing.T) {
	rel := &Relation{Schema: "public", Table: "items", Columns: []Column{{Name: "id", Type: 25, Key: true}}}
	rows, log, queue := newRowEvents(sourceOf("shop", "items")), newMemStreams(), cdc.NewQueue()
	log.take(rows.Append(nil, &Change{Op: opInsert, Relation: rel, New: cells("")}, testPosition))
	go func() {
		for b, err := queue.Take(t.Context()); err == nil; b, err = queue.Take(t.Context()) {
			queue.Confirm(b.Number)
		}
	}()
	streams := cdc.Streams{Events: rows, Written: log, Queue: queue}
	for _, want := range []string{tabledef.RowDeleted + tabledef.TableTruncated, tabledef.TableTruncated} {
		var events []source.Event
		add := func(c *Change) error {
			events = rows.Append(events, c, testPosition)
			return nil
		}
		must(t, streams.DeleteTruncated(t.Context(), rel, nil, add))
		must(t, add(&Change{Op: opTruncate, Relation: rel}))
		log.take(events)
		got := ""
		for _, e := range events {
			got += e.Type
		}
		if got != want {
			t.Errorf("got %s, wanted %s", got, want)
		}
	}
}

// After a gap, a resync deletes the rows that were deleted in the meantime and keeps those that reappeared. If most of
// a large table is missing, an operator must confirm.
func TestResyncDeletesMissingRows(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(id int primary key, name text); insert into items select n, 'old' from generate_series(1, 2500) n")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	log := newMemStreams()
	j.connector.translate, j.connector.written = translatorOf(sourceOf("shop", "items")), log
	got := foldedRows{}
	read := func() error {
		must(t, j.open())
		for {
			b, err := j.next()
			if err != nil {
				return err
			}
			j.write(b)
			log.take(b.Events)
			got.apply(t, b.Events)
			if at := string(j.at()); strings.Contains(at, `"unread":false`) && !strings.Contains(at, `"resume"`) {
				return nil
			}
		}
	}
	must(t, read())
	j.close()
	run(t, sql, "delete from items where id <= 500; insert into items values (7, 'again')")
	j.checkpoint["resume"] = resumeResync
	must(t, read())
	if len(got) != 2001 || got["7"]["name"] != "again" || got["8"] != nil {
		t.Fatalf("there are %d rows, and 7 is %v", len(got), got["7"])
	}
	j.close()
	run(t, sql, "delete from items where id > 900")
	j.checkpoint["resume"] = resumeResync
	if err := read(); err == nil || !strings.Contains(err.Error(), "found 401 rows and would delete 1600") || len(got) != 2001 {
		t.Fatalf("%v; there are %d rows", err, len(got))
	}
	j.close()
	j.checkpoint["resume"] = resumeAccept
	if must(t, read()); len(got) != 401 {
		t.Fatalf("there are %d rows", len(got))
	}
}

// A deletion generated from a stream key has the same data.key as the row's other events, for all column types.
func TestDeletionKeysMatchRowKeys(t *testing.T) {
	rel := &Relation{Schema: "public", Table: "t"}
	values := map[uint32][]string{16: {"t", "f"}, 23: {"-7"}, 25: {"a/b%2F", `"q"`, "[1]"}, 701: {"NaN", "1e+20"}, 1184: {"2026-01-31 12:00:00+00", "infinity"},
		1007: {"{1,NULL}", "[3:4]={1,2}"}, 3802: {`{"a": 1}`, `"x"`}, 17: {`\x00`}}
	for _, typ := range slices.Sorted(maps.Keys(values)) {
		for _, value := range values[typ] {
			for _, count := range []int{1, 2} {
				rel.Columns = nil
				for i := range count {
					rel.Columns = append(rel.Columns, Column{Name: fmt.Sprint("c", i), Type: typ, Key: true})
				}
				r := newRowEvents(sourceOf("shop", "t", "u"))
				row := cells(slices.Repeat([]string{value}, count)...)
				want := r.Append(nil, &Change{Op: opDelete, Relation: rel, Old: row, OldIsKey: true}, testPosition)[0]
				var got source.Event
				must(t, r.Table(rel).EmitDelete(rel, want.Key, func(c *Change) error {
					got = r.Append(nil, c, testPosition)[0]
					return nil
				}))
				if string(got.Data) != string(want.Data) || got.Key != want.Key || !json.Valid(got.Data) {
					t.Errorf("%d %s: %s %s\nwant %s %s", typ, value, got.Key, got.Data, want.Key, want.Data)
				}
			}
		}
	}
}

// Streams from when the table had another key, or was the only table in its topic, are left unchanged.
func TestOldKeyFormatsAreIgnored(t *testing.T) {
	for _, c := range []struct {
		typ  uint32
		key  string
		none bool
	}{
		{23, "7", false}, {23, "items/7", true}, {1700, "NaN", false}, {25, "items/7", false},
		{1184, "2026-01-31T12:00:00.5Z", false}, {1184, "0044-03-15 12:00:00+00 BC", false}, {1184, `say "hi"`, true},
		{2950, "7", true}, {2950, "5b30857f-0bfa-48b5-ac0b-5c64e28078d1", false},
	} {
		rel := &Relation{Schema: "public", Table: "items", Columns: []Column{{Name: "id", Type: c.typ, Key: true}}}
		if got := newRowEvents(sourceOf("shop", "items")).Table(rel).KeyTexts(c.key); (got == nil) != c.none {
			t.Errorf("%s as a key of type %d: %q", c.key, c.typ, got)
		}
	}
}

// A SQL table treats the old and the new spelling of a key as one row, so the deletion must come first.
func TestReformattedKeysAreDeletedBeforeSnapshot(t *testing.T) {
	for i, c := range []struct{ from, to, rows, want string }{
		{"numeric(5, 2)", "numeric(6, 3)", "(1.5), ('NaN')", "RowDeleted 1.50, RowRead 1.500, RowRead NaN"},
		{"numeric(5, 2)", "float8", "(1.5)", "RowDeleted 1.50, RowRead 1.5"},
		{"char(2)", "text", "('a'), ('bb')", "RowDeleted a , RowRead a, RowRead bb"},
		{"char(2)", "char(3)", "('a')", "RowDeleted a , RowRead a  "},
		{"text", "char(2)", "('a')", "RowDeleted a, RowRead a "},
		{"date", "timestamp", "('2026-01-31')", "RowDeleted 2026-01-31, RowRead 2026-01-31T00:00:00"},
		{"int", "bigint", "(1)", "RowRead 1"},
	} {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			if got := eventsOfKeyChange(t, c.from, c.to, c.rows); got != c.want {
				t.Errorf("%s to %s: got %q, want %q", c.from, c.to, got, c.want)
			}
		})
	}
}

// eventsOfKeyChange returns the events of the snapshot that follows a change of the key's type.
func eventsOfKeyChange(t *testing.T, from, to, rows string) string {
	url, sql := database(t)
	run(t, sql, "create table items(id "+from+" primary key); insert into items values "+rows)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	log := newMemStreams()
	j.connector.translate, j.connector.written = translatorOf(sourceOf("shop", "items")), log
	snapshot := func() (events []string) {
		must(t, j.open())
		defer j.close()
		for len(events) == 0 || !strings.Contains(string(j.at()), `"unread":false`) {
			b, err := j.next()
			must(t, err)
			j.write(b)
			log.take(b.Events)
			for _, e := range b.Events {
				events = append(events, e.Type+" "+e.Key)
			}
		}
		return events
	}
	snapshot()
	run(t, sql, "alter table items alter id type "+to)
	return strings.Join(snapshot(), ", ")
}
