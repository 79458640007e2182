package mysqltable

import (
	"slices"
	"testing"
)

func TestJSONTokens(t *testing.T) {
	for doc, want := range map[string][]string{
		`{"a\"[1": [true, -1.5e3], "\\": ""}`: {"{", `"a\"[1"`, "[", ",", "-1.5e3", "]", ",", `"\\"`, `""`, "}"},
		`["unclosed`:                          {"[", `"unclosed`},
		`"unclosed\`:                          {`"unclosed\`},
	} {
		var got []string
		for _, token := range JSONTokens([]byte(doc)) {
			got = append(got, string(token))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", doc, got, want)
		}
	}
}
