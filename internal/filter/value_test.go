package filter

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

var values = NewValues(true)

func scope(t testing.TB, e eventwire.Recorded, state string) *Scope {
	t.Helper()
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded(e), &v); err != nil {
		t.Fatal(err)
	}
	s := new(Scope)
	if s.Set(&v, nil); state != "" {
		s.Set(&v, []byte(state))
	}
	return s
}

// TestOpaqueState verifies that an unreadable state is not mistaken for a deletion.
func TestOpaqueState(t *testing.T) {
	for _, state := range []string{"\x08\x07", ""} {
		s := scope(t, order(), "")
		s.Set(s.view, []byte(state))
		for _, text := range []string{"state == null", "state", "state.n", "state.n + 1", "has(state.n)", "[state]"} {
			x, err := values.Value(text, "delete")
			if err != nil {
				t.Fatal(err)
			}
			if got, err := x.Eval(s); errs.CodeOf(err) != errs.Invalid {
				t.Errorf("%s of %q: %v %v", text, state, got, err)
			}
		}
	}
}

func TestValue(t *testing.T) {
	e := order()
	e.Data = []byte(`{"total": 0.12345678901234567890, "n": 9007199254740993, "f": 1.50, "big": 123456789012345678901234567890, "exp": 1E+2,
		"paid": true, "note": null, "customer": {"name": "A\u0064a", "tags": [1, 2.0]}, "items": [{"sku": "a"}], "a b": "x", "ab\"c": 1, "dup": 1, "dup": 2,
		"half": "\ud83d", "zero": "a\u0000b"}`)
	s := scope(t, e, `{"balance": 10.00, "owner": {"id": 7}}`)
	for text, want := range map[string]Result{
		// A path copies its value verbatim.
		`data.total`: {Kind: Number, Text: "0.12345678901234567890"}, `data.n`: {Kind: Number, Text: "9007199254740993"}, `data.f`: {Kind: Number, Text: "1.50"},
		`data.big`: {Kind: Number, Text: "123456789012345678901234567890"}, `data.exp`: {Kind: Number, Text: "1E+2"}, `data.paid`: {Kind: Bool, Text: "true"}, `data.note`: {Kind: Null},
		`data.customer`: {Kind: JSON, Text: `{"name": "A\u0064a", "tags": [1, 2.0]}`}, `data.customer.name`: {Kind: Text, Text: "Ada"}, `data.customer.tags[1]`: {Kind: Number, Text: "2.0"},
		`data["a b"]`: {Kind: Text, Text: "x"}, `data["ab\"c"]`: {Kind: Number, Text: "1"}, `(data.customer).name`: {Kind: Text, Text: "Ada"}, `data.dup`: {Kind: Number, Text: "2"},
		`data.half`: {Kind: Text, Text: "\xed\xa0\xbd"}, `data.zero`: {Kind: Text, Text: "a\x00b"},
		`state.balance`: {Kind: Number, Text: "10.00"}, `state.owner.id`: {Kind: Number, Text: "7"}, `state == null`: {Kind: Bool, Text: "false"},
		`key`: {Kind: Text, Text: "o-7"}, `revision`: {Kind: Number, Text: "7"}, `offset`: {Kind: Number, Text: "42"}, `schema_version`: {Kind: Number, Text: "2"}, `recorded`: {Kind: Time, Text: "2026-01-02T03:04:06Z"},
		`tags`: {Kind: JSON, Text: `["eu","vip"]`}, `tags[1]`: {Kind: Text, Text: "vip"}, `metadata.actor`: {Kind: Text, Text: "ada"}, `metadata`: {Kind: JSON, Text: `{"actor":"ada","traceparent":"00-x"}`},
		// A missing field has no value, and neither does anything computed from it.
		`data.nothing`: {}, `data.customer.nothing`: {}, `data.paid.nothing`: {}, `data.items[1]`: {}, `data.items[1].sku`: {}, `tags[2]`: {}, `metadata.nobody`: {},
		`state.nothing`: {}, `data.nothing * 2.0`: {}, `data.nothing + "x"`: {}, `data.items[7].sku + "x"`: {}, `data.nothing ? 1 : 2`: {},
		`data.nothing.more.size()`: {}, `data.note.more`: {},
		// Computed values.
		`data.customer.name == "Ada"`: {Kind: Bool, Text: "true"}, `type != "X"`: {Kind: Bool, Text: "true"}, `data.n == "x"`: {Kind: Bool, Text: "false"}, `data.note != "x"`: {Kind: Bool, Text: "true"}, `data.nothing == "x"`: {},
		`data.f * 2.0`: {Kind: Number, Text: "3"}, `"o/" + key`: {Kind: Text, Text: "o/o-7"}, `has(data.total) ? data.total : 0`: {Kind: Number, Text: "0.12345678901234567890"},
		`data.items.map(i, i.sku)`: {Kind: JSON, Text: `["a"]`}, `recorded - time`: {Kind: Text, Text: "1s"}, `b"ab"`: {Kind: Bytes, Text: "ab"}, `1.0 / 3.0`: {Kind: Number, Text: "0.3333333333333333"},
		`data.n + 1`: {Kind: Number, Text: "9007199254740994"}, `null`: {Kind: Null}, `"x"`: {Kind: Text, Text: "x"},
		`time + duration("1us")`: {Kind: Time, Text: "2026-01-02T03:04:05.000001Z"},
		// Object and list literals also preserve digits.
		`{"order": key, "total": data.total, "none": data.nothing, "sum": 1 + 1, "in": {"n": data.n}}`: {Kind: JSON, Text: `{"order":"o-7","total":0.12345678901234567890,"sum":2,"in":{"n":9007199254740993}}`},
		`{"half": data.half, "zero": data.zero, "q": "\"\\"}`:                                          {Kind: JSON, Text: `{"half":"\ud83d","zero":"a\u0000b","q":"\"\\"}`},
		`[data.n, "<é>", null]`: {Kind: JSON, Text: `[9007199254740993,"<é>",null]`}, `[data.nothing]`: {}, `{}`: {Kind: JSON, Text: "{}"},
	} {
		x, err := values.Value(text, "columns.c")
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got, err := x.Eval(s); err != nil || got.Kind != want.Kind || got.Text != want.Text {
			t.Errorf("%s: %v %q, want %v %q (%v)", text, got.Kind, got.Text, want.Kind, want.Text, err)
		}
	}
}

