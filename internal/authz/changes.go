package authz

import (
	"slices"
	"strings"
)

// permission is one action on the names that one pattern matches.
type permission struct {
	action  Action
	scope   string // topic, subscription, source, view or cursor; empty for the whole cluster
	pattern string
}

// permissions lists what the rule grants to each of its subjects.
func (r *Rule) permissions() (all []permission) {
	if slices.Contains(r.Actions, Admin) {
		return []permission{{action: Admin}}
	}
	add := func(a Action, scope string, patterns []string) {
		for _, pattern := range slices.Compact(slices.Sorted(slices.Values(patterns))) {
			all = append(all, permission{a, scope, pattern})
		}
	}
	for _, a := range slices.Compact(slices.Sorted(slices.Values(r.Actions))) {
		switch {
		case a.TopicScoped():
			add(a, "topic", r.Topics)
		case a == Query:
			add(a, "view", r.Views)
		case a == Consume:
			add(a, "subscription", r.Subscriptions)
		case a == Operate && r.LimitsOperate():
			add(a, "topic", r.Topics)
			add(a, "subscription", r.Subscriptions)
			add(a, "source", r.Sources)
		default:
			all = append(all, permission{action: a})
		}
	}
	add(ShareCursor, "cursor", r.Cursors)
	return all
}

// includes reports whether p allows everything that q does.
func (p permission) includes(q permission) bool {
	switch {
	case p.action != q.action:
		return p.action == Admin
	case p.scope == "":
		return true
	case p == permission{Operate, "topic", "*"}:
		return q.scope != ""
	}
	return p.scope == q.scope && Matches(p.pattern, q.pattern)
}

// ruleSet indexes the permissions of rules by subject. The subjects of a rule share one permissionSet.
type ruleSet map[string][]*permissionSet

// permissionSet holds the permissions of one rule.
type permissionSet struct {
	all   []permission
	exact map[permission]bool
	wide  []permission // those that can include other permissions
}

func newRuleSet(rules []Rule) ruleSet {
	set := ruleSet{}
	for i := range rules {
		s := &permissionSet{all: rules[i].permissions(), exact: map[permission]bool{}}
		for _, p := range s.all {
			if s.exact[p] = true; p.scope == "" || strings.Contains(p.pattern, "*") {
				s.wide = append(s.wide, p)
			}
		}
		for _, subject := range rules[i].Subjects {
			set[subject] = append(set[subject], s)
		}
	}
	return set
}

// split returns the wanted permissions that the subject does not have in full, and the parts of them that it has.
func (set ruleSet) split(subject string, wanted []permission) (missing, partial []permission) {
	held := slices.Concat(set[subject], set[Anyone])
	for _, q := range wanted {
		if !slices.ContainsFunc(held, func(s *permissionSet) bool {
			return s.exact[q] || slices.ContainsFunc(s.wide, func(p permission) bool { return p.includes(q) })
		}) {
			missing = append(missing, q)
		}
	}
	seen := map[permission]bool{}
	for _, q := range missing {
		if q.action == Admin || q.scope != "" && !strings.Contains(q.pattern, "*") {
			continue
		}
		for _, s := range held {
			for _, p := range s.all {
				if q.includes(p) && !seen[p] {
					seen[p], partial = true, append(partial, p)
				}
			}
		}
	}
	return missing, partial
}

// RuleDiff compares the permissions that two sets of rules grant.
type RuleDiff struct{ before, after ruleSet }

// NewRuleDiff compares all rules before a change with all rules after it.
func NewRuleDiff(before, after []Rule) RuleDiff {
	return RuleDiff{newRuleSet(before), newRuleSet(after)}
}

// Describe returns sentences that state which subjects gain or lose which permissions when one rule changes from was to
// now. For a new rule, was is the zero Rule. A permission that another rule also grants to the subject, or to anyone,
// is neither gained nor lost.
func (d RuleDiff) Describe(was, now *Rule) []string {
	return append(describeChange(now, d.before, "gain", "already had"), describeChange(was, d.after, "lose", "retaining")...)
}

// describeChange describes the permissions of a rule that its subjects lack under the other rules. Subjects with the
// same change share a sentence.
func describeChange(r *Rule, other ruleSet, verb, exception string) (sentences []string) {
	granted := r.permissions()
	var changes []string
	subjects := map[string][]string{}
	for _, subject := range slices.Compact(slices.Sorted(slices.Values(r.Subjects))) {
		missing, partial := other.split(subject, granted)
		if len(missing) == 0 {
			continue
		}
		change := formatPermissions(missing)
		if len(partial) > 0 {
			change += " (" + exception + " " + formatPermissions(partial) + ")"
		}
		if subjects[change] == nil {
			changes = append(changes, change)
		}
		subjects[change] = append(subjects[change], RedactSecrets(subject))
	}
	for _, change := range changes {
		space := " "
		if len(subjects[change]) == 1 {
			space = "s "
		}
		sentences = append(sentences, strings.Join(subjects[change], ", ")+" "+verb+space+change)
	}
	return sentences
}

// formatPermissions returns text such as "read on topics a, b; observe on the whole cluster".
func formatPermissions(all []permission) string {
	var parts []string
	for len(all) > 0 {
		first := all[0]
		var patterns []string
		for ; len(all) > 0 && all[0].action == first.action && all[0].scope == first.scope; all = all[1:] {
			patterns = append(patterns, all[0].pattern)
		}
		action, target := first.action.String()+" on ", first.scope+"s "+strings.Join(patterns, ", ")
		if first.action == ShareCursor {
			action = "use of "
		}
		switch {
		case first.scope == "":
			target = "the whole cluster"
		case slices.Contains(patterns, "*"):
			target = "all " + first.scope + "s"
		case len(patterns) == 1 && !strings.Contains(first.pattern, "*"):
			target = first.scope + " " + first.pattern
		}
		parts = append(parts, action+target)
	}
	return strings.Join(parts, "; ")
}
