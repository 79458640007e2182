package http

import (
	"strings"
	"testing"
)

// The caller of an admin call reads of JSON, not of the server's types.
func TestABodyThatIsNoObject(t *testing.T) {
	f := open(t)
	for body, what := range map[string]string{`[]`: "array", `"a"`: "string", `1`: "number", `true`: "bool"} {
		p := wantProblem(t, f.do("PUT", "/v1/topics/a", body, "Content-Type", typeJSON), 400, "invalid", "body")
		if want := "expected a JSON object, got " + what; !strings.Contains(p.Detail, want) {
			t.Errorf("%s: %s, want %s", body, p.Detail, want)
		}
	}
}
