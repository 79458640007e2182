package schema

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/api/jsondata"
)

// The fast path never accepts a document that the library rejects.
func TestFastPathHasNoFalsePositives(t *testing.T) {
	names := []string{"a", "b", "c"}
	rapid.Check(t, func(t *rapid.T) {
		text, _ := json.Marshal(anySchema(2, names).Draw(t, "schema"))
		s, problem := ParseJSON(text, nil)
		if len(problem) > 0 {
			t.Skip("no schema")
		}
		for range 5 {
			doc, _ := json.Marshal(anyValue(2).Draw(t, "data"))
			checkNoFalsePositive(t, s, doc)
		}
	})
}

func checkNoFalsePositive(t rapid.TB, s *JSON, doc []byte) {
	if s.table.certainlyValid(doc) {
		if m := s.validateFully(jsondata.Value(doc)); m != nil {
			t.Fatalf("%q\nthe fast path accepted it, but the library reports: %s", doc, m.Error())
		}
	}
}

func TestFastPathRejectsMalformedJSON(t *testing.T) {
	for _, text := range []string{`{}`, typicalSchema} {
		s := parsed(t, text)
		rapid.Check(t, func(t *rapid.T) {
			doc, _ := json.Marshal(anyValue(2).Draw(t, "data"))
			for range 20 {
				checkNoFalsePositive(t, s, corruptJSON(t, doc))
				checkNoFalsePositive(t, s, corruptJSON(t, []byte(order)))
			}
		})
	}
}

func FuzzQuickCheck(f *testing.F) {
	all, _ := ParseJSON([]byte(`{}`), nil)
	orders, _ := ParseJSON([]byte(typicalSchema), nil)
	f.Add([]byte(order))
	f.Fuzz(func(t *testing.T, doc []byte) {
		checkNoFalsePositive(t, all, doc)
		checkNoFalsePositive(t, orders, doc)
	})
}

