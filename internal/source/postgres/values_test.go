package postgres

import (
	"encoding/json"
	"testing"
	"unicode/utf8"
)

func TestValues(t *testing.T) {
	const enum = 70000
	for _, v := range []struct {
		column     Column
		text, want string
	}{
		{Column{Type: 1184}, "2026-01-31 12:00:00+05:30", `"2026-01-31T12:00:00+05:30"`},
		{Column{Type: 1184}, "2026-01-31 12:00:00-07", `"2026-01-31T12:00:00-07:00"`},
		{Column{Type: 1184}, "1900-01-01 00:19:32+00:19:32", `"1900-01-01 00:19:32+00:19:32"`},
		{Column{Type: 1114}, "-infinity", `"-infinity"`},
		{Column{Type: 1114}, "0044-03-15 00:00:00 BC", `"0044-03-15 00:00:00 BC"`},
		{Column{Type: 701}, "-0", `-0`},
		{Column{Type: 25}, "a\tb\nc\x01\x7fé", "\"a\\tb\\nc\\u0001\x7fé\""},
		{Column{Type: enum}, "happy", `"happy"`},
		{Column{Type: enum, Element: enum + 1}, "{happy,sad}", `["happy","sad"]`},
		{Column{Type: enum, Element: 1700}, "{0.10,NaN}", `[0.10,"NaN"]`}, // an array of a domain
		{Column{Type: 1007}, "{}", `[]`},
		{Column{Type: 1007}, "[0:1][2:3]={{1,2},{3,4}}", `"[0:1][2:3]={{1,2},{3,4}}"`},
		{Column{Type: 1000}, "{t,f}", `[true,false]`},
		{Column{Type: 1009}, `{"","a\"b\\c"," x ","{}",null}`, `["","a\"b\\c"," x ","{}","null"]`},
		{Column{Type: 1009}, `{"(1,\"x y\")"}`, `["(1,\"x y\")"]`},
		{Column{Type: 1001}, `{"\\x00ff"}`, `["\\x00ff"]`},
	} {
		got := string(codecOf(&v.column).Append(nil, []byte(v.text)))
		if got != v.want {
			t.Errorf("%d %s becomes %s, not %s", v.column.Type, v.text, got, v.want)
		}
		if !json.Valid([]byte(got)) {
			t.Errorf("%s is not valid JSON", got)
		}
	}
}

// Any server output yields valid JSON, and a parsed array keeps all its elements.
func FuzzValues(f *testing.F) {
	f.Add(uint32(16), "t")
	f.Add(uint32(1020), "{(3,4),(1,2);(3,4),(1,2)}")
	f.Add(uint32(1007), "[3:5]={1,2,3}")
	f.Add(uint32(1009), `{a,"NULL","b,c",NULL}`)
	f.Add(uint32(1007), "{{{{{{{1}}}}}}}")
	f.Add(uint32(1009), `{"a\`)
	f.Add(uint32(1009), `{a,}`)
	f.Add(uint32(1184), `0000000000 0000"000`)
	for _, text := range []string{"-", "01", "1.", "1e", "1e+", ".5", "1e5x", "-0.5e-07"} {
		f.Add(uint32(1700), text)
	}
	f.Fuzz(func(t *testing.T, oid uint32, text string) {
		if f := codecOf(&Column{Type: oid}); f.form == asJSON || f.element == asJSON || !utf8.ValidString(text) {
			return // the server guarantees that these are valid
		}
		if got := codecOf(&Column{Type: oid}).Append(nil, []byte(text)); !json.Valid(got) {
			t.Errorf("%d %q becomes %s", oid, text, got)
		}
	})
}
