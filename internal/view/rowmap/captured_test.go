package rowmap

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// storedEvents is the schema view of a cluster without schemas.
type storedEvents struct{ event.SchemaView }

func (storedEvents) Latest(recorded []byte, _ *eventwire.View) ([]byte, error) { return recorded, nil }
func (storedEvents) DataAsJSON(*eventwire.View) []byte                         { return nil }

// A rebuild reads every earlier event under the newest definition, and a history shows the results.
func TestCapturedRowsFollowColumnsThroughSchemaChanges(t *testing.T) {
	version := func(offset uint64, columns ...tabledef.Column) TableVersion {
		for i := range columns {
			columns[i].Type.Kind = tabledef.Text
		}
		return TableVersion{Table: &tabledef.Table{Key: []string{"id"}, Columns: columns}, Offset: offset}
	}
	type column = tabledef.Column
	l, err := LayoutOf([]TableVersion{
		version(1, column{ID: 1, Name: "a"}, column{ID: 2, Name: "b"}, column{ID: 3, Name: "c"}),
		version(10, column{ID: 1, Name: "b"}, column{ID: 2, Name: "a"}, column{ID: 4, Name: "d", Initial: `"new"`}),
		version(20, column{ID: 1, Name: "b"}, column{ID: 2, Name: "a"}, column{ID: 4, Name: "Key"}, column{ID: 5, Name: "c"}),
	})
	if err != nil {
		t.Fatal(err)
	}
	spec := resource.View{Captured: true, Columns: map[string]resource.ViewColumn{"both": {Value: "data.after.b + data.after.Key"}}}
	p, err := Compile(&spec, l, storedEvents{})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(p.Columns[p.builtins:]); got != "[{b text} {a text} {Key_ text} {c text} {both } {_error text}]" {
		t.Errorf("got the columns %s", got)
	}
	m := NewMapper(p)
	for _, c := range []struct {
		offset          uint64
		typ, data, want string
		fails           bool
	}{
		{2, "RowRead", `{"after":{"a":"1","b":"2","c":"old"}}`, "[1 2 new <nil> 1new]", false},
		{3, "RowUpdated", `{"after":{"b":"3","c":"old"},"unchanged":["a"]}`, "[1 3 new <nil> 1new]", false},
		{11, "RowUpdated", `{"after":{"a":"4","d":"5"},"unchanged":["b"]}`, "[1 4 5 <nil> 15]", false},
		{21, "gesta.refused", `{"reason":"too large"}`, "[1 4 5 <nil> 15]", true},
		{22, "RowUpdated", `{"after":{"a":"6","Key":"7"},"unchanged":["b"]}`, "[<nil> 6 7 <nil> <nil>]", true},
		{23, "RowUpdated", `{"after":{"a":"6","b":"8","Key":"7","c":"9"}}`, "[8 6 7 9 87]", false},
		{24, "Patched", `{}`, "[8 6 7 9 87]", true},
	} {
		e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: c.typ, Data: []byte(c.data)})
		r := &Record{Encoded: eventwire.AppendRecorded(nil, e, c.offset, c.offset, []byte("t"), []byte("1"), 0)}
		if err := eventwire.ViewRecorded(r.Encoded, &r.View); err != nil {
			t.Fatal(err)
		}
		change, _ := m.MapEvent(r)
		row := change.Rows[0]
		last := len(row) - 1
		if got := fmt.Sprint(row[p.builtins:last]); got != c.want || (row[last] != nil) != c.fails {
			t.Errorf("offset %d: got %s with the error %v, want %s", c.offset, got, row[last], c.want)
		}
	}
}