// corruptJSON inserts valid and invalid JSON fragments into a document, or replaces parts of it with them.
func corruptJSON(t *rapid.T, doc []byte) []byte {
	for range rapid.IntRange(1, 3).Draw(t, "pieces") {
		piece := rapid.SampledFrom([]string{
			"", " ", "\t", ",", ":", "{", "}", "[", "]", `"`, `\`, `\n`, `\x`, `\u00e4`, `\u00g4`, `\ud834`, `\ud834\udd1e`, "ä", "\xe4", "\x01", "\x00", "0", "1", "-", ".", "e", "E+2",
			"true", "null", `"a":`, `"b":1,`, "\ufeff", "0.30000000000000004",
		}).Draw(t, "piece")
		from := rapid.IntRange(0, len(doc)).Draw(t, "from")
		to := rapid.IntRange(from, min(from+2, len(doc))).Draw(t, "to")
		doc = slices.Concat(doc[:from], []byte(piece), doc[to:])
	}
	return doc
}

func TestFastPathFormats(t *testing.T) {
	formats := map[string]*JSON{}
	for name := range fastFormats {
		formats[name] = parsed(t, `{"format": "`+name+`"}`)
	}
	parts := rapid.SampledFrom([]string{
		"2024", "0000", "-02", "-13", "-00", "-29", "-28", "-31", "T", "t", "23", "24", ":59", ":60", ":00", ".5", ".", ".123456789", "Z", "+01:00", "a", "0",
		"0f8fad5b-d9cb-469f-a165-70867728950e",
	})
	rapid.Check(t, func(t *rapid.T) {
		text := ""
		for _, part := range rapid.SliceOfN(parts, 1, 8).Draw(t, "parts") {
			text += part
		}
		for name, s := range formats {
			if doc := []byte(`"` + text + `"`); s.table.certainlyValid(doc) && s.validateFully(doc) != nil {
				t.Fatalf("%s was accepted as a %s", text, name)
			}
		}
	})
}

func TestFastPathNumbers(t *testing.T) {
	numbers := rapid.StringMatching(`-?(0|[1-9][0-9]{0,2})(\.[0-9]{1,2}|\.[0-9]{14,18})?|-?1e-?(2|400)`)
	rapid.Check(t, func(t *rapid.T) {
		limit := numbers.Draw(t, "limit")
		for _, name := range []string{"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"} {
			s, problem := ParseJSON([]byte(`{"`+name+`": `+limit+`}`), nil)
			if problem != nil {
				t.Fatal(problem[0].Error())
			}
			for _, doc := range []string{limit, limit + "0", limit + ".0", limit + "1", limit[:len(limit)-1], "0", numbers.Draw(t, "number")} {
				checkNoFalsePositive(t, s, []byte(doc))
			}
		}
	})
	s := parsed(t, `{"minimum": 0, "exclusiveMaximum": 100.5}`)
	for _, doc := range []string{"0", "0.00", "100.4999", "100.49999999999"} {
		if !s.table.certainlyValid([]byte(doc)) {
			t.Errorf("the fast path did not accept %s", doc)
		}
	}
	if parsed(t, `{}`).table.certainlyValid([]byte("0." + strings.Repeat("0", maxDigits) + "1")) {
		t.Error("the fast path accepted a number that is too long")
	}
}

func TestFastPathCountsCharacters(t *testing.T) {
	s := parsed(t, `{"minLength": 4, "maxLength": 4}`)
	for doc, want := range map[string]bool{`"Jörg"`: true, `"J\u00f6rg"`: true, `"öäü"`: false, `"\n\n"`: false, `"12345"`: false} {
		if got := s.table.certainlyValid([]byte(doc)); got != want {
			t.Errorf("%s: %v", doc, got)
		}
	}
}

const typicalSchema = `{"type": "object", "required": ["buyer", "total"], "properties": {"buyer": {"type": "string", "maxLength": 100},
	"total": {"type": "number", "minimum": 0}, "state": {"enum": ["open", "paid"]}, "at": {"type": "string", "format": "date-time"},
	"items": {"type": "array", "items": {"$ref": "#/$defs/item"}}}, "$defs": {"item": {"type": "object", "required": ["sku"], "properties": {
	"sku": {"type": "string"}, "price": {"type": "number"}, "n": {"type": "integer"}}}}}`

const order = `{"buyer": "Ann Example", "total": 1234.5, "state": "open", "at": "2026-01-15T10:11:12.5Z", "note": null, "items": [
	{"sku": "tv-1", "price": 900.5, "n": 1}, {"sku": "cable", "price": 8, "n": 2}, {"sku": "phone", "price": 326, "n": 1}]}`

func TestFastPathHandlesCommonCases(t *testing.T) {
	s := parsed(t, typicalSchema)
	if !s.table.certainlyValid([]byte(order)) {
		t.Error("the fast path did not accept a typical event")
	}
	for _, doc := range []string{
		`{"buyer": "Jörg", "total": 0.30000000000000004}`, `{"buyer": "J\u00f6rg \"J\"", "total": 0, "größe": 1}`, ` { "buyer":"" , "total":1.0,"a\/b":[ ] , "b":[-0.5,{ }]}` + "\n",
	} {
		if !s.table.certainlyValid([]byte(doc)) {
			t.Errorf("the fast path did not accept %s", doc)
		}
	}
	if n := testing.AllocsPerRun(100, func() { _ = s.Check([]byte(order)) }); n > 2 {
		t.Errorf("the check made %v allocations", n)
	}
}

func TestSlowKeywordsAreListed(t *testing.T) {
	if slow := parsed(t, typicalSchema).SlowPaths(); slow != nil {
		t.Errorf("the usual: %q", slow)
	}
	named := parsed(t, `{"$id": "https://shop.example/order", "properties": {"id": {"type": "string"}, "anchor": true, "of": {"$ref": "#/$defs/id"}},
		"$defs": {"id": {"type": "integer"}}}`)
	if slow := named.SlowPaths(); slow != nil || !named.table.certainlyValid([]byte(`{"id": "a", "of": 1}`)) || named.table.certainlyValid([]byte(`{"id": "a", "of": "b"}`)) {
		t.Errorf("fields that are named like keywords: %q", slow)
	}
	if slow := parsed(t, `{"properties": {"a": {"$id": "https://shop.example/a", "$ref": "#"}}}`).SlowPaths(); slow == nil {
		t.Error("the fast path ignored a nested $id, which changes how references resolve")
	}
	s := parsed(t, `{"properties": {"sku": {"pattern": "^a"}, "pay": {"oneOf": [{}]}, "items": {"items": {"$ref": "#/$defs/a"}},
		"tree": {"$ref": "#"}}, "$defs": {"a": {"properties": {"n": {"multipleOf": 2}}}}}`)
	if got := strings.Join(s.SlowPaths(), ", "); got != "multipleOf at data.items[].n, oneOf at data.pay, pattern at data.sku" {
		t.Error(got)
	}
}

func BenchmarkCheck(b *testing.B) {
	s, _ := ParseJSON([]byte(typicalSchema), nil)
	data := []byte(order)
	b.Run("quick", func(b *testing.B) {
		for b.Loop() {
			_ = s.Check(data)
		}
	})
	b.Run("library", func(b *testing.B) {
		for b.Loop() {
			_ = s.validateFully(data)
		}
	})
}
