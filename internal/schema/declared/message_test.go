package declared

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/schema"
)

const orderMessage = `syntax = "proto3";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
enum Status { OPEN = 0; }
message Item { string sku = 1; }
message Order {
  int32 count = 1; string placed_by = 2; repeated Status history = 3; map<string, Item> items = 4; Order parent = 5;
  google.protobuf.Timestamp at = 6; google.protobuf.UInt64Value total = 7;
}`

func compile(t testing.TB, source string) *schema.Message {
	t.Helper()
	descriptors, err := schema.Compile(t.Context(), "order.proto", map[string]string{"order.proto": source})
	if err != nil {
		t.Fatal(err)
	}
	set, err := schema.Parse(descriptors)
	if err != nil {
		t.Fatal(err)
	}
	message, _ := set.Message("Order")
	return message
}

func TestMessageFields(t *testing.T) {
	message := FromMessage(compile(t, orderMessage).Descriptor())
	for name, want := range map[string]string{"at": "date-time string", "total": "uint64 integer", "placedBy": "string"} {
		if got, presence := message.Lookup("parent", name); got.String() != want || presence != Listed {
			t.Errorf("%s: got %s with presence %d, want a listed %s", name, got, presence, want)
		}
	}
}

func TestMessageChanges(t *testing.T) {
	old := stored(t, FromMessage(compile(t, orderMessage).Descriptor()))
	for _, c := range []struct {
		from, to, change string
		value            string // of the edited message
		binary, text     Fit    // of that value in the original
	}{
		{"Item", "Line", "", `{"count":"-1","placed_by":"a","history":[0],"at":null,"total":"7"}`, Fits, Fits},
		{"placed_by", "author", "renames the field placedBy to author", `{"author":"a"}`, Fits, Drops},
		{"OPEN = 0;", "OPEN = 0; LOST = 1;", `allows the value "LOST" of history[]`, `{"history":[0,1]}`, Rejects, Rejects},
		{"sku = 1;", "sku = 1; bool gift = 2;", "adds the field items.*.gift", `{"items":{"a":{"gift":true}}}`, Drops, Drops},
		{"int32", "int64", "allows a number above 2147483647 as count", `{"count":3000000000}`, Rejects, Rejects},
		{"int32", "fixed32", "allows a Protobuf fixed32 as count", `{"parent":{"count":1}}`, Rejects, Fits},
	} {
		edited := compile(t, strings.ReplaceAll(orderMessage, c.from, c.to))
		changes := describeChanges(old, FromMessage(edited.Descriptor()))
		if !strings.Contains(changes, c.change) || (c.change == "" && changes != "") {
			t.Errorf("%s: got %q, want %q", c.to, changes, c.change)
		}
		data, problem := edited.FromJSON([]byte(c.value))
		if problem != nil {
			t.Fatal(problem)
		}
		if binary, text := old.CheckProtobuf(data), old.Check([]byte(c.value)); binary != c.binary || text != c.text {
			t.Errorf("%s: got the fits %d and %d, want %d and %d", c.value, binary, text, c.binary, c.text)
		}
	}
}

func TestMessagePresence(t *testing.T) {
	message := func(fields string) *Type {
		return stored(t, FromMessage(compile(t, `syntax = "proto3"; message M {} message Order { `+fields+` }`).Descriptor()))
	}
	const a, b = "M a = 1;", "M b = 2;"
	for _, c := range []struct{ old, next, want string }{
		{a + b, "oneof x {" + a + b + "}", "no longer allows the field b together with a"},
		{"oneof x {" + a + b + "}", "oneof x {" + a + "} oneof y {" + b + "}", "allows the field b together with a"},
		{"oneof x {" + a + b + "}", "oneof y {" + b + a + "}", ""},
		{a, "oneof x {" + a + "}", ""},
		{"int32 n = 1;", "optional int32 n = 1;", "allows an explicit default value as n"},
	} {
		if got := describeChanges(message(c.old), message(c.next)); got != c.want {
			t.Errorf("%s to %s: got %q, want %q", c.old, c.next, got, c.want)
		}
	}
	for next, want := range map[string]bool{"oneof x {" + a + b + "}": false, "oneof x {" + a + "} oneof y {" + b + "}": true} {
		got := Unaccepted(message(next), message("oneof x {"+a+"}"))
		if len(got) != 1 || got[0].Optional != want {
			t.Errorf("%s: got %#v, want a field with Optional = %t", next, got, want)
		}
	}
}
