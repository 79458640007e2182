package jsondata

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

// encodeUTF16 encodes text as UTF-16 with a byte order mark.
func encodeUTF16(text string, order binary.AppendByteOrder) string {
	b := order.AppendUint16(nil, 0xfeff)
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestClassify(t *testing.T) {
	for name, c := range map[string]struct{ data, declared, kept, contentType, wrong string }{
		"JSON":                        {data: `{"a":1}`, kept: `{"a":1}`, contentType: TypeJSON},
		"a number":                    {data: "12", kept: "12", contentType: TypeJSON},
		"blanks stay":                 {data: "\n{\r\n \"a\": 1 }\n", kept: "\n{\r\n \"a\": 1 }\n", contentType: TypeJSON},
		"a mark":                      {data: "\ufeff{}\n", kept: "{}\n", contentType: TypeJSON},
		"a mark, declared":            {data: "\ufeff[1]", declared: "application/x+json", kept: "[1]", contentType: "application/x+json"},
		"UTF-16":                      {data: encodeUTF16(`{"a":"é𝄞"}`, binary.LittleEndian), kept: `{"a":"é𝄞"}`, contentType: TypeJSON},
		"UTF-16, big end first":       {data: encodeUTF16(`{"a":"é𝄞"}`, binary.BigEndian), declared: TypeJSON, kept: `{"a":"é𝄞"}`, contentType: TypeJSON},
		"broken in UTF-16":            {data: encodeUTF16(" {", binary.BigEndian), wrong: "is not valid JSON"},
		"broken":                      {data: "\n{\"a\":1,}", wrong: "line 2, column 8"},
		"broken list":                 {data: "[INFO] started", wrong: "is not valid JSON"},
		"a log line":                  {data: "[INFO] started", declared: "text/plain", kept: "[INFO] started", contentType: "text/plain"},
		"declared, and no JSON":       {data: "// by hand\n{}", declared: "application/json; charset=utf-8", wrong: "JSON: column 1"},
		"declared, and empty":         {data: " ", declared: TypeJSON, wrong: "it is empty"},
		"two documents":               {data: "{}\n{}", wrong: "line 2, column 1"},
		"Latin-1 in JSON":             {data: "{\"a\":\"Jos\xe9\"}", wrong: "byte 10 is 0xe9"},
		"Latin-1 in declared JSON":    {data: "\"Jos\xe9\"", declared: TypeJSON, wrong: "byte 5 is 0xe9"},
		"a mark, and Latin-1":         {data: "\ufeff\"\xe9\"", declared: TypeJSON, wrong: "byte 5 is 0xe9"},
		"text":                        {data: "hello", kept: "hello", contentType: TypeText},
		"text with a mark":            {data: "\ufeffhello", kept: "\ufeffhello", contentType: TypeText},
		"text in UTF-16":              {data: encodeUTF16("héllo", binary.LittleEndian), kept: "héllo", contentType: TypeText},
		"Latin-1 declared as text":    {data: "caf\xe9", declared: "text/plain", wrong: "is not valid UTF-8"},
		"Latin-1 in its charset":      {data: "caf\xe9", declared: "text/plain; charset=ISO-8859-1", kept: "caf\xe9", contentType: "text/plain; charset=ISO-8859-1"},
		"a page that names its own":   {data: "<meta charset=latin1>\xe9", declared: "text/html", kept: "<meta charset=latin1>\xe9", contentType: "text/html"},
		"bytes":                       {data: "\x00\xff", kept: "\x00\xff", contentType: TypeBytes},
		"declared bytes stay":         {data: "\ufeff{", declared: "image/png", kept: "\ufeff{", contentType: "image/png"},
		"half a character":            {data: "\xff\xfe{\x00\"", wrong: "the last character is truncated"},
		"half a pair":                 {data: "\xff\xfe{\x00\x00\xd8", wrong: "unpaired surrogate"},
		"UTF-32":                      {data: "\xff\xfe\x00\x00{\x00\x00\x00", wrong: "UTF-32"},
		"nothing":                     {},
		"nothing, of a declared type": {declared: "text/plain", contentType: "text/plain"},
	} {
		kept, contentType, err := Classify([]byte(c.data), c.declared)
		if c.wrong != "" {
			if err == nil || !strings.Contains(err.Error(), c.wrong) {
				t.Errorf("%s: %v, want %q", name, err, c.wrong)
			}
			continue
		}
		if err != nil || string(kept) != c.kept || contentType != c.contentType {
			t.Errorf("%s: %q of type %q, %v", name, kept, contentType, err)
		}
	}
}

func TestIsType(t *testing.T) {
	for contentType, want := range map[string]bool{
		"application/json": true, "Application/JSON ; charset=utf-8": true, "text/json": true, "application/cloudevents+json": true,
		"": false, "text/plain": false, "application/jsonl": false, "application/x-ndjson": false, "text/plain; a=+json": false,
	} {
		if IsType(contentType) != want {
			t.Errorf("%q: %v", contentType, !want)
		}
	}
}

func TestAppendLine(t *testing.T) {
	for data, want := range map[string]string{
		`{"a": 1}`:              `x{"a": 1}`,
		" {\"a\": 1}\r\n":       `x{"a": 1}`,
		"{\n \"a b\": \"\\n\"}": `x{"a b":"\n"}`,
		"\ufeff{}\n":            `x{}`,
		`"<&>` + "\u2028\"\n":   `x"<&>` + "\u2028\"",
	} {
		if got, ok := AppendLine([]byte("x"), []byte(data)); !ok || string(got) != want {
			t.Errorf("%q: %q, %v", data, got, ok)
		}
	}
	for _, data := range []string{"", " ", "{", "\"\xff\"", "{}{}"} {
		if got, ok := AppendLine([]byte("x"), []byte(data)); ok || string(got) != "x" {
			t.Errorf("%q: %q, %v", data, got, ok)
		}
	}
}

func TestSame(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{`{"a":1}`, "\ufeff{ \"a\" : 1 }\n", true},
		{`{"a":1}`, encodeUTF16("{\"a\":1}\r\n", binary.LittleEndian), true},
		{`{"a":"x y"}`, `{"a":"xy"}`, false},
		{`1`, `1.0`, false},
		{`{`, `{`, false},
	} {
		if Same([]byte(c.a), []byte(c.b)) != c.same {
			t.Errorf("%q and %q: %v", c.a, c.b, !c.same)
		}
	}
}

// FuzzClassify checks that Classify never panics, and that its JSON output is valid, stable and can be written as one
// line.
func FuzzClassify(f *testing.F) {
	f.Add([]byte("\ufeff{\"a\":\n1}"), "")
	f.Add([]byte("\xfe\xff\x00{\xd8\x34\xdd\x1e"), "application/json")
	f.Fuzz(func(t *testing.T, data []byte, declared string) {
		kept, contentType, err := Classify(data, declared)
		if err != nil || !IsType(contentType) {
			return
		}
		if !json.Valid(kept) || !utf8.Valid(kept) {
			t.Fatalf("%q became %q", data, kept)
		}
		again, _, err := Classify(kept, contentType)
		if err != nil || !bytes.Equal(again, kept) {
			t.Fatalf("%q became %q, then %q, %v", data, kept, again, err)
		}
		line, ok := AppendLine(nil, kept)
		if !ok || bytes.ContainsAny(line, "\r\n") || !Same(line, data) {
			t.Fatalf("%q in a line: %q, %v", data, line, ok)
		}
	})
}
