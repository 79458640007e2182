package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
)

// Scope is a part of what a subscription reads, with a start of its own: topics that it came to read later must not be
// taken for delivered where it already was. Each scope has its own lanes, and so its own cursors.
type Scope struct {
	// Topics are names and patterns. A topic belongs to the first scope that has it.
	Topics []string `json:"topics"`
	// From is Resource.From for these topics.
	From string `json:"from,omitempty"`
}

// MostScopes bounds how often a subscription can be widened: each scope reads the log by itself.
const MostScopes = 32

// ScopeOf gives the number of the scope that a topic belongs to; -1: none.
func ScopeOf(all []Scope, topic string) int {
	return slices.IndexFunc(all, func(s Scope) bool { return matchesAny(s.Topics, topic) })
}

// Rescope adapts the scopes of a subscription to what it is to read from now on, and gives the topics that are new to
// it. Scopes keep their numbers, also without any topic.
func Rescope(was []Scope, now []string) (kept []Scope, added []string) {
	added = slices.Clone(now)
	for _, s := range was {
		added = slices.DeleteFunc(added, func(p string) bool { return coveredBy(s.Topics, p) })
		s.Topics = common(s.Topics, now)
		kept = append(kept, s)
	}
	return kept, added
}

// common gives the patterns for what both lists have. Where two patterns overlap in part, the first one stays whole.
func common(a, b []string) (both []string) {
	for _, p := range a {
		if coveredBy(b, p) {
			both = append(both, p)
			continue
		}
		for _, q := range b {
			switch {
			case covers(p, q):
				both = append(both, q)
			case !apart(p, q):
				both = append(both, p)
			}
		}
	}
	slices.Sort(both)
	return slices.Compact(both)
}

func coveredBy(all []string, pattern string) bool {
	return slices.ContainsFunc(all, func(p string) bool { return covers(p, pattern) })
}

// covers reports whether a pattern matches all that another one does: the other's * is a letter that only * matches.
func covers(pattern, other string) bool { return authz.Matches(pattern, other) }

// apart reports whether no name can match both patterns, as far as their beginnings and ends show.
func apart(a, b string) bool {
	beginA, _, anyA := strings.Cut(a, "*")
	beginB, _, anyB := strings.Cut(b, "*")
	if !anyA || !anyB {
		return !authz.Matches(a, b) && !authz.Matches(b, a)
	}
	endA, endB := a[strings.LastIndexByte(a, '*')+1:], b[strings.LastIndexByte(b, '*')+1:]
	return !strings.HasPrefix(beginA, beginB) && !strings.HasPrefix(beginB, beginA) ||
		!strings.HasSuffix(endA, endB) && !strings.HasSuffix(endB, endA)
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return authz.Matches(pattern, name) })
}
