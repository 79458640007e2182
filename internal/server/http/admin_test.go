package http

import (
	"strings"
	"testing"
)

// Errors about an admin request's body use JSON terms, not Go type names.
func TestNonObjectBody(t *testing.T) {
	f := open(t)
	for body, what := range map[string]string{`[]`: "array", `"a"`: "string", `1`: "number", `true`: "bool"} {
		p := wantProblem(t, f.do("PUT", "/v1/topics/a", body, "Content-Type", typeJSON), 400, "invalid", "body")
		if want := "expected a JSON object, got " + what; !strings.Contains(p.Detail, want) {
			t.Errorf("%s: %s, want %s", body, p.Detail, want)
		}
	}
}
