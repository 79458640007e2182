package resource

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/internal/authz"
)

func TestRescope(t *testing.T) {
	list := func(s string) []string { return strings.Fields(s) }
	for _, c := range []struct{ was, now, kept, added string }{
		{"a", "a b", "a", "b"},
		{"a b", "b", "b", ""},
		{"a", "b", "", "b"},
		{"*", "a b-*", "a b-*", ""},
		{"a-*", "*", "a-*", "*"},
		{"a-* c", "a-1 b-* c", "a-1 c", "b-*"},
		{"a*", "*b", "a*", "*b"},     // some names match both
		{"a-*", "b-*", "", "b-*"},    // no name matches both
		{"*-eu", "*-us", "", "*-us"}, // no name matches both
		{"a*b*c", "a*c", "a*b*c", "a*c"},
	} {
		kept, added := Rescope([]Scope{{Topics: list(c.was), From: "x"}}, list(c.now))
		got := strings.Join(kept[0].Topics, " ")
		if got != c.kept || strings.Join(added, " ") != c.added || kept[0].From != "x" {
			t.Errorf("%s, then %s: %q is kept and %q added, want %q and %q", c.was, c.now, got, added, c.kept, c.added)
		}
	}
	both := []Scope{{Topics: list("a-*")}, {Topics: list("*")}}
	if got := []int{ScopeOf(both, "a-1"), ScopeOf(both, "b"), ScopeOf(both[:1], "b")}; !cmp.Equal(got, []int{0, 1, -1}) {
		t.Error(got)
	}
}

// Matching a pattern must not take exponential time.
func TestPatternMatchingIsNotExponential(t *testing.T) {
	if authz.Matches(strings.Repeat("*a", 60)+"b", strings.Repeat("a", 120)) {
		t.Error("it matches")
	}
}
