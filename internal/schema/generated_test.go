package schema

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// checkVerdicts validates JSON documents against a schema.
func checkVerdicts[T ~string | ~[]byte](t *testing.T, name string, s *JSON, valid, invalid []T) {
	t.Helper()
	for _, data := range valid {
		if m := s.Check([]byte(data)); m != nil {
			t.Errorf("%s: %s is rejected: %v", name, data, m)
		}
	}
	for _, data := range invalid {
		if s.Check([]byte(data)) == nil {
			t.Errorf("%s: %s is accepted", name, data)
		}
	}
}

func TestGeneratedSchemas(t *testing.T) {
	for _, tool := range []string{"pydantic", "zod"} {
		lines, err := os.ReadFile("testdata/generated/" + tool + ".jsonl")
		if err != nil {
			t.Fatal(err)
		}
		for line := range bytes.Lines(lines) {
			var c struct {
				Name           string
				Schema         json.RawMessage
				Valid, Invalid []json.RawMessage
			}
			if err := json.Unmarshal(line, &c); err != nil {
				t.Fatal(err)
			}
			name, s := tool+" "+c.Name, parsed(t, string(c.Schema))
			if err := new(Complexity).Add(c.Schema); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			checkVerdicts(t, name, s, c.Valid, c.Invalid)
			// A model gains a field in every object.
			next := parsed(t, strings.ReplaceAll(string(c.Schema), `"properties":{`, `"properties":{"added":{"type":"boolean"},`))
			if changes := s.BreakingChanges(next); changes != nil {
				t.Errorf("%s: a new optional field is reported as %v", name, changes)
			}
		}
	}
}

// checkStrings validates strings, which are separated by two spaces, against a schema with one keyword.
func checkStrings(t *testing.T, keyword, value, valid, invalid string) {
	t.Helper()
	quote := func(list string) (all [][]byte) {
		for text := range strings.SplitSeq(list, "  ") {
			quoted, _ := json.Marshal(text)
			all = append(all, quoted)
		}
		return all
	}
	text, _ := json.Marshal(map[string]string{keyword: value})
	checkVerdicts(t, value, parsed(t, string(text)), quote(valid), quote(invalid))
}

func TestFormats(t *testing.T) {
	for _, c := range [][3]string{
		{"date-time", "2024-02-29t10:11:12.123456789012z  1998-12-31T15:59:60-08:00", "2026-01-01T10:11:12  2026-01-01 10:11:12Z  2026-01-01T+1:11:12Z  2026-02-30T10:11:12Z"},
		{"time", "23:59:60Z  00:29:60+00:30  08:30:06.2-00:00", "08:30:06  22:59:60Z  24:00:00Z  08:30:61Z  08:30:06.Z  08:30:06+24:00  08:30:06++1:00  08:30:06.5"},
		{"duration", "P4Y  PT0S  P1DT12H  P2W  PT1.5S  -P1D", "P  PT  P1YT  P1Y2W  P2D1Y  P1H  PT1.S  P1.5D  P1  PD  1D"},
		{"email", `a.b+c@example.com  "a\"b@"@example.com  a@[127.0.0.1]  a@[IPv6:::1]`, "@example.com  a..b@example.com  a@  a@example.com.  a@[127.0.0.300]  ä@example.com  a b@c"},
		{"hostname", "a  a-1.example.com  example.com.", "-a  a_b  a..b  .  " + strings.Repeat("a", 64)},
		{"ipv4", "10.0.0.1", "+1.2.3.4  1.2.3.-0  01.2.3.4  1.2.3  ::1"},
		{"uri", "http://u:p@[::1]:80/a%20b?c=/d#e  urn:a:b  mailto:a@b  file:///a  http://a%41/  x://[v1.a]", "//a/b  a  http://a/b c  http://a/ä  http://a/{b}  http://a/?%zz  http://a:b/  http://::1/  1a:b  http://a/#b#c"},
		{"uri-reference", "/a  //a/b  #f  a/b:c  ", `\\a  #a b  :a  /ä`},
		{"iri", "http://ä.example/ö?ü#ß", "/ä  http://a/b c"},
		{"iri-reference", "//ä/ö  #ü", `#ä\b`},
		{"uri-template", "https://a/b{/id}{?page,size}{#f}  {+a.b:30}{c*}  http://{host}:{port}/  a", "a/{id  a}  {}  {a:0}  {a b}  {{a}}  {a..b}  a b"},
		{"regex", `^a(?=b)  (a)\1  \u00e4`, "(  [a  (?=a"},
	} {
		checkStrings(t, "format", c[0], c[1], c[2])
	}
}

func TestECMAScriptPatterns(t *testing.T) {
	for _, c := range [][3]string{
		{`a(?=bc)`, "abc  xabcd", "ab  acb"},
		{`^(?!ab|cd$)\w+$`, "a  cde  ba", "ab  abc  cd"},
		{`(?<=\$)\d+\b(?<!0)`, "$15  a $7.", "15  $10"},
		{`^(?:(?!--).)*$`, "a-b-  ", "a--b"},
		{`^(?=a(?!b(?<=ab)c))`, "ab  ac", "abc  b"},
		{`^(?<ahead>x)[(?=]\u00e4\u{1F600}\ud83d\ude00$`, "x=ä😀😀", "xä😀😀"},
		{`^[^][\b\cJ[]$`, "\n\b  a\n  a[", "ab"},
		{`^\p{Script=Greek}\P{Extended_Pictographic}[\p{Emoji_Component}a]$`, "αa1", "aa1  α😀1"},
		{`^(?=(a+)+$)a`, "aaa", strings.Repeat("a", 5000) + "b"},
	} {
		checkStrings(t, "pattern", c[0], c[1], c[2])
	}
	s := parsed(t, `{"patternProperties": {"^(?!x-)": false}}`)
	checkVerdicts(t, "patternProperties", s, []string{`{"x-a": 1}`}, []string{`{"a": 1}`})
	if _, err := compilePattern(strings.Repeat("(?=a)", maxLookarounds+1)); err == nil {
		t.Error("too many lookarounds are accepted")
	}
	if new(Complexity).Add([]byte(`{"pattern": "(?=a)`+strings.Repeat("x{1000}", 3000)+`"}`)) == nil {
		t.Error("a large pattern with a lookahead is within the limits")
	}
}
