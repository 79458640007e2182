package declared

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

var order = object(
	"id!", `{"type":"string","pattern":"^o"}`,
	"key", `{"deprecated":true,"x-alias-of":"id"}`,
	"at", `{"type":["string","null"],"format":"date-time"}`,
	"total", `{"type":["string","number"],"format":"decimal","minimum":0}`,
	"items", listOf(object("sku", text, "extra", `{}`)),
	"prices", mapOf(object("net", integer)),
	"open", `{"properties":{"a.b":{"type":"boolean"}}}`,
	"payment", anyOf(tagged("card", "number", text), tagged("cash", "number", integer)),
)

func TestLookup(t *testing.T) {
	type result struct {
		presence Presence
		class    Class
		format   string
	}
	for path, want := range map[string]result{
		"at": {Listed, String, DateTime}, "total": {Listed, String, Decimal}, "items": {Listed, Array, ""},
		"prices.eur.net": {Dynamic, Integer, ""}, "open.other.x": {presence: Unlisted},
		"payment.type": {Listed, String, ""}, "payment.number": {presence: Listed},
		"key": {}, "id.x": {}, "missing.x": {}, "prices.eur.gross": {},
	} {
		found, presence := mustParse(t, order).Lookup(strings.Split(path, ".")...)
		class, format := found.Class()
		if got := (result{presence, class, format}); got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}

func TestPaths(t *testing.T) {
	parsed := mustParse(t, order)
	const data = `{"key":1,"x":1,"open":{"y":1},"prices":{"eur":{"tax":1}},"payment":{"tip":1,"type":"cash"}}`
	for want, got := range map[string]any{
		"[{id true} {items[].extra false}]":       parsed.Unchecked(),
		"[key open.y payment.tip prices.*.tax x]": parsed.Undeclared([]byte(data)),

		`[at id key total open.* open.a\.b payment.number payment.type items[].extra items[].sku prices.*.net]`: parsed.fieldPaths().Paths,
	} {
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestCheck(t *testing.T) {
	parsed := stored(t, mustParse(t, `{"x-ignore-case":true,`+order[1:]))
	for data, want := range map[string]Fit{
		` {"key":"x","TOTAL":"1E+3","\u0061t":"2026-01-02T03:04:05.5","open":{"x":1}} `: Fits,

		`{"id":"x","items":[{},{"n":null}]}`: Drops,
		`{"id":"x","total":"-1"}`:            Rejects,
		`{"id":"x","total":"much"}`:          Rejects,
		`{"id":"x","at":"today"}`:            Rejects,
		`{"other":1}`:                        Rejects,
		`{"id":`:                             Rejects,
	} {
		if got := parsed.Check([]byte(data)); got != want {
			t.Errorf("%s: got %d, want %d", data, got, want)
		}
	}
}

// The encoding is stored, so it must not change.
func TestEncoding(t *testing.T) {
	const want = `{"type":[1],"variants":[{"class":"string","enum":["\"x\"","\"y\""]},` +
		`{"class":"object","fields":[{"name":"a","type":[0],"required":true},{"name":"b","type":[0]}]}]}`
	const reference = `{"$ref":"#/$defs/a~1b"}`
	for _, schema := range []string{
		object("a!", `{"enum":["x","y"]}`, "b", `{"enum":["y","x"],"type":"string"}`),
		`{"$defs":{"a/b":{"enum":["x","y"]}},` + object("b", reference, "a!", reference)[1:],
	} {
		if got, err := json.Marshal(mustParse(t, schema)); string(got) != want {
			t.Errorf("%s: got %s (%v), want %s", schema, got, err, want)
		}
	}
}

func TestInvalidSchemaIsUndeclared(t *testing.T) {
	for _, schema := range []string{`{`, `[]`, `{} {}`, text + strings.Repeat(" ", maxSchemaBytes)} {
		m := &gestav1.EntityKind{Events: []*gestav1.EventType{{Name: "E", Schemas: map[uint32]string{0: schema}}}}
		k := stored(t, FromKind(m, nil))
		if _, listed := k.Events["E"][0]; !listed || k.IsTyped() || k.Commands != nil {
			t.Errorf("%.20s: got %+v, want an untyped event", schema, k)
		}
		if err := Validate(m); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%.20s: got %v, want invalid", schema, err)
		}
	}
}

// exercise runs every operation on a type, and checks that its stored form is equivalent.
func exercise(t *testing.T, parsed *Type, value []byte) {
	t.Helper()
	decoded := stored(t, parsed)
	if !Equal(parsed, decoded) || parsed.Check(value) != decoded.Check(value) {
		t.Errorf("the type differs from its stored form: %s", describeChanges(parsed, decoded))
	}
	parsed.Unchecked()
	parsed.Undeclared(value)
	parsed.fieldPaths()
}

func FuzzParse(f *testing.F) {
	for _, schema := range []string{
		order, self, anyOf(self, text), object("a", listOf(self)), `false`, `{"enum":[1e999,-0.0,"\ud800<",null]}`,
		`{"type":"array","prefixItems":[true,{"$ref":"x"}],"items":false,"minItems":1e400}`, `{"type":7,"required":[1]}`,
	} {
		f.Add([]byte(schema), []byte(`{"id":"o","a":[{}],"total":1.5}`))
	}
	f.Fuzz(func(t *testing.T, schema, value []byte) {
		if parsed, err := Parse(schema); err == nil {
			exercise(t, parsed, value)
		}
	})
}

func FuzzUnmarshal(f *testing.F) {
	for _, seed := range []*Type{mustParse(f, order), FromMessage(compile(f, orderMessage).Descriptor())} {
		encoded, _ := json.Marshal(seed)
		f.Add(encoded, []byte(`{"id":"o"}`))
		f.Add(encoded, []byte{1 << 3, 1, 3<<3 | 2, 1, 1})
	}
	f.Fuzz(func(t *testing.T, encoded, value []byte) {
		var decoded *Type
		if json.Unmarshal(encoded, &decoded) == nil {
			Changes(decoded, stored(t, decoded))
			decoded.Check(value)
			decoded.CheckProtobuf(value)
			decoded.Unchecked()
		}
	})
}
