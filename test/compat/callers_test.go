package compat

import (
	"strings"
	"testing"
)

// A released client reads events with callers, also where the server adds states and commit ends to them.
func TestReleasedClientsReadCallers(t *testing.T) {
	t.Parallel()
	old := previous.binary(t)
	p := serve(t, current(t), t.TempDir())
	gesta(t, p.grpc, "{kind: audit, name: main, callers: ['*']}", "apply", "-")
	line := `{"specversion":"1.0","id":"1","source":"/s","type":"Opened","subject":"a","gestarevision":1,` +
		`"gestacaller":"forged","gestastate":"{\"type\":\"Account\",\"data\":\"e30=\"}"}`
	gesta(t, p.grpc, line, "import", "--topic", "account", "-")
	if got := gesta(t, p.grpc, "", "read", "account", "--with-caller", "-o", "json"); !strings.Contains(got, `"gestacaller":"anonymous"`) {
		t.Fatalf("the import has the wrong caller: %s", got)
	}
	for want, args := range map[string][]string{
		"gestastate":     {"export", "--topic", "account"},
		"gestacommitend": {"read", "account", "--commit-ends", "-o", "json"},
	} {
		got := execute(t, old, []string{"GESTA_ADDR=" + p.grpc}, "", args...)
		if !strings.Contains(got.stdout, want) || got.stdout != gesta(t, p.grpc, "", args...) {
			t.Errorf("%s: %+v", args, got)
		}
	}
}
