package avro

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// Package confluent also tests this package, against records from Confluent's Python client.

const testLimit = 1 << 16

func parse(t testing.TB, text string) *Schema {
	t.Helper()
	s, err := Parse(text)
	if err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
	return s
}

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	data, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func annotated(base, name string) string {
	return `{"type":"` + base + `","logicalType":"` + name + `"}`
}

const (
	money = `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`
	pair  = `{"type":"record","name":"Pair","fields":[{"name":"a","type":"int"},{"name":"b","type":["null","int"]}]}`
	event = `["null",` + pair + `,{"type":"map","values":"int"}]`
)

var roundTrips = []struct{ schema, data, text string }{
	{`"double"`, "000000000000f0ff", `"-Infinity"`},
	{`"double"`, "0000000000000080", `-0`},
	{`"float"`, "ffff7f7f", `3.4028235e+38`},
	{`{"type":"array","items":"null"}`, "0400", `[null,null]`},
	{`{"type":"map","values":"int"}`, "00", `{}`},
	{money, "0207", `0.07`},
	{`{"type":"bytes","logicalType":"decimal","precision":1,"scale":2}`, "0207", `"Bw=="`}, // invalid, so ignored
	{annotated("bytes", "big-decimal"), "0602ce04", `-0.50`},
	{annotated("long", "timestamp-nanos"), "ffffffffffffffffff01", `"1677-09-21T00:12:43.145224192Z"`},
	{annotated("long", "timestamp-millis"), "01", `"1969-12-31T23:59:59.999Z"`},
	{annotated("long", "timestamp-millis"), "feffffffffffffffff01", `9223372036854775807`},
	{annotated("int", "date"), "feffffff0f", `2147483647`},
	{annotated("int", "time-millis"), "01", `-1`},
	{annotated("string", "date"), "0261", `"a"`},
	{`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, "000102030405060708090a0b0c0d0e0f", `"00010203-0405-0607-0809-0a0b0c0d0e0f"`},
	{`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`, "0100000002000000ffffffff", `{"months":1,"days":2,"milliseconds":4294967295}`},
	{`["bytes","string"]`, "020861626364", `"abcd"`},
	{`["float","double","long"]`, "040a", `5`},
	{`["float","double"]`, "029a9999999999b93f", `0.1`},
	{event, "00", `null`},
	{event, "020200", `{"Pair":{"a":1,"b":null}}`},
	{event, "040202610200", `{"map":{"a":1}}`},
}

func TestRoundTrip(t *testing.T) {
	for _, c := range roundTrips {
		s := parse(t, c.schema)
		if text, err := s.Decode(unhex(t, c.data), testLimit); string(text) != c.text {
			t.Errorf("%s: decoded as %s, %v; want %s", c.schema, text, err, c.text)
		}
		if data, err := s.Encode(nil, []byte(c.text), testLimit); hex.EncodeToString(data) != c.data {
			t.Errorf("%s: encoded %s as %x, %v; want %s", c.schema, c.text, data, err, c.data)
		}
	}
}

func TestDecodeBlocksWithSizes(t *testing.T) {
	text, err := parse(t, `{"type":"array","items":"int"}`).Decode(unhex(t, "03040204"+"0206"+"00"), testLimit)
	if string(text) != "[1,2,3]" {
		t.Errorf("%s, %v", text, err)
	}
}

func TestEncodeAcceptsEquivalentValues(t *testing.T) {
	const defaults = `{"type":"record","name":"R","fields":[{"name":"b","type":"bytes","default":"\u00ff"},
		{"name":"m","type":` + money + `,"default":"\u0007"},{"name":"u","type":["float","int"],"default":0},{"name":"c","type":"bytes"}]}`
	for _, c := range []struct{ schema, text, data string }{
		{`"long"`, `1e2`, "c801"},
		{`"long"`, `"100"`, "c801"},
		{money, `"1.5"`, "040096"},
		{pair, `{"a":1}`, "0200"},
		{annotated("long", "timestamp-millis"), `"1970-01-01T01:00:00.001+01:00"`, "02"},
		{annotated("long", "timestamp-millis"), `"1970-01-01T00:00:00.001999Z"`, "02"},
		{defaults, `{"c":"Bw=="}`, "02ff" + "0207" + "0000000000" + "0207"},
	} {
		if data, err := parse(t, c.schema).Encode(nil, []byte(c.text), testLimit); hex.EncodeToString(data) != c.data {
			t.Errorf("%s: encoded as %x, %v; want %s", c.text, data, err, c.data)
		}
	}
}

// doubling returns a record type with 2^levels empty records. attributes is added to each field.
func doubling(levels int, attributes string) string {
	text := `{"type":"record","name":"R0","fields":[]}`
	for i := range levels {
		text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s%s},{"name":"b","type":"R%d"%[3]s}]}`, i+1, text, attributes, i)
	}
	return text
}

