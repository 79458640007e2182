package sqlsink

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func compile(t testing.TB, declared string) *Plan {
	t.Helper()
	var table resource.Table
	if err := json.Unmarshal([]byte(declared), &table); err != nil {
		t.Fatal(err)
	}
	p, err := (&Syntax{Dialect: sqllex.Postgres}).Compile(&table, "to.postgres", true)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func eventAt(t testing.TB, offset uint64, typ, key, data string) subscription.Event {
	t.Helper()
	e := eventwire.Event{ID: fmt.Sprint("e", offset), Type: typ, Data: []byte(data)}
	b := eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &e), offset, offset, []byte("orders"), []byte(key), int64(offset)*1_000_000_000)
	out := subscription.Event{Recorded: b}
	if err := eventwire.ViewRecorded(b, &out.View); err != nil {
		t.Fatal(err)
	}
	return out
}

func text(_ int, r filter.Result) (string, error) { return r.Text, nil }

func changes(t testing.TB, p *Plan, known map[string]*Version, events ...subscription.Event) (*Batch, []*Change) {
	t.Helper()
	b, err := p.Touches(subscription.Lane{Shard: 3}, events)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := b.Key(text)
	if err != nil {
		t.Fatal(err)
	}
	c, err := b.Changes(keys, p.Version, known)
	if err != nil {
		t.Fatal(err)
	}
	return b, c
}

