package postgres

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

func sourceOf(topic string, tables ...string) *resource.Source {
	return &resource.Source{Topic: topic, Postgres: &resource.PostgresSource{Tables: tables}}
}

// orders returns a table with a key, a large column and one more column.
func orders() *Relation {
	return &Relation{ID: 1, Schema: "public", Table: "Orders", Identity: 'd', Columns: []Column{
		{Name: "id", Type: 23, Key: true}, {Name: "notes", Type: 25}, {Name: "total", Type: 1700},
	}}
}

// cells builds a row, in which ~ is an unsent TOAST value and - is NULL.
func cells(values ...string) (row []Cell) {
	for _, v := range values {
		switch v {
		case "~":
			row = append(row, Cell{Kind: cellUnchanged})
		case "-":
			row = append(row, Cell{Kind: cellNull})
		default:
			row = append(row, Cell{Kind: cellText, Text: []byte(v)})
		}
	}
	return row
}

// Formats the events, one per line.
func texts(t *testing.T, events []source.Event) string {
	t.Helper()
	var lines []string
	for _, e := range events {
		if !json.Valid(e.Data) {
			t.Errorf("%s is not valid JSON", e.Data)
		}
		lines = append(lines, fmt.Sprintf("%s/%s %s %s", e.Topic, e.Key, e.Type, e.Data))
	}
	return strings.Join(lines, "\n")
}

var testPosition = &changePos{lsn: 0x16B3748, time: time.Unix(1, 0)}