func TestEncodeRejects(t *testing.T) {
	for _, c := range []struct{ schema, text, want string }{
		{`"int"`, `2147483648`, "data does not fit the Avro type int"},
		{`"long"`, `9223372036854775808`, "does not fit"},
		{`"long"`, `1.5`, "does not fit"},
		{`"long"`, `"01234"`, "does not fit"},
		{`"double"`, `9007199254740993`, "does not fit"},
		{`"float"`, `1e39`, "does not fit"},
		{`"string"`, `1`, "does not fit"},
		{`"boolean"`, `[]`, "does not fit"},
		{`"string"`, "\"\xff\"", "is not valid JSON"},
		{`"int"`, `1 2`, "is not valid JSON"},
		{money, `1.005`, "decimal(4,2)"},
		{money, `100`, "decimal(4,2)"},
		{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":3}`, `128`, "does not fit"},
		{annotated("long", "timestamp-millis"), `"2026-01-01"`, "timestamp-millis"},
		{annotated("long", "timestamp-nanos"), `"2263-01-01T00:00:00Z"`, "timestamp-nanos"},
		{annotated("long", "local-timestamp-millis"), `"2026-01-01T00:00:00+01:00"`, "local-timestamp-millis"},
		{pair, `{"a":1,"c":2}`, "data.c is not a field of Pair"},
		{pair, `{}`, "data.a is missing"},
		{pair, `{"a":1,"b":"x"}`, "data.b does not fit the Avro type [null, int]"},
		{event, `{"a":1}`, "must name its type"},
		{doubling(60, `,"default":{}`), `{}`, "larger than"},
		{`{"type":"record","name":"R","fields":[{"name":"r","type":"R","default":{}}]}`, `{}`, "levels deep"},
	} {
		if _, err := parse(t, c.schema).Encode(nil, []byte(c.text), testLimit); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80s, %s: %v; want %s", c.schema, c.text, err, c.want)
		}
	}
}

func TestDecodeRejects(t *testing.T) {
	for _, c := range []struct{ schema, data, want string }{
		{pair, "02", "data.b is not a branch"},
		{pair, "020000", "followed by 1 bytes"},
		{`"int"`, "8080808010", "malformed"},
		{`"boolean"`, "02", "malformed"},
		{`"string"`, "feffffffffffffffff01", "truncated"},
		{`"string"`, "01", "malformed"},
		{`"string"`, "02ff", "UTF-8"},
		{`{"type":"enum","name":"E","symbols":["A"]}`, "02", "not a symbol"},
		{`{"type":"fixed","name":"F","size":2000000000}`, "00", "truncated"},
		{`{"type":"array","items":"null"}`, "feffffffffffffffff0100", "larger than"},
		{`{"type":"array","items":"null"}`, "ffffffffffffffffff010000", "malformed"},
		{annotated("bytes", "big-decimal"), "0e0201feffffff0f", "more than 1000 digits"},
		{doubling(60, ""), "", "larger than"},
		{`{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}`, "", "levels deep"},
	} {
		_, err := parse(t, c.schema).Decode(unhex(t, c.data), testLimit)
		if err == nil || !strings.Contains(err.Error(), c.want) || len(err.Error()) > 300 {
			t.Errorf("%.80s, %s: %v; want %s", c.schema, c.data, err, c.want)
		}
	}
}

func TestParseRejects(t *testing.T) {
	for _, text := range []string{
		``, `1`, `"Missing"`, `{}`, `["int","int"]`, `[["int"]]`, `{"type":"array"}`, `{"type":"record","name":"R"}`,
		`{"type":"fixed","name":"F","size":-1}`, `{"type":"enum","symbols":[]}`,
		`{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"a","type":"int"}]}`,
		strings.Repeat(`{"type":`, 2*maxDepth) + `"int"` + strings.Repeat("}", 2*maxDepth),
	} {
		if _, err := Parse(text); err == nil {
			t.Errorf("accepted %.80s", text)
		}
	}
}

// FuzzDecode checks that decoded data is bounded, valid JSON, and that the encoder's output can be decoded.
func FuzzDecode(f *testing.F) {
	for _, c := range roundTrips {
		f.Add(c.schema, unhex(f, c.data))
		f.Add(c.schema, []byte(c.text))
	}
	f.Fuzz(func(t *testing.T, schema string, data []byte) {
		s, err := Parse(schema)
		if err != nil {
			return
		}
		text, err := s.Decode(data, testLimit)
		if err != nil {
			text = data
		} else if len(text) > testLimit || !json.Valid(text) {
			t.Fatalf("decoded as %.200s", text)
		}
		encoded, err := s.Encode(nil, text, testLimit)
		if err != nil {
			return
		}
		// Defaults are not checked against the limits on decimals, and can expand beyond the size limit.
		if _, err := s.Decode(encoded, 1<<24); err != nil && !strings.Contains(schema, "default") && !strings.Contains(err.Error(), "digits") {
			t.Fatalf("%s was encoded as %x: %v", text, encoded, err)
		}
	})
}