func TestValueWithoutJSON(t *testing.T) {
	e := order()
	e.ContentType, e.Data, e.Time = "text/plain", []byte("hello"), time.Time{}
	s := scope(t, e, "")
	for text, want := range map[string]Result{
		`data`: {Kind: Null}, `data.total`: {}, `state`: {Kind: Null}, `state == null`: {Kind: Bool, Text: "true"}, `state.x`: {}, `time`: {Kind: Null},
	} {
		x, err := values.Value(text, "c")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := x.Eval(s); err != nil || got != want {
			t.Errorf("%s: %v, want %v (%v)", text, got, want, err)
		}
	}
}

// TestValueSkipsRegistryPrefix verifies that value expressions also skip a schema registry prefix.
func TestValueSkipsRegistryPrefix(t *testing.T) {
	e := order()
	e.ContentType, e.Data = "application/octet-stream", []byte("\x00\x00\x00\x00\x09{\"total\": 1.50}")
	x, err := values.Value(`data.total`, "c")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := x.Eval(scope(t, e, "")); err != nil || got != (Result{Kind: Number, Text: "1.50"}) {
		t.Errorf("%v, %v", got, err)
	}
}

// TestAvroIsNotReadAsJSON uses Avro values whose encoding happens to be valid JSON.
func TestAvroIsNotReadAsJSON(t *testing.T) {
	x, err := values.Value(`data == null`, "c")
	if err != nil {
		t.Fatal(err)
	}
	for name, payload := range map[string]string{"long": "6", "two ints": "-6", "string of digits": "\x0a12345", "string of JSON": "\x20" + `{"a":"12345678"}`} {
		e := order()
		e.ContentType, e.Data = "application/octet-stream", []byte("\x00\x00\x00\x00\x09"+payload)
		if got, err := x.Eval(scope(t, e, "")); err != nil || got.Text != "true" {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestValueEvalErrors(t *testing.T) {
	s := scope(t, order(), "")
	for _, text := range []string{`1 / (revision - 7)`, `data.total + "x"`, `data.total ? 1 : 2`, `1.0 / 0.0`, `{1: 2}`, `type(data)`, `int(key)`} {
		x, err := values.Value(text, "columns.c")
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got, err := x.Eval(s); errs.CodeOf(err) != errs.Invalid || !strings.HasPrefix(err.Error(), "columns.c: ") {
			t.Errorf("%s: %v %v", text, got, err)
		}
	}
}

func TestValueCompileErrors(t *testing.T) {
	for text, want := range map[string]string{
		" ": "empty", "data.": "line 1", "total": "undeclared", "key +": "line 1", strings.Repeat("x", MaxBytes+1): "at most",
		`{"a": data.x.matches(key)}`: "string literal",
	} {
		if _, err := values.Value(text, "columns.c"); err == nil || !strings.HasPrefix(err.Error(), "columns.c: ") || !strings.Contains(err.Error(), want) ||
			errs.As(err).Details["field"] != "columns.c" {
			t.Errorf("%.20s: %v", text, err)
		}
	}
	if _, err := language.Compile("state == null"); err == nil {
		t.Error("filters must not accept the variable state")
	}
	if _, err := NewValues(false).Value("state.x", "c"); err == nil {
		t.Error("state was accepted although the language has none")
	}
	if _, err := values.Condition("key", "delete"); err == nil || !strings.Contains(err.Error(), "must return a boolean") {
		t.Errorf("a condition that returns a string: %v", err)
	}
}

func TestCondition(t *testing.T) {
	s := scope(t, order(), "")
	for text, want := range map[string]bool{`type == "OrderPlaced"`: true, `state == null`: true, `data.nothing`: false, `data.nothing == 1`: false, `data.paid`: true, `data.note`: false} {
		x, err := values.Condition(text, "delete")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := x.IsTrue(s); err != nil || got != want {
			t.Errorf("%s: %v %v", text, got, err)
		}
	}
	x, err := values.Condition("data.total", "delete")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := x.IsTrue(s); err == nil {
		t.Error("a number was accepted as a condition")
	}
}

func BenchmarkValue(b *testing.B) {
	s := scope(b, order(), "")
	for _, text := range []string{"key", "data.total", "data.total * 2.0"} {
		x, err := values.Value(text, "c")
		if err != nil {
			b.Fatal(err)
		}
		b.Run(text, func(b *testing.B) {
			b.ReportAllocs()
			view := s.view
			for b.Loop() {
				s.Set(view, nil)
				if _, err := x.Eval(s); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
