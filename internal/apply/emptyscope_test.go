package apply

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestEmptyScopeWarns(t *testing.T) {
	for rule, want := range map[string]int{
		"actions: [admin]\ntopics: []":                         1,
		"actions: [observe]\nsubscriptions: []":                1,
		"actions: [admin]":                                     0,
		"actions: [read]\ntopics: [orders]\nsubscriptions: []": 0,
	} {
		all, err := resource.Read(resource.File{Name: "a.yaml", Text: []byte("kind: access\nname: a\nsubjects: [anyone]\n" + rule)})
		if err != nil {
			t.Fatal(err)
		}
		resp := []*gestav1.ResourceEffect{{}}
		if noteEmptyScopes(all, resp); len(resp[0].Notes) != want {
			t.Errorf("%q: got notes %q, want %d", rule, resp[0].Notes, want)
		}
	}
}
