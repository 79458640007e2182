package retention

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

func TestRowCopiesInOtherLayouts(t *testing.T) {
	x := newMemoryFixture(t, smallLimits(), 1)
	for _, key := range []string{"1", "a/b", "t/1", "1/a%2Fb"} {
		x.put("t", key, "e", 1, nil)
	}
	l := Lineage{Read: x.w.Log.Read, Topics: func() []string { return []string{"t", "u"} }}
	columns := []tabledef.Column{
		{ID: 1, Name: "id", Type: tabledef.Type{Kind: tabledef.Int}},
		{ID: 2, Name: "code", Type: tabledef.Type{Kind: tabledef.Text}},
	}
	table := func(name, topic, prefix string, key ...string) *tabledef.Table {
		return &tabledef.Table{Name: name, Topic: topic, KeyPrefix: prefix, Columns: columns, Key: key}
	}
	byID, byBoth := table("t", "t", "", "id"), table("t", "t", "", "code", "id")
	dropped := table("t", "t", "", "id")
	dropped.Dropped = true
	similar := table("u", "u", "", "id")
	similar.SourceID = 2
	for name, c := range map[string]struct {
		before, after *tabledef.Table
		erased, want  string
	}{
		"unchanged":       {byID, byID, "1", ""},
		"wider key":       {byID, byBoth, "1/x", "stream t/1 "},
		"newer row":       {byID, byBoth, "2/x", ""},
		"narrower key":    {byBoth, byID, "1", "another key (code, id)"},
		"escaped value":   {table("t", "t", "", "code"), table("t", "u", "", "id", "code"), "1/a%2Fb", "stream t/a/b "},
		"first key":       {table("t", "t", ""), byID, "1", "without a key"},
		"other topic":     {byBoth, table("t", "u", "", "id", "code"), "1/a%2Fb", "t/1/a%2Fb"},
		"prefix added":    {byID, table("t", "t", "t/", "id"), "t/1", "stream t/1 "},
		"prefix removed":  {table("t", "t", "t/", "id"), byID, "1", "stream t/t/1 "},
		"renamed":         {dropped, table("u", "u", "", "id"), "1", "stream t/1 "},
		"similar table":   {dropped, similar, "1", ""},
		"unrelated table": {byID, table("u", "u", "", "id"), "1", ""},
	} {
		changes := layoutChangesOf(c.after.Topic, []*tabledef.Table{c.before, c.after})
		got := l.copiesOfRow(t.Context(), &event.Erasure{Topic: c.after.Topic, Key: c.erased}, changes)
		got = slices.DeleteFunc(got, func(h receipt.Holder) bool { return strings.Contains(h.Reason, "missed a key update") })
		if len(got) != min(len(c.want), 1) || len(got) > 0 && !strings.Contains(got[0].Reason, c.want) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

// A table's streams move from old/ to new/. Meanwhile the source misses the update of the key ann to eve.
func TestKeyUpdateWhileATableMoves(t *testing.T) {
	table := func(name, prefix string, id uint32, dropped bool) *tabledef.Table {
		columns := []tabledef.Column{{ID: 1, Name: "id", Type: tabledef.Type{Kind: tabledef.Text}}}
		return &tabledef.Table{
			Name: name, Topic: "t", KeyPrefix: prefix, Columns: columns, Key: []string{"id"}, SourceID: id, Dropped: dropped,
		}
	}
	for name, definitions := range map[string][]*tabledef.Table{
		"other prefix":         {table("a", "old/", 0, false), table("a", "new/", 0, false)},
		"renamed":              {table("a", "old/", 0, false), table("b", "new/", 0, false), table("a", "old/", 0, true)},
		"copied by a trim":     {table("a", "new/", 0, false), table("a", "old/", 0, false)},
		"moved, then dropped":  {table("a", "old/", 0, false), table("a", "new/", 0, false), table("a", "new/", 0, true)},
		"listed, then dropped": {table("a", "old/", 7, false), table("b", "new/", 7, false), table("b", "new/", 7, true)},
		"renamed, then listed": {table("a", "old/", 7, false), table("b", "new/", 7, false)},
	} {
		x := newCapture(t)
		x.upgrade()
		x.snapshot("RowRead", "old/eve")
		x.commit(x.change("old/ann", "RowInserted"))
		x.remove(eraseRequest{Topic: "t", Key: "old/eve", Erase: true})
		x.snapshot("RowRead", "new/eve")
		x.commit(x.change("new/carl", "RowInserted"))

		l := Lineage{Read: x.w.Log.Read, Topics: func() []string { return []string{"t"} }}
		warnings := map[string]string{"new/eve": "key in t/old/,", "old/ann": "key in t/new/,", "new/carl": "key in t/old/,"}
		for key, want := range warnings {
			for range 2 { // a repeated request has the same receipt
				e, _, err := x.w.execute(t.Context(), &eraseRequest{Topic: "t", Key: key, Erase: true})
				got := l.copiesOfRow(t.Context(), &e, layoutChangesOf("t", definitions))
				if err != nil || len(got) != 1 || !strings.Contains(got[0].Reason, want) {
					t.Errorf("%s, %s: got %v, %v; want %q", name, key, got, err, want)
				}
				x.round(time.Second)
			}
		}
	}
}
