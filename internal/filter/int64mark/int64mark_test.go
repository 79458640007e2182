package int64mark

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestMarks(t *testing.T) {
	for _, c := range []struct{ input, plain, quoted string }{
		{`-7E0`, `-7`, `"-7"`},
		{`{"1E0":"\"2E0","a":[1e+21,3E0,true,4]}`, `{"1E0":"\"2E0","a":[1e+21,3,true,4]}`, `{"1E0":"\"2E0","a":[1e+21,"3",true,4]}`},
		{"[1]\r\n\t", `[1]`, `[1]`},
	} {
		state := Mark([]byte(c.input))
		plain := bytes.TrimSpace(state)
		if quoted := Quote(plain, Of(state)); string(plain) != c.plain || string(quoted) != c.quoted {
			t.Errorf("%s: got %s and %s, want %s and %s", c.input, plain, quoted, c.plain, c.quoted)
		}
	}
}

func FuzzValidDocumentStaysValid(f *testing.F) {
	f.Add([]byte(`{"a": [1E0 , -2.5, "3\\"]}`), []byte("\t\t\t"))
	f.Fuzz(func(t *testing.T, doc, marks []byte) {
		if !json.Valid(doc) {
			return
		}
		if marked, quoted := Mark(doc), Quote(doc, marks); !json.Valid(marked) || !json.Valid(quoted) {
			t.Errorf("got %q and %q, want valid JSON", marked, quoted)
		}
	})
}
