package registry

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestIgnoredKeywordsAreNoted(t *testing.T) {
	c, problems := Compile("s", &resource.EventSchema{Versions: map[string]resource.SchemaVersion{
		"0": {JSON: resource.Document(`{"requried": ["a"], "format": "path"}`)},
	}})
	if problems != nil {
		t.Fatal(problems)
	}
	want := []string{
		"version 0: requried is not a JSON Schema keyword and has no effect; did you mean required?",
		`version 0: format is "path", which is an unknown format and has no effect on validation`,
	}
	if got := c.Ignored(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
