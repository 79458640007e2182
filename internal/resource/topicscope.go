package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
)

// Scope is a subset of a subscription's topics with its own starting position. Topics that are added later must not
// count as delivered up to the existing position. Each scope therefore has its own lanes and checkpoints.
type Scope struct {
	// Topics lists names and patterns. A topic belongs to the first scope that matches it.
	Topics []string `json:"topics"`
	// From is like Resource.From for these topics.
	From string `json:"from,omitempty"`
}

// MaxScopes limits how often topics can be added to a subscription, because each scope reads the log separately.
const MaxScopes = 32

// ScopeOf returns the index of the scope that a topic belongs to, or -1.
func ScopeOf(all []Scope, topic string) int {
	return slices.IndexFunc(all, func(s Scope) bool { return matchesAny(s.Topics, topic) })
}

// Rescope restricts a subscription's scopes to its new topic patterns, and returns the patterns that they do not cover.
// Scopes keep their indexes, even if they become empty.
func Rescope(was []Scope, now []string) (kept []Scope, added []string) {
	added = slices.Clone(now)
	for _, s := range was {
		added = slices.DeleteFunc(added, func(p string) bool { return coveredBy(s.Topics, p) })
		s.Topics = intersect(s.Topics, now)
		kept = append(kept, s)
	}
	return kept, added
}

// intersect returns patterns for the topics that both lists match. If two patterns overlap partially, the one from a is
// kept whole.
func intersect(a, b []string) (both []string) {
	for _, p := range a {
		if coveredBy(b, p) {
			both = append(both, p)
			continue
		}
		for _, q := range b {
			switch {
			case covers(p, q):
				both = append(both, q)
			case !disjoint(p, q):
				both = append(both, p)
			}
		}
	}
	slices.Sort(both)
	return slices.Compact(both)
}

// coveredBy reports whether one of the patterns in all matches every topic that pattern matches.
func coveredBy(all []string, pattern string) bool {
	return slices.ContainsFunc(all, func(p string) bool { return covers(p, pattern) })
}

// covers reports whether pattern matches everything that other does. A * in other is treated as a character that only *
// matches.
func covers(pattern, other string) bool { return authz.Matches(pattern, other) }

// disjoint reports whether the prefixes or suffixes of two patterns prove that no name matches both.
func disjoint(a, b string) bool {
	beginA, _, anyA := strings.Cut(a, "*")
	beginB, _, anyB := strings.Cut(b, "*")
	if !anyA || !anyB {
		return !authz.Matches(a, b) && !authz.Matches(b, a)
	}
	endA, endB := a[strings.LastIndexByte(a, '*')+1:], b[strings.LastIndexByte(b, '*')+1:]
	return !strings.HasPrefix(beginA, beginB) && !strings.HasPrefix(beginB, beginA) ||
		!strings.HasSuffix(endA, endB) && !strings.HasSuffix(endB, endA)
}

// matchesAny reports whether a topic name matches one of the patterns.
func matchesAny(patterns []string, name string) bool {
	if name == event.Outbox { // only the built-in subscriptions read it
		return slices.Contains(patterns, name)
	}
	return slices.ContainsFunc(patterns, func(pattern string) bool { return authz.Matches(pattern, name) })
}
