package resourcecmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

func TestExportNotesOmissions(t *testing.T) {
	var out, notes bytes.Buffer
	a := &command.App{Env: command.Env{Out: &out, Err: &notes}}
	spec := []byte(`{"topic":"a","to":{"postgres":{"url":"postgres://u:***@db/shop","table":"t"}}}`)
	if err := exportResources(a, []client.Resource{{Kind: "subscription", Name: "s", Paused: true, Spec: spec}}); err != nil {
		t.Fatal(err)
	}
	if got := notes.String(); !strings.Contains(got, "to.postgres.url is redacted") || !strings.Contains(got, "paused") {
		t.Errorf("got the notes %q", got)
	}
}
