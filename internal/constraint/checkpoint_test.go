package constraint

import (
	"slices"
	"testing"
)

func TestInt64TextRebuildsOnlyAffectedConstraints(t *testing.T) {
	set := NewSet(
		uniqueResource(1, `state.email != ""`, "state.id"),
		uniqueResource(2, `state.closed == "0"`, "state.email"),
		uniqueResource(3, "", "string(state.id)"),
	)
	all := set.versions()
	const numbers, text = "states [1]", "states [1]" + int64TextSuffix
	for _, c := range []struct {
		from, to string
		built    []string
	}{
		{numbers, text, all[:1]},
		{text, numbers, all[:1]},
		{text, text, all},
		{text, "", all},
		{"states [0]", text, nil},
	} {
		got := checkpoint{Set: set.identity(), Basis: c.from, Built: all, AtEnd: true}.toward(set, c.to)
		isComplete := len(c.built) == len(all)
		if !slices.Equal(got.Built, c.built) || got.isComplete() != isComplete {
			t.Errorf("from %q to %q: got %+v, want built %v and complete %t", c.from, c.to, got, c.built, isComplete)
		}
	}
}