// formatChanges formats changes like "o-1: clear write total=5".
func formatChanges(b *Batch, all []*Change) string {
	var lines []string
	for _, c := range all {
		line := strings.Join(c.Key, "/") + ":"
		if c.Clear {
			line += " clear"
		}
		if c.Write {
			line += " write"
		}
		for i, v := range c.Values {
			if v.Kind != filter.None {
				line += " " + b.Columns[i] + "=" + string(v.AppendJSON(nil))
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func TestChanges(t *testing.T) {
	const orders = `{"table": "orders", "upsert": {"id": "key"}, "columns": {"total": "data.total", "paid": "data.paid"}, "delete": "type == \"Gone\""}`
	const copied = `{"table": "orders", "upsert": {"id": "data.key.id"}, "columns": "data.after", "delete": "type == \"Gone\""}`
	type events = [][3]string
	for _, c := range []struct {
		name, declared string
		events         events
		want           string
	}{
		{"a missing field leaves its column alone", orders, events{{"", "a", `{"total":5}`}, {"", "a", `{"paid":true}`}}, `a: write paid=true total=5`},
		{"null is written", orders, events{{"", "a", `{"total":5}`}, {"", "a", `{"total":null}`}}, `a: write total=null`},
		{"rows are in the order of their keys", orders, events{{"", "b", `{}`}, {"", "a", `{}`}}, `a: write; b: write`},
		{"a deletion ends what was before", orders, events{{"", "a", `{"total":5}`}, {"Gone", "a", `{}`}}, `a: clear`},
		{"what follows a deletion is new", orders, events{{"", "a", `{"total":5}`}, {"Gone", "a", `{}`}, {"", "a", `{"paid":false}`}}, `a: clear write paid=false`},
		{"members are columns", copied, events{{"", "x", `{"key":{"id":7},"after":{"id":7,"a":1.50,"b":null}}`}, {"", "x", `{"key":{"id":7},"after":{"c":[1]}}`}}, `7: write a=1.50 b=null c=[1]`},
		{"what is unchanged is left alone", copied, events{{"", "x", `{"key":{"id":7},"after":{"a":1,"b":2},"unchanged":["b"]}`}}, `7: write a=1`},
		{"what is unchanged keeps what the batch gave it", copied, events{{"", "x", `{"key":{"id":7},"after":{"a":1,"b":2}}`},
			{"", "x", `{"key":{"id":7},"after":{"a":3},"unchanged":["b"]}`}}, `7: write a=3 b=2`},
		{"a row that came back has nothing of the one before", copied, events{{"", "x", `{"key":{"id":7},"after":{"a":1,"b":2}}`},
			{"Gone", "x", `{"key":{"id":7}}`}, {"", "x", `{"key":{"id":7},"after":{"a":3},"unchanged":["b"]}`}}, `7: clear write a=3`},
		{"what is about no row is passed by", copied, events{{"TableTruncated", "", `{"table":"t"}`}, {"", "x", `{"key":{"id":7},"after":{"a":1}}`},
			{"gesta.refused", "x", `{"key":{"id":8}}`}}, `7: write a=1`},
		{"no object is no column", copied, events{{"Gone", "x", `{"key":{"id":7}}`}, {"", "x", `{"key":{"id":8}}`}}, `7: clear; 8: write`},
		{"unchanged by the field's name", `{"table":"t","upsert":{"id":"key"},"columns":{"sum":"data.total","b":"data.b"}}`,
			events{{"", "a", `{"total":null,"b":1,"unchanged":["total"]}`}}, `a: write b=1`},
	} {
		p := compile(t, c.declared)
		var all []subscription.Event
		for i, e := range c.events {
			all = append(all, eventAt(t, uint64(i+1), e[0], e[1], e[2]))
		}
		if got := formatChanges(changes(t, p, nil, all...)); got != c.want {
			t.Errorf("%s:\n%s, want\n%s", c.name, got, c.want)
		}
	}
}

func TestRowPerEvent(t *testing.T) {
	p := compile(t, `{"table": "log"}`)
	e := eventAt(t, 9, "OrderPlaced", "a", `{"n": 1.0}`)
	got := formatChanges(changes(t, p, nil, e))
	want := `3/9: write topic="orders" key="a" revision=9 id="e9" type="OrderPlaced" schema_version=0 recorded="1970-01-01T00:00:09Z" time=null source="" content_type="" tags=[] metadata={} data={"n": 1.0}`
	if got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	for data, want := range map[string]string{"hello": `"hello"`, "\xff": `"/w=="`, "": "null"} {
		if got := formatChanges(changes(t, p, nil, eventAt(t, 9, "X", "a", data))); !strings.HasSuffix(got, " data="+want) {
			t.Errorf("%q: %s", data, got)
		}
	}
}

func TestUnmappableEvents(t *testing.T) {
	for data, column := range map[string]string{`{"id": null, "n": 1}`: "id", `{"n": 1}`: "id", `{"id": 1, "n": 0, "after": 6}`: "c", `{"id": 1, "n": 1, "after": 5}`: "c"} {
		p := compile(t, `{"table": "t", "upsert": {"id": "data.id"}, "columns": {"c": "data.after == 5 ? 1 / 0 : 1 / int(data.n)"}}`)
		_, err := p.Touches(subscription.Lane{}, []subscription.Event{eventAt(t, 1, "X", "a", data)})
		var f *subscription.Failure
		if !errors.As(err, &f) || f.Fault != subscription.FaultEvent || f.Column != column {
			t.Errorf("%s: %v", data, err)
		}
	}
}

func TestCompileErrors(t *testing.T) {
	for declared, want := range map[string]string{
		`{"table": "t", "upsert": {"id": "kee"}}`:                                                    "to.postgres.upsert.id: line 1",
		`{"table": "t", "upsert": {"id": "key"}, "columns": {"c": {"value": ""}}}`:                   "to.postgres.columns.c has no expression",
		`{"table": "t", "upsert": {"id": "key"}, "delete": "key"}`:                                   "to.postgres.delete: the expression returns",
		`{"table": "t", "upsert": {"id": "key"}, "version": "v"}`:                                    `to.postgres.version is "v"`,
		`{"table": "t", "upsert": {"id": {"value": "key", "type": "text); drop table x"}}}`:          "to.postgres.upsert.id.type is",
		`{"statements": {"A": {"sql": "drop table t"}}}`:                                             `to.postgres.statements.A starts with "drop"`,
		`{"statements": {"A": {"sql": " -- insert\n /* update */ truncate t"}}}`:                     `starts with "truncate"`,
		`{"statements": {"A": [{"sql": "insert into t values ($1)", "args": ["data.x", "dat.y"]}]}}`: "undeclared reference to 'dat'",
	} {
		var table resource.Table
		if err := json.Unmarshal([]byte(declared), &table); err != nil {
			t.Fatal(err)
		}
		if _, err := (&Syntax{Dialect: sqllex.Postgres}).Compile(&table, "to.postgres", false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", declared, err, want)
		}
	}
}

func TestCalls(t *testing.T) {
	p := compile(t, `{"statements": {"A": [{"sql": "insert into t values ($1, $2)", "args": ["key", "data.x"]}, {"sql": "-- why\n(select f())"}], "B": {"sql": "WITH x AS (select 1) update t set a = 1"}}}`)
	calls, err := p.Calls([]subscription.Event{eventAt(t, 1, "B", "k", `{}`), eventAt(t, 2, "C", "k", `{}`), eventAt(t, 3, "A", "k", `{"x": 1.0}`), eventAt(t, 4, "A", "k", `{}`)})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range calls {
		var args []string
		for _, arg := range c.Args {
			args = append(args, fmt.Sprintf("{%d %s}", arg.Kind, arg.Text))
		}
		got = append(got, fmt.Sprint(c.SQL[:6], args))
	}
	if want := "[WITH x[] insert[{4 k} {3 1.0}] -- why[] insert[{4 k} {0 }] -- why[]]"; fmt.Sprint(got) != want {
		t.Errorf("%s", got)
	}
	if !p.Custom() || len(p.Statements) != 3 {
		t.Errorf("%v", p.Statements)
	}
}

// table is a model of a SQL table: rows by key, and columns by name.
type table map[string]map[string]string

func (tb table) apply(b *Batch, all []*Change) {
	for _, c := range all {
		name := MapKey(c.Key)
		if c.Clear {
			delete(tb, name)
		}
		if !c.Write {
			continue
		}
		if tb[name] == nil {
			tb[name] = map[string]string{}
		}
		for i, v := range c.Values {
			if v.Kind != filter.None {
				tb[name][b.Columns[i]] = string(v.AppendJSON(nil))
			}
		}
	}
}

// TestBatchingIsTransparent checks that any split into batches yields the same table as applying the events one by one.
func TestBatchingIsTransparent(t *testing.T) {
	for _, version := range []string{"", "v"} {
		p := compile(t, `{"table": "t", "upsert": {"id": "data.id"}, "columns": "data.set", "delete": "type == \"Gone\"", "version": "`+version+`"}`)
		rapid.Check(t, func(rt *rapid.T) {
			var events []subscription.Event
			for i := range rapid.IntRange(1, 30).Draw(rt, "events") {
				set := map[string]any{"v": rapid.IntRange(0, 9).Draw(rt, "v")}
				for _, name := range []string{"a", "b", "c"} {
					switch rapid.IntRange(0, 3).Draw(rt, name) {
					case 0:
						set[name] = nil
					case 1:
						set[name] = i
					}
				}
				data, _ := json.Marshal(map[string]any{"id": rapid.IntRange(0, 3).Draw(rt, "id"), "set": set})
				events = append(events, eventAt(t, uint64(i+1), rapid.SampledFrom([]string{"Set", "Set", "Gone"}).Draw(rt, "type"), "k", string(data)))
			}
			want, got := table{}, table{}
			versions := map[string]int{}
			for _, e := range events { // the model, independent of the code under test
				var data struct {
					ID  int
					Set map[string]any
				}
				ev := eventwire.Recorded{}
				if err := eventwire.DecodeRecorded(e.Recorded, &ev); err != nil {
					rt.Fatal(err)
				}
				_ = json.Unmarshal(ev.Data, &data)
				id, v := fmt.Sprint(data.ID), int(data.Set["v"].(float64))
				if before, ok := versions[id]; version != "" && ok && v < before {
					continue
				}
				versions[id] = v
				if ev.Type == "Gone" {
					delete(want, id)
					continue
				}
				if want[id] == nil {
					want[id] = map[string]string{}
				}
				for name, value := range data.Set {
					text, _ := json.Marshal(value)
					want[id][name] = string(text)
				}
			}
			known := map[string]*Version{}
			for rest := events; len(rest) > 0; {
				n := rapid.IntRange(1, len(rest)).Draw(rt, "batch")
				b, all := changes(t, p, known, rest[:n]...)
				got.apply(b, all)
				for _, c := range all {
					known[MapKey(c.Key)] = c.Version
				}
				rest = rest[n:]
			}
			if !reflect.DeepEqual(got, want) {
				rt.Fatalf("version %q: %v, want %v", version, got, want)
			}
		})
	}
}

// TestDeletedStreamsInBatches checks that batching is also transparent for tombstones of streams with several rows.
func TestDeletedStreamsInBatches(t *testing.T) {
	type row struct{ name, stream, event string }
	for _, declared := range []string{
		`{"table": "t", "upsert": {"id": "\"c-\" + key", "line": "data.line"}, "columns": {"event": "id"}}`,
		`{"table": "t"}`,
	} {
		p := compile(t, declared)
		rapid.Check(t, func(rt *rapid.T) {
			var events []subscription.Event
			for i := range rapid.IntRange(1, 30).Draw(rt, "events") {
				key, offset := fmt.Sprint(rapid.IntRange(0, 2).Draw(rt, "key")), uint64(i+1)
				if rapid.IntRange(0, 4).Draw(rt, "removal") == 0 {
					events = append(events, removal(t, offset, key))
				} else {
					events = append(events, eventAt(t, offset, "Set", key, fmt.Sprintf(`{"line": %d}`, rapid.IntRange(0, 2).Draw(rt, "line"))))
				}
			}
			fold := func(all []row, events []subscription.Event) []row {
				b, changed := changes(t, p, nil, events...)
				for _, deleted := range b.DeletedStreamKeys(text) {
					all = slices.DeleteFunc(all, func(r row) bool { return r.stream == MapKey(deleted) })
				}
				for _, c := range changed {
					name := MapKey(c.Key)
					all = slices.DeleteFunc(all, func(r row) bool { return r.name == name })
					if !c.Write {
						continue
					}
					r := row{name: name, stream: c.Key[0]}
					if p.rowPerEvent() {
						r.stream = MapKey([]string{c.Values[0].Text, c.Values[1].Text})
					}
					r.event = fmt.Sprint(c.Event + int(events[0].View.Offset))
					all = append(all, r)
				}
				slices.SortFunc(all, func(a, b row) int { return strings.Compare(a.name, b.name) })
				return all
			}
			var want, got []row
			for i := range events {
				want = fold(want, events[i:i+1])
			}
			for rest := events; len(rest) > 0; {
				n := rapid.IntRange(1, len(rest)).Draw(rt, "batch")
				got, rest = fold(got, rest[:n]), rest[n:]
			}
			if !slices.Equal(got, want) {
				rt.Fatalf("%s: %v, want %v", declared, got, want)
			}
		})
	}
}

func removal(t testing.TB, offset uint64, key string) subscription.Event {
	t.Helper()
	c := event.NewErasureTombstone("orders", key, fmt.Sprint("e", offset), event.Expect{}, time.Unix(int64(offset), 0))
	e := subscription.Event{Recorded: eventwire.AppendRecorded(nil, c.Streams[0].Events[0].Bytes, offset, offset, []byte("orders"), []byte(key), int64(offset)*1_000_000_000)}
	if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestVersions(t *testing.T) {
	var all []*Version
	for _, digits := range []string{"-1", "0", "0.1", "0.10000000000000000000000000000000000000001", "1", "9007199254740992", "9007199254740993", "1e30"} {
		v, ok := NumberVersion(digits)
		if !ok {
			t.Fatal(digits)
		}
		all = append(all, v)
		if again, _ := NumberVersion(v.String()); again.less(v) || v.less(again) {
			t.Errorf("%s became %s", digits, v)
		}
	}
	if !slices.IsSortedFunc(all, func(a, b *Version) int {
		if a.less(b) {
			return -1
		}
		return 1
	}) {
		t.Error(all)
	}
	a, _ := timeVersion("2026-01-02T03:04:05.1234561Z")
	b, _ := timeVersion("2026-01-02T03:04:05.1234569Z")
	if a.less(b) || b.less(a) {
		t.Error("times are kept in microseconds: these are the same")
	}
	if _, ok := NumberVersion("1e999999999999"); ok {
		t.Error("a number beyond all bounds")
	}
}

func TestMapKeysAreDistinct(t *testing.T) {
	seen := map[string][]string{}
	for _, key := range [][]string{{"a", "b"}, {"ab", ""}, {"", "ab"}, {"a\x00", "b"}, {"a", "\x00b"}, {"a\x00\x00b", ""}} {
		if other, twice := seen[MapKey(key)]; twice {
			t.Errorf("%q and %q have the same name", key, other)
		}
		seen[MapKey(key)] = key
	}
}

func TestState(t *testing.T) {
	p := compile(t, `{"table": "accounts", "upsert": {"id": "key"}, "version": "revision", "columns": {"balance": "state.balance"}, "delete": "state == null"}`)
	with, without := eventAt(t, 1, "Paid", "a", `{}`), eventAt(t, 2, "Closed", "b", `{}`)
	with.State = &event.State{}
	with.State.Data = []byte(`{"balance": 1.10}`)
	if got := formatChanges(changes(t, p, nil, with, without)); got != `a: write balance=1.10 revision=1; b: clear` {
		t.Error(got)
	}
}

// TestTombstoneDeletesRow checks that a tombstone deletes its stream's row regardless of the version, and that a later event
// recreates it. Rows that are not keyed by the stream are kept.
func TestTombstoneDeletesRow(t *testing.T) {
	deleted := removal(t, 3, "1")
	byKey := compile(t, `{"table":"t","upsert":{"id":"key"},"columns":{"name":"data.name","version":"data.version"},"version":"version"}`)
	_, all := changes(t, byKey, nil, eventAt(t, 1, "Placed", "1", `{"name":"Ann","version":9}`), deleted)
	if len(all) != 1 || !all[0].Clear || all[0].Write || all[0].Key[0] != "1" {
		t.Errorf("%+v", all[0])
	}
	_, all = changes(t, byKey, nil, deleted, eventAt(t, 4, "Placed", "1", `{"name":"Ben","version":10}`))
	if len(all) != 1 || !all[0].Clear || !all[0].Write {
		t.Errorf("%+v", all[0])
	}
	for _, id := range []string{"data.id", "topic", "type", `\"all\"`} { // the row may belong to other streams too
		if b, _ := changes(t, compile(t, `{"table":"t","upsert":{"id":"`+id+`"},"columns":{"name":"data.name"}}`), nil, deleted); !b.Empty() {
			t.Errorf("%s: %+v", id, b)
		}
	}
}
