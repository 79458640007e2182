package apply

import (
	"testing"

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
		p := planOf(t, nil, creation(all[0]))
		p.changes[0].Declaration = all[0] // a spec omits empty lists
		new(accessChecker).noteEmptyScopes(t.Context(), p)
		if notes := p.results()[0].Notes; len(notes) != want {
			t.Errorf("%q: got notes %q, want %d", rule, notes, want)
		}
	}
}
