package declared

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const (
	text    = `{"type":"string"}`
	integer = `{"type":"integer"}`
	self    = `{"$ref":"#"}`
)

// object returns the schema of a closed object with pairs of names and schemas. A name that ends in ! is required.
func object(pairs ...string) string {
	var properties, required []string
	for pair := range slices.Chunk(pairs, 2) {
		name, isRequired := strings.CutSuffix(pair[0], "!")
		properties = append(properties, fmt.Sprintf("%q:%s", name, pair[1]))
		if isRequired {
			required = append(required, fmt.Sprintf("%q", name))
		}
	}
	return fmt.Sprintf(`{"type":"object","additionalProperties":false,"properties":{%s},"required":[%s]}`,
		strings.Join(properties, ","), strings.Join(required, ","))
}

func anyOf(schemas ...string) string { return `{"anyOf":[` + strings.Join(schemas, ",") + `]}` }
func listOf(schema string) string    { return `{"type":"array","items":` + schema + `}` }
func mapOf(schema string) string     { return `{"type":"object","additionalProperties":` + schema + `}` }

func tagged(tag string, pairs ...string) string {
	return object(append(pairs, "type!", `{"const":"`+tag+`"}`)...)
}

func mustParse(t testing.TB, schema string) *Type {
	t.Helper()
	parsed, err := Parse([]byte(schema))
	if err != nil {
		t.Fatalf("%.200s %v", schema, err)
	}
	return parsed
}

// stored returns a value as it is read back from its JSON form.
func stored[T any](t testing.TB, value *T) (decoded *T) {
	t.Helper()
	encoded, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(encoded, &decoded)
	}
	if err != nil {
		t.Fatalf("%.500s: %v", encoded, err)
	}
	return decoded
}

func describeChanges(old, next *Type) string {
	var clauses []string
	for _, d := range Changes(old, next) {
		clauses = append(clauses, d.Change())
	}
	return strings.Join(clauses, "; ")
}

func TestChanges(t *testing.T) {
	const refined = `{"type":"string","x-refined":true}`
	for _, c := range []struct{ old, next, want string }{
		{`{"type":["string","null"]}`, anyOf(`{"type":"null"}`, anyOf(text)), ""},
		{`{"enum":["é",1.0]}`, anyOf(`{"const":1}`, `{"const":"\u00e9"}`), ""},
		{`{"type":"boolean"}`, `{"enum":[true,false]}`, ""},
		{`{"type":"integer","exclusiveMinimum":0}`, `{"type":"integer","minimum":1,"format":"int64"}`, ""},
		{object("a", text), object("a", text, "b", `{"x-alias-of":"a"}`), ""},
		{`{}`, object("a!", text), ""},
		{`{"type":"object"}`, object("a!", text), ""},
		{refined, `{"type":"string","format":"uuid","maxLength":36}`, ""},
		{refined, `{"enum":["a"]}`, ""},
		{refined, integer, "no longer allows a string as f; allows an integer as f"},
		{integer, `{"type":"number"}`, "allows a number as f"},
		{text, `{"type":["string","null"]}`, "allows null as f"},
		{text, `{"enum":["a"]}`, "no longer allows an arbitrary string as f"},
		{text, `{"type":"string","format":"decimal"}`, "no longer allows a string without the format decimal as f"},
		{`{"type":"number","format":"decimal"}`, `{"type":"number"}`, "no longer allows a decimal number as f"},
		{`{"type":"number"}`, `{"type":"number","exclusiveMinimum":0}`, "no longer allows a number below or equal to 0 as f"},
		{`{"type":"string","maxLength":5}`, text, "allows more than 5 characters as f"},
		{`{"enum":["a"]}`, `{"enum":["a","b"]}`, `allows the value "b" of f`},
		{object("by!", text), object("author!", text), "adds the field f.author; removes the field f.by"},
		{listOf(object("a", text)), listOf(object("a!", text)), "requires the field f[].a"},
		{mapOf(object()), mapOf(object("a", text)), "adds the field f.*.a"},
		{`{"properties":{"a":{}}}`, `{"properties":{"a":{},"b":{}}}`, "adds the field f.b"},
		{object("next", self), object("next", self, "a", text), "adds the field f.a"},
		{
			anyOf(tagged("card", "number", text), tagged("cash")),
			anyOf(tagged("gift", "code!", text), tagged("cash", "tip", integer), tagged("card", "number", text)),
			`adds the field f.tip; allows the value "gift" of f.type`,
		},
	} {
		old, next := mustParse(t, object("f", c.old)), mustParse(t, object("f", c.next))
		if got := describeChanges(stored(t, old), next); got != c.want || Equal(old, next) != (c.want == "") {
			t.Errorf("%s to %s: got %q, want %q", c.old, c.next, got, c.want)
		}
	}
}

// A truncated list of new optional fields hides neither a required field nor an unreadable value.
func TestLongListKeepsEachReason(t *testing.T) {
	pairs := []string{"y!", text, "z", text}
	for i := range 2 * maxPaths {
		pairs = append(pairs, fmt.Sprint("a", i), text)
	}
	found := Unaccepted(mustParse(t, object(pairs...)), mustParse(t, object("z", integer)))
	found = slices.DeleteFunc(found, func(d Difference) bool { return d.Optional })
	if got, want := fmt.Sprint(found), "[the field y a string as z]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// chain returns a schema with n definitions, each of which refers to the next, followed by last.
func chain(n int, link func(next string) string, last string) string {
	var definitions strings.Builder
	for i := range n {
		fmt.Fprintf(&definitions, `"%d":%s,`, i, link(fmt.Sprintf(`{"$ref":"#/$defs/%d"}`, i+1)))
	}
	return fmt.Sprintf(`{"$ref":"#/$defs/0","$defs":{%s"%d":%s}}`, &definitions, n, last)
}

// Without budgets, none of these would finish.
func TestExponentialTypes(t *testing.T) {
	value := []byte(strings.Repeat(`{"a":`, 60) + "true" + strings.Repeat("}", 60))
	for name, link := range map[string]func(string) string{
		"fields":   func(next string) string { return object("a", next, "b", next) },
		"branches": func(next string) string { return anyOf(object("a", next), object("a!", next)) },
		"unions":   func(next string) string { return anyOf(next, next) },
	} {
		old, next := mustParse(t, chain(30, link, text)), mustParse(t, chain(30, link, integer))
		exercise(t, old, value)
		if Equal(old, next) {
			t.Errorf("%s: the difference at the end was not found", name)
		}
	}
	copies := func(next string) string { return anyOf(next, `{"minimum":1,`+next[1:]) }
	if parsed := mustParse(t, chain(30, copies, integer)); !parsed.IsOpaque() {
		t.Errorf("a type with 2^30 variants has %d, and none is opaque", len(parsed.Variants))
	}
}

func TestComparisonBudget(t *testing.T) {
	a, b := mustParse(t, chain(401, listOf, self)), mustParse(t, chain(409, listOf, self))
	if got := Changes(a, b); len(got) != 1 || got[0].Reason != TooComplex || !Equal(a, b) {
		t.Errorf("cycles of coprime lengths have the changes %v, want only that they are too complex", got)
	}
}
