package resourcecmd

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/schema"
)

// For each version that a handler has described, the draft names the Protobuf message.
func TestDraftProtobufMessages(t *testing.T) {
	d := &typeDraft{versions: map[uint32]*schema.Draft{}, shapes: map[string]*shape{}, messages: map[uint32]uint64{}}
	for version, contentType := range []string{"application/protobuf", "application/json", "application/protobuf"} {
		e := client.Recorded{Event: eventwire.Event{Type: "Paid", SchemaVersion: uint32(version), ContentType: contentType, Data: []byte("{}")}}
		d.add(&e)
	}
	d.descriptor = &client.DescribedEvent{Type: "Paid", Versions: []uint32{0, 1}, Message: "shop.Paid", Descriptors: []byte("x")}
	var out strings.Builder
	if err := d.write(&out, "paid", "orders", "Paid", registeredSchema{}); err != nil {
		t.Fatal(err)
	}
	const want = "versions:\n  0:\n    descriptors: eA==\n    message: shop.Paid\n  1:\n    json:\n      type: object\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("%s", out.String())
	}
}

func TestDraftEscapesInvisibleCharacters(t *testing.T) {
	d := &typeDraft{versions: map[uint32]*schema.Draft{}, shapes: map[string]*shape{}, messages: map[uint32]uint64{}}
	d.add(&client.Recorded{Event: eventwire.Event{Type: "A\u202e", Data: []byte(`{"a\u001b[2J\u202e": 1}`)}})
	var out strings.Builder
	if err := d.write(&out, "a", "orders", "A\u202e", registeredSchema{}); err != nil || strings.ContainsAny(out.String(), "\x1b\u202e") {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
