package authz

import (
	"slices"
	"strings"
	"time"
)

// Rule allows subjects to do something.
type Rule struct {
	Name     string
	Subjects []string
	Actions  []Action
	// Topics are names and patterns, in which * stands for any text, of topics and kinds of entities; none: no topic.
	Topics []string
	// Subscriptions are the same for consume.
	Subscriptions []string
}

// allows reports whether the rule lets its subjects do something: to a topic or a subscription, or to all when what is nil.
func (r *Rule) allows(a Action, what []byte) bool {
	switch {
	case slices.Contains(r.Actions, Admin):
		return true
	case a == Find:
		return true
	case a == Bookmark:
		return slices.Contains(r.Actions, Read) && len(r.Topics) > 0
	case a == Describe:
		return slices.Contains(r.Actions, Observe) || slices.ContainsFunc(r.Actions, Action.Topical) && covers(r.Topics, what)
	case !slices.Contains(r.Actions, a):
		return false
	case a == Consume:
		return covers(r.Subscriptions, what)
	case a.Topical():
		return covers(r.Topics, what)
	}
	return true
}

// ReadersOf lists the subjects that rules let read a topic, and not all of the topics that its events are from.
func ReadersOf(rules []Rule, topic string, from []string) (all []string) {
	reads := func(subject, what string) bool {
		return slices.ContainsFunc(rules, func(r Rule) bool {
			return slices.Contains(r.Subjects, subject) && r.allows(Read, []byte(what))
		})
	}
	for _, r := range rules {
		for _, subject := range r.Subjects {
			hidden := slices.ContainsFunc(from, func(one string) bool { return !reads(subject, one) })
			if hidden && reads(subject, topic) && !slices.Contains(all, subject) {
				all = append(all, subject)
			}
		}
	}
	slices.Sort(all)
	return all
}

// covers reports whether patterns fit a name; without a name, whether one fits all.
func covers(patterns []string, name []byte) bool {
	if len(name) == 0 {
		return slices.Contains(patterns, "*")
	}
	return slices.ContainsFunc(patterns, func(p string) bool { return Matches(p, string(name)) })
}

// Matches reports whether a pattern, in which * stands for any text, is that of a name. It takes no longer than the name and the pattern
// are long together, but for stars.
func Matches(pattern, name string) bool {
	first, rest, any := strings.Cut(pattern, "*")
	if !any {
		return pattern == name
	}
	name, ok := strings.CutPrefix(name, first)
	for ok && any {
		if first, rest, any = strings.Cut(rest, "*"); !any {
			return strings.HasSuffix(name, first)
		}
		_, name, ok = strings.Cut(name, first)
	}
	return ok
}

// Issued is a token of the cluster, without its secret.
type Issued struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Hash    string    `json:"hash"` // SHA-256 of the token, in hexadecimal
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero: never
	Actor   string    `json:"actor,omitempty"`  // who made it
}

// Subject is what rules call the token.
func (t *Issued) Subject() string { return "token:" + t.Name }
