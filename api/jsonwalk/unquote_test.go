package jsonwalk

import (
	"encoding/json"
	"testing"
	"unicode/utf8"
)

func TestUnquote(t *testing.T) {
	for quoted, want := range map[string]string{
		`""`: "", `"plain é"`: "plain é", `"\"\\\/\b\f\n\r\t"`: "\"\\/\b\f\n\r\t", `"a\u0041\u00E9b"`: "aAéb", `"\ud834\udd1e!"`: "𝄞!",
		`"\ufffd"`: "\ufffd",
	} {
		if got := string(Unquote([]byte(quoted))); got != want {
			t.Errorf("%s is %q, want %q", quoted, got, want)
		}
	}
	halves := map[string]bool{}
	for _, quoted := range []string{`"\ud834"`, `"\ud835"`, `"\udd1e"`, `"\ud834x"`, `"\ud834\u0041"`, `"\ud834\ud834"`, `"\udd1e\ud834"`} {
		got := Unquote([]byte(quoted))
		if utf8.Valid(got) || halves[string(got)] {
			t.Errorf("%s became the text %q", quoted, got)
		}
		halves[string(got)] = true
	}
}

// FuzzUnquote checks that valid strings are decoded as encoding/json decodes them.
func FuzzUnquote(f *testing.F) {
	f.Add([]byte(`"a\ud834\udd1e\n"`))
	f.Fuzz(func(t *testing.T, v []byte) {
		var want string
		if len(v) < 2 || v[0] != '"' || v[len(v)-1] != '"' || !utf8.Valid(v) || json.Unmarshal(v, &want) != nil {
			return
		}
		if got := Unquote(v); utf8.Valid(got) && string(got) != want {
			t.Fatalf("%q is %q, want %q", v, got, want)
		}
	})
}
