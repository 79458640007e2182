package registry

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
)

func TestOversizedMessageDiffersFromMalformed(t *testing.T) {
	fields := "repeated Paid parts = 1;"
	for n := 2; n <= 50; n++ {
		fields += fmt.Sprintf(" string field%d = %[1]d;", n)
	}
	b, _ := newBook(t, strings.Replace(paid, "string buyer = 1; int64 cents = 2;", fields, 1))
	for oversized, data := range map[bool][]byte{true: bytes.Repeat([]byte{0x0a, 0}, 100_000), false: {0xff}} {
		e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "1", Type: "Paid", ContentType: typeProtobuf, Data: data})
		recorded := eventwire.AppendRecorded(nil, e, 1, 1, []byte("orders"), []byte("1"), 5)
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			t.Fatal(err)
		}
		if doc := b.Data(&v); len(doc) > 0 || (doc != nil) != oversized {
			t.Errorf("oversized=%t: got %d bytes, nil=%t", oversized, len(doc), doc == nil)
		}
		if !bytes.Equal(b.AsJSON(recorded), recorded) {
			t.Errorf("oversized=%t: AsJSON changed the event", oversized)
		}
	}
}
