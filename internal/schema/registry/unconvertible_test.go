package registry

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter"
)

func TestFiltersReportUnconvertibleMessages(t *testing.T) {
	fields := "repeated Paid parts = 1;"
	for n := 2; n <= 50; n++ {
		fields += fmt.Sprintf(" string field%d = %[1]d;", n)
	}
	b, _ := newTestRegistry(t, strings.Replace(paid, "string buyer = 1; int64 cents = 2;", fields, 1))
	where, err := filter.New().Compile("has(data.field2)")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ contentType, data, want string }{
		{typeProtobuf, strings.Repeat("\x0a\x00", 100_000), "exceeds the fixed limit"},
		{typeProtobuf, "\xff", "cannot be converted to JSON: data is not a valid Protobuf message"},
		{"", "\x12\x01\xff", "cannot be converted to JSON: data.field2 is not valid UTF-8"},
		{"", `{"field2": "JSON that was stored before the schema"}`, ""},
	} {
		e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "1", Type: "Paid", ContentType: c.contentType, Data: []byte(c.data)})
		recorded := eventwire.AppendRecorded(nil, e, 1, 1, []byte("orders"), []byte("1"), 5)
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			t.Fatal(err)
		}
		v.JSON = b.Data
		if ok, err := where.Match(recorded, &v); ok != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.20q: got %t, %v; want %q", c.data, ok, err, c.want)
		}
		if !bytes.Equal(b.AsJSON(recorded), recorded) {
			t.Errorf("%.20q: AsJSON changed the event", c.data)
		}
	}
}
