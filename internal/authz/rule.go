package authz

import (
	"slices"
	"strings"
)

// Rule grants actions to subjects.
type Rule struct {
	Name     string
	Subjects []string
	Actions  []Action
	// Topics holds names and patterns of topics and entity kinds, where * matches any string. An empty list matches
	// none.
	Topics []string
	// Subscriptions holds the names and patterns of subscriptions, for Consume and Operate.
	Subscriptions []string
	// Sources holds the names and patterns of sources, for Operate.
	Sources []string
	// Cursors holds the names and patterns of cursors that the subjects may use although others own them.
	Cursors []string
	// Views holds the names and patterns of views, for Query.
	Views []string
}

// allows reports whether the rule grants an action on the named topic or subscription, or on all of them if the name is
// empty. See Policy.Decide for the targets of Operate, and PolicySpec.Workers for workers.
func (r *Rule) allows(a Action, target []byte, workers map[string][]string) bool {
	switch {
	case slices.Contains(r.Actions, Admin):
		return true
	case a == Discover:
		return true
	case a == UseCursors:
		return slices.Contains(r.Actions, Read) && len(r.Topics) > 0
	case a == ShareCursor:
		return slices.Contains(r.Actions, Read) && covers(r.Cursors, target)
	case a == EraseOwners:
		return slices.Contains(r.Actions, Erase)
	case a != a.general():
		return slices.Contains(r.Actions, ManageViews) || r.allows(a.general(), nil, workers)
	case a == Describe:
		return slices.Contains(r.Actions, Observe) || covers(r.Topics, target) &&
			(slices.ContainsFunc(r.Actions, Action.TopicScoped) || r.LimitsOperate())
	case !slices.Contains(r.Actions, a):
		return false
	case a == Consume:
		return covers(r.Subscriptions, target)
	case a == Query:
		return covers(r.Views, target)
	case a.TopicScoped():
		return covers(r.Topics, target)
	case a == Operate && r.LimitsOperate():
		return r.operates(string(target), workers)
	}
	return true
}

// Exposes reports whether the rule grants Query on a view by name, as opposed to through Admin.
func (r *Rule) Exposes(view string) bool {
	return slices.Contains(r.Actions, Query) && covers(r.Views, []byte(view))
}

// covers reports whether any pattern matches the name. For an empty name, it reports whether one matches all names.
func covers(patterns []string, name []byte) bool {
	if len(name) == 0 {
		return slices.Contains(patterns, "*")
	}
	return slices.ContainsFunc(patterns, func(p string) bool { return Matches(p, string(name)) })
}

// Matches reports whether a name matches a pattern, where * matches any string. It does not backtrack, so it runs in
// about linear time.
func Matches(pattern, name string) bool {
	first, rest, hasStar := strings.Cut(pattern, "*")
	if !hasStar {
		return pattern == name
	}
	name, ok := strings.CutPrefix(name, first)
	for ok && hasStar {
		if first, rest, hasStar = strings.Cut(rest, "*"); !hasStar {
			return strings.HasSuffix(name, first)
		}
		_, name, ok = strings.Cut(name, first)
	}
	return ok
}
