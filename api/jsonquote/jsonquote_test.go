package jsonquote

import (
	"encoding/json"
	"testing"
)

func TestEscapes(t *testing.T) {
	const text = "a\"\\\n\r\t\b\x00\x7f<é\ufffd\u2028\xff\xed\xa0\xbd"
	const unchanged = "\x7f<é\ufffd\u2028"
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"Append": {Append(nil, text), `"a\"\\\n\r\t\u0008\u0000` + unchanged + "\ufffd\ufffd\ufffd\ufffd\""},
		"AppendUnvalidated": {AppendUnvalidated(nil, []byte(text)),
			`"a\"\\\n\u000d\t\u0008\u0000` + unchanged + "\xff\xed\xa0\xbd\""},
		"AppendWithSurrogates": {AppendWithSurrogates(nil, text),
			`"a\"\\\u000a\u000d\u0009\u0008\u0000` + unchanged + "\ufffd" + `\ud83d"`},
	} {
		if string(c.got) != c.want {
			t.Errorf("%s = %q, want %q", name, c.got, c.want)
		}
	}
}

func FuzzAppendRoundTrips(f *testing.F) {
	f.Add("a\"\\\n\x1f日本語😀\xf0\x9f")
	f.Fuzz(func(t *testing.T, text string) {
		var got string
		if err := json.Unmarshal(Append(nil, text), &got); err != nil || got != string([]rune(text)) {
			t.Errorf("%q decodes as %q, error %v", text, got, err)
		}
	})
}
