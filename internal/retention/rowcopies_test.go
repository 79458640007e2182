package retention

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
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
		if len(got) != min(len(c.want), 1) || len(got) > 0 && !strings.Contains(got[0].Reason, c.want) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

// A table is renamed from old to new. Meanwhile the source misses the update of the key ann to anne.
func TestKeyUpdateWhileATableMoves(t *testing.T) {
	x := newCapture(t)
	x.upgrade()
	x.snapshot("RowRead", "old/bob", "old/eve")
	x.commit(x.change("old/ann", "RowInserted"))
	x.snapshot("RowRead", "new/anne", "new/bob", "new/eve")
	x.commit(x.change("new/carl", "RowInserted"))
	x.remove(eraseRequest{Topic: "t", Key: "old/eve", Erase: true})

	columns := []tabledef.Column{{ID: 1, Name: "id", Type: tabledef.Type{Kind: tabledef.Text}}}
	changes := layoutChangesOf("t", []*tabledef.Table{
		{Name: "old", Topic: "t", KeyPrefix: "old/", Columns: columns, Key: []string{"id"}, Dropped: true},
		{Name: "new", Topic: "t", KeyPrefix: "new/", Columns: columns, Key: []string{"id"}},
	})
	l := Lineage{Read: x.w.Log.Read, Topics: func() []string { return []string{"t"} }}
	for key, want := range map[string]string{
		"new/anne": "t/old/anne does not exist", "old/ann": "t/new/ann does not exist",
		"new/bob": "if stream t/old/bob has", "new/carl": "", "new/eve": "",
	} {
		for range 2 { // a repeated request has the same receipt
			e, _, err := x.w.execute(t.Context(), &eraseRequest{Topic: "t", Key: key, Erase: true})
			got := l.copiesOfRow(t.Context(), &e, changes)
			if err != nil || len(got) != min(len(want), 1) || len(got) > 0 && !strings.Contains(got[0].Reason, want) {
				t.Errorf("%s: got %v, %v; want %q", key, got, err, want)
			}
			x.round(time.Second)
		}
	}
}