func TestRows(t *testing.T) {
	for name, c := range map[string]struct {
		change Change
		want   string
	}{
		"read": {Change{Op: opRead, New: cells("7", "-", "12.50")},
			`shop.orders/7 RowRead {"key":{"id":7},"after":{"id":7,"notes":null,"total":12.50}}`},
		"insert": {Change{Op: opInsert, New: cells("7", "a", "1")},
			`shop.orders/7 RowInserted {"key":{"id":7},"after":{"id":7,"notes":"a","total":1}}`},
		"update without the large value": {Change{Op: opUpdate, New: cells("7", "~", "2")},
			`shop.orders/7 RowUpdated {"key":{"id":7},"after":{"id":7,"total":2},"unchanged":["notes"]}`},
		"update with the whole old row": {Change{Op: opUpdate, Old: cells("7", "a", "1"), New: cells("7", "~", "2")},
			`shop.orders/7 RowUpdated {"key":{"id":7},"before":{"id":7,"notes":"a","total":1},"after":{"id":7,"notes":"a","total":2}}`},
		"an old key that stayed": {Change{Op: opUpdate, OldIsKey: true, Old: cells("7", "-", "-"), New: cells("~", "~", "2")},
			`shop.orders/7 RowUpdated {"key":{"id":7},"before":{"id":7},"after":{"id":7,"total":2},"unchanged":["notes"]}`},
		"another key": {Change{Op: opUpdate, OldIsKey: true, Old: cells("7", "-", "-"), New: cells("8", "~", "2")},
			`shop.orders/7 RowDeleted {"key":{"id":7},"before":{"id":7}}
shop.orders/8 RowInserted {"key":{"id":8},"after":{"id":8,"total":2},"unchanged":["notes"]}`},
		"delete": {Change{Op: opDelete, OldIsKey: true, Old: cells("7", "-", "-")},
			`shop.orders/7 RowDeleted {"key":{"id":7},"before":{"id":7}}`},
		"truncate": {Change{Op: opTruncate},
			`shop.orders/ TableTruncated {"table":"public.Orders"}`},
		"LATIN1 in SQL_ASCII": {Change{Op: opInsert, New: cells("7", "caf\xe9", "1")},
			`shop.orders/7 gesta.refused {"table":"public.Orders","key":{"id":7},"place":"0/16B3748",` +
				`"reason":"the row contains invalid UTF-8, which the database encoding SQL_ASCII permits"}`},
	} {
		t.Run(name, func(t *testing.T) {
			c.change.Relation = orders()
			r := newRowEvents(sourceOf("shop.{table}", "public.Orders"))
			if got := texts(t, r.Append(nil, &c.change, testPosition)); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestExcludedColumns(t *testing.T) {
	s := sourceOf("shop", "public.Orders")
	s.Postgres.ExcludeColumns = []string{"public.Orders.notes"}
	r, rel := newRowEvents(s), orders()
	rel.Identity = 'f'
	got := r.Append(nil, &Change{Op: opUpdate, Relation: rel, Old: cells("7", "secret", "1"), New: cells("7", "secret", "2")}, testPosition)
	got = r.Append(got, &Change{Op: opUpdate, Relation: rel, New: cells("7", "~", "3")}, testPosition)
	if text := texts(t, got); strings.Contains(text, "secret") || strings.Contains(text, "notes") {
		t.Error(text)
	}
	s.Postgres.ExcludeColumns = []string{"public.Orders.id"}
	got = newRowEvents(s).Append(nil, &Change{Op: opInsert, Relation: rel, New: cells("4711", "a", "2")}, testPosition)
	if text := texts(t, got); strings.Contains(text, "4711") || got[0].Type != tabledef.ChangeRefused {
		t.Error(text)
	}
}

func TestKeys(t *testing.T) {
	rel := func(schema, table string, types ...uint32) *Relation {
		r := &Relation{Schema: schema, Table: table}
		for i, typ := range types {
			r.Columns = append(r.Columns, Column{Name: fmt.Sprint("c", i), Type: typ, Key: true})
		}
		return r
	}
	one, two := sourceOf("shop", "a.t"), sourceOf("shop", "a.t", "public.t")
	for _, c := range []struct {
		spec   *resource.Source
		rel    *Relation
		values []string
		want   string
	}{
		{one, rel("a", "t", 25), []string{`a/b "c"`}, `a/b "c"`},
		{one, rel("a", "t", 25, 25), []string{"a/b", "c%"}, "a%2Fb/c%25"},
		{one, rel("a", "t", 25, 25), []string{"a", "b/c%"}, "a/b%2Fc%25"},
		{one, rel("a", "t", 1184, 16), []string{"2026-01-31 12:00:00+00", "t"}, "2026-01-31T12:00:00Z/true"},
		{one, rel("a", "t"), nil, ""},
		{two, rel("a", "t", 23), []string{"7"}, "a.t/7"},
		{two, rel("public", "t", 23), []string{"7"}, "t/7"},
		{two, rel("public", "t"), nil, "t"},
	} {
		got := newRowEvents(c.spec).Append(nil, &Change{Op: opInsert, Relation: c.rel, New: cells(c.values...)}, testPosition)
		if got[0].Key != c.want || got[0].Topic != "shop" {
			t.Errorf("%v has the key %q, not %q", c.values, got[0].Key, c.want)
		}
	}
}

// Translating later changes does not modify earlier events.
func TestEventDataIsStable(t *testing.T) {
	r, rel := newRowEvents(sourceOf("shop", "public.Orders")), orders()
	var events []source.Event
	for i := range 3000 {
		notes := strings.Repeat("x", i%9000)
		events = r.Append(events, &Change{Op: opInsert, Relation: rel, New: cells(fmt.Sprint(i), notes, "1")}, testPosition)
	}
	for i, e := range events {
		if want := fmt.Sprintf(`{"key":{"id":%d},"after":{"id":%[1]d,"notes":%q,"total":1}}`, i, strings.Repeat("x", i%9000)); string(e.Data) != want {
			t.Fatalf("event %d is %.80s", i, e.Data)
		}
	}
}

func BenchmarkRows(b *testing.B) {
	r, rel := newRowEvents(sourceOf("shop", "public.Orders")), orders()
	row := cells("1234567", strings.Repeat("some notes ", 15), "12.50")
	events := make([]source.Event, 0, 1)
	b.ReportAllocs()
	for b.Loop() {
		r.Append(events, &Change{Op: opInsert, Relation: rel, New: row}, testPosition)
	}
}
