package schema

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func bytesField(number protowire.Number, value string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), value))
}

func anyOfType(name, value string) string { return bytesField(1, "x/"+name) + bytesField(2, value) }

func TestAnyToJSON(t *testing.T) {
	m := mustCompile(t, `import "google/protobuf/any.proto";
		message M0 { google.protobuf.Any one = 1; List list = 2; Map map = 3; optional int64 n = 4; }
		message List { repeated google.protobuf.Any all = 1; }
		message Map { map<string, google.protobuf.Any> all = 1; }`)
	unknown, opaque := anyOfType("Other", "\x08\x01"), `{"@type":"x/Other","@value":"CAE="}`
	for data, want := range map[string]string{
		bytesField(1, unknown) + "\x20\x05":                                     `{"one":` + opaque + `,"n":"5"}`,
		bytesField(1, anyOfType("Other", "")):                                   `{"one":{"@type":"x/Other","@value":""}}`,
		bytesField(2, bytesField(1, unknown)+bytesField(1, "")):                 `{"list":{"all":[` + opaque + `,{}]}}`,
		bytesField(3, bytesField(1, bytesField(1, "k")+bytesField(2, unknown))): `{"map":{"all":{"k":` + opaque + `}}}`,
		bytesField(1, anyOfType("M0", bytesField(1, unknown))):                  `{"one":{"@type":"x/M0","one":` + opaque + `}}`,
		bytesField(1, anyOfType("google.protobuf.Duration", "\x08\x01")):        `{"one":{"@type":"x/google.protobuf.Duration","value":"1s"}}`,
	} {
		if got, ok := m.JSON([]byte(data), false); !ok || string(got) != want {
			t.Errorf("%q: got %s, want %s", data, got, want)
		}
	}
}

// Expressions compare 64-bit integers as numbers, wherever they are.
func TestNumbersInsideAny(t *testing.T) {
	m := mustCompile(t, `import "google/protobuf/any.proto"; message M0 { google.protobuf.Any one = 1; optional int64 n = 2; }`)
	for data, want := range map[string]string{
		anyOfType("M0", "\x10\x05"):                         `{"@type":"x/M0","n":5}`,
		anyOfType("google.protobuf.Int64Value", "\x08\x05"): `{"@type":"x/google.protobuf.Int64Value","value":5}`,
		anyOfType("Other", "\xd7\x6d\xf8"):                  `{"@type":"x/Other","@value":"1234"}`,
	} {
		if got, ok := m.JSON([]byte(bytesField(1, data)), true); !ok || string(got) != `{"one":`+want+`}` {
			t.Errorf("%q: got %s, want %s", data, got, want)
		}
	}
}

func TestMessagesWithoutJSON(t *testing.T) {
	m := mustCompile(t, `import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
		message M0 { google.protobuf.Any any = 1; google.protobuf.Timestamp at = 2; google.protobuf.Value value = 3; string s = 4; }`)
	const noForm = "ProtoJSON cannot represent"
	for data, want := range map[string]string{
		bytesField(1, anyOfType("M0", "\xff")):        noForm,
		bytesField(1, bytesField(2, "no type")):       noForm,
		bytesField(2, "\x08\x80\x80\x80\x80\x80\x30"): noForm, // milliseconds instead of seconds
		bytesField(3, ""):                             noForm,
		bytesField(4, "\xff"):                         "data.s is not valid UTF-8",
		"\x22\x05":                                    "a field is truncated",
	} {
		if _, ok := m.JSON([]byte(data), true); ok || !strings.Contains(m.JSONFailureReason([]byte(data)), want) {
			t.Errorf("%q: converted=%t, reason %q, want %q", data, ok, m.JSONFailureReason([]byte(data)), want)
		}
	}
}
