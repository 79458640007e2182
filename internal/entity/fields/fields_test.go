package fields

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// transmit returns a set as another node receives it.
func transmit(t *testing.T, s *Set) (received *Set) {
	t.Helper()
	encoded, err := json.Marshal(s)
	if err == nil {
		err = json.Unmarshal(encoded, &received)
	}
	if err != nil {
		t.Fatal(err)
	}
	return received
}

func parse(t *testing.T, paths string, ignoreCase bool) *Set {
	t.Helper()
	s, err := Parse(strings.Fields(paths), ignoreCase)
	if err != nil {
		t.Fatal(err)
	}
	return transmit(t, s)
}

func TestScanJSON(t *testing.T) {
	for _, c := range []struct{ paths, data, want string }{
		{"", `{}`, ""},
		{"", ``, ""},
		{"", `{"a":null}`, "a"},
		{"a", ` { "a" : {"any":[{"thing":1}]} } `, ""},
		{"a", `{"\u0061":1}`, ""},
		{"a", `{"A":1}`, "A"},
		{"a", `{"b":`, ""},
		{"a a.b", `{"a":{"b":1,"c":2},"d":3}`, "a.c d"},
		{"a.b", `{"a":null}`, ""},
		{"items[].sku", `{"items":[{"sku":1},{"sku":2,"gift":true}]}`, "items[].gift"},
		{"[][].x", `[[{"x":1}],[{"y":1}]]`, "[][].y"},
		{"a.b a[].c", `{"a":[{"b":1}]}`, "a[].b"},
		{"*", `{"a":{"b":1}}`, ""},
		{"* a.b", `{"z":1,"a":{"c":1}}`, "a.c"},
		{"byID.*.n", `{"byID":{"x":{"n":1},"y":{"m":1},"z":{"m":1}}}`, "byID.*.m"},
		{`a\.b \* c\[\] \\`, `{"a.b":1,"*":1,"c[]":1,"\\":1,"z":1}`, "z"},
	} {
		got := parse(t, c.paths, false).ScanJSON([]byte(c.data))
		if strings.Join(got.Paths, " ") != c.want || (got.Bytes > 0) != (c.want != "") {
			t.Errorf("paths %q drop %+v of %s, want %q", c.paths, got, c.data, c.want)
		}
	}
	if got := parse(t, "Äb.c", true).ScanJSON([]byte(`{"äB":{"C":1,"d":1}}`)); strings.Join(got.Paths, " ") != "äB.d" {
		t.Errorf("without regard to case, %+v is dropped", got)
	}
}

func TestMoreFieldsDropFewerBytes(t *testing.T) {
	data := []byte(`{"a":{"b":1,"c":1,"d":1}}`)
	previous := len(data)
	for _, paths := range []string{"", "a.b", "a.b a.c", "a"} {
		got := parse(t, paths, false).ScanJSON(data).Bytes
		if got >= previous {
			t.Errorf("paths %q drop %d bytes, and fewer paths %d", paths, got, previous)
		}
		previous = got
	}
}

func TestInvalidPaths(t *testing.T) {
	for _, paths := range [][]string{
		{""}, {"a..b"}, {"a."}, {"a[0]"}, {"a]"}, {"a[]b"}, {`a\`}, {strings.Repeat("a", maxPathBytes+1)},
		{strings.Repeat("[]", maxDepth+1)}, slices.Repeat([]string{"a"}, maxPaths+1),
	} {
		if _, err := Parse(paths, false); err == nil {
			t.Errorf("%d paths like %.20q were accepted", len(paths), paths[0])
		}
	}
}

func TestMessages(t *testing.T) {
	command := &gestav1.TransactionCommand{Metadata: map[string]string{"a": "b"}, Payload: &gestav1.Payload{Type: "t"}}
	m := &gestav1.TransactRequest{Id: "x", Commands: []*gestav1.TransactionCommand{command}}
	s := transmit(t, FromMessage(m.ProtoReflect().Descriptor()))
	for _, want := range []string{"", "#2.#4.#15"} {
		data, err := proto.Marshal(m)
		if got := s.ScanProtobuf(data); err != nil || strings.Join(got.Paths, " ") != want {
			t.Errorf("dropped %+v, want %q: %v", got, want, err)
		}
		command.Payload.ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	}
	text := `{"as_json":true,"commands":[{"expectedRevision":1,"metadata":{"a":"b"},"payload":{"new":1}}]}`
	if got := s.ScanJSON([]byte(text)); strings.Join(got.Paths, " ") != "commands[].payload.new" {
		t.Errorf("dropped %+v", got)
	}
}

func TestLacks(t *testing.T) {
	for _, c := range []struct{ reader, writer, want string }{
		{"a", "a", ""},
		{"a b", "a", ""},
		{"", "a b", "a b"},
		{"a", "A", "A"},
		{"a", "a.b", ""},
		{"a.b", "a", ""},
		{"a.b", "a.b a.c d.e", "a.c d"},
		{"a.b", "a._gesta_none", ""},
		{"a._gesta_none", "a.b", "a.b"},
		{"items[].sku", "items[].sku items[].gift", "items[].gift"},
		{"m.*.x", "m.*.x m.*.y", "m.*.y"},
		{"a *", "a b", ""},
		{"a", "a *", ""},
		{"", "a b c d e f g h i", "a b c d e f g h"},
	} {
		if got := parse(t, c.reader, false).Lacks(parse(t, c.writer, false)); strings.Join(got, " ") != c.want {
			t.Errorf("%q lacks %q of %q, want %q", c.reader, got, c.writer, c.want)
		}
	}
	if got := parse(t, "a", true).Lacks(parse(t, "A", false)); got != nil {
		t.Errorf("a set that ignores case lacks %q", got)
	}
}

func TestLacksComparesMessagesByNumber(t *testing.T) {
	of := func(m proto.Message) *Set { return transmit(t, FromMessage(m.ProtoReflect().Descriptor())) }
	oneField := of(&gestav1.ListKindsRequest{})
	twoFields := of(&gestav1.UnacceptedCommand{})
	if got := oneField.Lacks(twoFields); !slices.Equal(got, []string{"#2"}) {
		t.Errorf("the shorter message lacks %q", got)
	}
	if got := twoFields.Lacks(oneField); got != nil {
		t.Errorf("a renamed field is reported as %q", got)
	}
}
