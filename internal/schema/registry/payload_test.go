package registry

import (
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const paid = `
kind: schema
name: paid
topic: orders
type: Paid
mode: enforce
versions:
  0: {message: shop.Paid, proto: 'syntax = "proto3"; package shop; message Paid { string buyer = 1; int64 cents = 2; }'}
`

func TestMessagesConvertToAndFromJSON(t *testing.T) {
	b, _ := newTestRegistry(t, paid)
	c := commit(t, "orders", "Paid", `{"buyer": "Ann", "cents": 12}`)
	b.Encode(c)
	p := &c.Streams[0].Events[0]
	_, contentType, data := eventwire.ViewPayload(p.Bytes)
	if string(contentType) != typeProtobuf || string(data) != "\n\x03Ann\x10\f" || string(p.Type) != "Paid" || c.Bytes != len(p.Bytes) {
		t.Fatalf("%d bytes: %q %q %q", c.Bytes, p.Type, contentType, data)
	}
	if checked, err := b.Check(c, 0); err != nil || checked.Err != nil {
		t.Errorf("unexpected violation: %v, %v", checked.Err, err)
	}
	recorded := eventwire.AppendBegins(eventwire.AppendRecorded(nil, p.Bytes, 9, 3, []byte("orders"), []byte("1"), 5))
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		t.Fatal(err)
	}
	if got := string(b.Data(&v)); got != `{"buyer":"Ann","cents":12}` {
		t.Errorf("for expressions: %s", got)
	}
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(b.AsJSON(recorded), &r); err != nil || string(r.Data) != `{"buyer":"Ann","cents":"12"}` ||
		r.ContentType != typeJSON || r.Offset != 9 || r.Revision != 3 || r.Key != "1" {
		t.Errorf("for people: %+v, %v", r, err)
	}
}

func TestInvalidJSONForMessageIsRejected(t *testing.T) {
	b, _ := newTestRegistry(t, paid)
	c := commit(t, "orders", "Paid", `{"buyr": "4111"}`)
	b.Encode(c)
	checked, err := b.Check(c, 0)
	const want = "streams[0].events[0].data.buyr is not a field of shop.Paid; did you mean buyer? (schema paid, version 0)"
	if err != nil || errs.CodeOf(checked.Err) != errs.Invalid || checked.Err.Error() != want {
		t.Errorf("%v, %v; want %s", checked.Err, err, want)
	}
}

// TestHandlerJSONIsRejectedForProtobufSchema verifies that JSON is rejected for a Protobuf schema where it is not converted. A handler must
// read its events back exactly as it wrote them.
func TestHandlerJSONIsRejectedForProtobufSchema(t *testing.T) {
	b, _ := newTestRegistry(t, paid)
	checked, err := b.Check(commit(t, "orders", "Paid", `{"buyer": "Ann"}`), 0)
	const want = "streams[0].events[0].data is JSON, but the schema describes a Protobuf message; send it as application/protobuf, " +
		"or use a JSON Schema for this type (schema paid, version 0)"
	if err != nil || errs.CodeOf(checked.Err) != errs.Invalid || checked.Err.Error() != want {
		t.Errorf("%v, %v; want %s", checked.Err, err, want)
	}
}

func TestOtherEventsAreUnchanged(t *testing.T) {
	b, _ := newTestRegistry(t, paid)
	c := commit(t, "orders", "Placed", `{"buyer": "Ann"}`)
	before := string(c.Streams[0].Events[0].Bytes)
	b.Encode(c)
	recorded := eventwire.AppendRecorded(nil, c.Streams[0].Events[0].Bytes, 1, 1, []byte("orders"), []byte("1"), 5)
	if string(c.Streams[0].Events[0].Bytes) != before || &b.AsJSON(recorded)[0] != &recorded[0] {
		t.Error("an event that no schema describes was changed")
	}
}
