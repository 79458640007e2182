package schema

import (
	"strings"
	"testing"
)

func parsed(t *testing.T, text string, refs ...string) *JSON {
	t.Helper()
	all := map[string][]byte{}
	for i := 0; i+1 < len(refs); i += 2 {
		all[refs[i]] = []byte(refs[i+1])
	}
	s, problem := ParseJSON([]byte(text), all)
	if len(problem) > 0 {
		t.Fatalf("%s: %v", text, problem[0].Error())
	}
	return s
}

func TestViolationsNameFieldAndRule(t *testing.T) {
	const order = `{"type": "object", "required": ["buyer"], "additionalProperties": false, "properties": {
		"buyer": {"type": "string", "maxLength": 20}, "total": {"type": "number", "minimum": 0}, "state": {"enum": ["open", "paid"]},
		"at": {"type": "string", "format": "date-time"}, "mail": {"type": "string", "pattern": "^[^@]+@[^@]+$"},
		"items": {"type": "array", "items": {"type": "object", "properties": {"price": {"type": "integer"}}}},
		"pay": {"oneOf": [{"type": "object", "required": ["card"], "properties": {"card": {"type": "string"}}}, {"type": "null"}]}}}`
	s := parsed(t, order)
	for data, want := range map[string]string{
		`{"buyer": "ann", "total": 1.5, "items": [{"price": 2}], "at": "2026-01-01T00:00:00Z", "pay": null}`: "",
		`{"total": 1}`:                                  "data.buyer is missing",
		`{"buyer": 4111111111111111}`:                   "data.buyer is a number, but must be a string",
		`{"buyer": "a", "totl": 1}`:                     "data.totl is not a field in the schema",
		`{"buyer": "a", "total": -4111}`:                "data.total must be at least 0",
		`{"buyer": "a", "state": "4111"}`:               `data.state must be one of "open", "paid"`,
		`{"buyer": "a", "at": "blah"}`:                  "data.at is not a valid date-time",
		`{"buyer": "a", "mail": "4111"}`:                "data.mail must match the pattern ^[^@]+@[^@]+$",
		`{"buyer": "a", "items": [{}, {"price": "x"}]}`: "data.items[1].price is a string, but must be an integer",
		`{"buyer": "a", "pay": {"card": 4111}}`:         "data.pay.card is a number, but must be a string",
		`{"buyer": "a", "pay": 4111}`:                   "data.pay matches none of the allowed alternatives",
		`{"buyer": "4111111111111111111111111111"}`:     "data.buyer violates maxLength: 20",
		`[]`:   "data is an array, but must be an object",
		`{"a`:  "data is not valid JSON",
		`null`: "data is null, but must be an object",
	} {
		got := ""
		if m := s.Check([]byte(data)); m != nil {
			got = m.Error()
		}
		if got != want {
			t.Errorf("%s\n got %q\nwant %q", data, got, want)
		}
		if strings.Contains(got, "4111") {
			t.Errorf("%s: the violation reveals a value: %s", data, got)
		}
	}
}

func TestFileEncodingsAreAccepted(t *testing.T) {
	s := parsed(t, `{"type": "object", "properties": {"a": {"type": "integer"}}}`)
	for data, want := range map[string]string{
		"\ufeff{\"a\": 1}\r\n": "", "\xff\xfe{\x00}\x00": "", "\ufeff{\"a\": \"1\"}": "data.a is a string, but must be an integer",
		"{\"b\": \"\xe4\"}": "data is not valid JSON", "": "data is not valid JSON",
	} {
		if got := s.Check([]byte(data)); got == nil && want != "" || got != nil && got.Error() != want {
			t.Errorf("%q: %v, want %q", data, got, want)
		}
	}
}

func TestLongNumbersAreRejected(t *testing.T) {
	s := parsed(t, `{"properties": {"n": {"minimum": 1, "multipleOf": 3}}}`)
	for _, data := range []string{
		`{"n":1e10000000}`, `{"n":1E-401}`, `{"n":` + strings.Repeat("7", 1_000_000) +
			`}`, `{"m":"1e9999999","n":-1e+0000401}`,
	} {
		// This message shows that the number was rejected before any arithmetic.
		if m := s.Check([]byte(data)); m == nil || m.Field != "data.n" || !strings.Contains(m.Error(), "exceeds 400 digits") {
			t.Errorf("%.30s: %v", data, m)
		}
	}
	if m := s.Check([]byte(`{"text": "1e10000000", "n": 3e300}`)); m != nil {
		t.Errorf("a text and a number that is long enough: %s", m.Error())
	}
	nested := `{"a":[1,{"b":"]","c":[[],{}, 1e999]}]}`
	if m := s.Check([]byte(nested)); m == nil || m.Field != "data.a[1].c[2]" {
		t.Errorf("the path of a long number: %v", m)
	}
}

func TestInvalidSchemasAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		`{"properties": {"a": {"type": "nmber"}}}`:                "properties.a.type must be one of",
		`{"properties": {"a": {"$ref": "file:///etc/passwd"}}}`:   "properties.a.$ref has an unresolved reference",
		`{"properties": {"a": {"$ref": "http://127.0.0.1:1/a"}}}`: "properties.a.$ref has an unresolved reference",
		`{"properties": {"a": {"$ref": "#/$defs/b"}}}`:            "properties.a.$ref refers to a location that does not exist",
		`{"properties": {"a": {"pattern": "(a)\\1"}}}`:            "properties.a.pattern cannot be used as a pattern: it is invalid, or has a backreference",
		`{"$ref": "#"}`: "has a reference cycle",
		`{"properties": {"n": {"minimum": 1e10000000}}}`: "contains a number whose length or exponent exceeds 400 digits",
		`{"a": `: "is not valid JSON",
	} {
		s, problem := ParseJSON([]byte(text), nil)
		if len(problem) == 0 || s != nil || !strings.Contains(problem[0].Error(), want) {
			t.Errorf("%s\n got %v\nwant %s", text, problem, want)
		}
	}
}

func TestIneffectiveKeywordsAreAnnotations(t *testing.T) {
	for text, want := range map[string]string{
		`{"requried": ["b"]}`:                                "requried is not a JSON Schema keyword",
		`{"properties": {"a": {"min": 1}, "b": {"min": 1}}}`: "properties.a.min is not a JSON Schema keyword",
		`{"properties": {"a": {"format": "datetime"}}}`:      `properties.a.format is "datetime", which is an unknown format`,
		`{"then": {"type": "string"}}`:                       "then has no effect without if",
		`{"items": {}, "additionalItems": false}`:            "additionalItems is not a keyword in this draft",
		`{"$schema": "http://json-schema.org/draft-07/schema#", "$ref": "#/definitions/a", "const": 1, "definitions": {"a": {}}}`: "const is ignored next to $ref",
	} {
		s := parsed(t, text)
		if all := s.Ignored(); len(all) != 1 || !strings.HasPrefix(all[0].Path+" "+all[0].Reason, want) {
			t.Errorf("%s\n got %v\nwant %s", text, all, want)
		}
		if m := s.Check([]byte(`{"a": "x"}`)); m != nil {
			t.Errorf("%s: %v", text, m)
		}
	}
	if s := parsed(t, `{"x-owner": {"minim": 1}, "properties": {"requried": {"x-note": true, "pattern": "^a"}}}`); len(s.Ignored()) > 0 {
		t.Errorf("custom keywords are reported: %v", s.Ignored())
	}
}

func TestReferences(t *testing.T) {
	tree := parsed(t,
		`{"type": "object", "properties": {"name": {"type": "string"}, "children": {"type": "array", "items": {"$ref": "#"}}}}`)
	if m := tree.Check([]byte(`{"children": [{"children": [{"name": 1}]}]}`)); m == nil ||
		m.Field != "data.children[0].children[0].name" {
		t.Errorf("in a tree: %v", m)
	}
	money := `{"$defs": {"amount": {"type": "integer"}}}`
	s := parsed(t, `{"properties": {"total": {"$ref": "common/money.json#/$defs/amount"}}}`, "common/money.json", money)
	if m := s.Check([]byte(`{"total": "1"}`)); m == nil || m.Field != "data.total" {
		t.Errorf("in another document: %v", m)
	}
}
