package authz

import (
	"fmt"
	"slices"
	"strings"
)

// Overgrant describes a rule that grants more than its scope suggests. Observe and admin always apply to the whole
// cluster, and so does operate unless the rule limits it; see Rule.LimitsOperate.
type Overgrant struct {
	Rule     string
	Subjects []string
	// Actions are the names of the actions that the rule grants on the whole cluster.
	Actions []string
	// Rejected is true if the rule must not be applied: it names some topics or subscriptions but grants admin, which
	// makes that scope void. A stored rule stays in force, because it may belong to the only administrator.
	Rejected        bool
	Message, Remedy string
}

// Overgrant returns how the rule exceeds its scope, or nil if it does not.
func (r *Rule) Overgrant() *Overgrant {
	admin := slices.Contains(r.Actions, Admin)
	restricted := restricts(r.Topics) || restricts(r.Subscriptions) || restricts(r.Sources) || restricts(r.Views)
	if !restricted && (!admin || len(r.Topics)+len(r.Subscriptions)+len(r.Sources)+len(r.Views) == 0) {
		return nil
	}
	return r.ClusterWide(admin && restricted)
}

// ClusterWide describes the rule's cluster-wide actions, whatever its scope. It returns nil if there are none.
func (r *Rule) ClusterWide(rejected bool) *Overgrant {
	o := &Overgrant{Rule: r.Name, Subjects: r.Subjects, Rejected: rejected}
	for _, a := range []Action{Operate, Observe, Admin} {
		if slices.Contains(r.Actions, a) && (a != Operate || !r.LimitsOperate()) {
			o.Actions = append(o.Actions, a.String())
		}
	}
	if len(o.Actions) == 0 {
		return nil
	}
	actions := strings.Join(o.Actions, " and ")
	o.Message = fmt.Sprintf("access rule %s grants %s on the whole cluster to %s: topics and subscriptions do not limit %[2]s here",
		r.Name, actions, strings.Join(r.Subjects, ", "))
	if slices.Contains(r.Actions, Admin) {
		o.Message += ", and admin includes every action on every topic"
	}
	o.Remedy = fmt.Sprintf("remove %s from the rule; if cluster-wide access is intended, "+
		"grant it in a separate rule without topics or subscriptions", actions)
	if slices.Contains(o.Actions, Operate.String()) {
		o.Remedy += "; to limit operate, grant it in a separate rule with topics, subscriptions or sources"
	}
	return o
}

// Overgrants returns the Overgrant of each rule that has one.
func Overgrants(rules []Rule) (all []*Overgrant) {
	for i := range rules {
		if o := rules[i].Overgrant(); o != nil {
			all = append(all, o)
		}
	}
	return all
}

// restricts reports whether a scope is present and does not cover all names.
func restricts(patterns []string) bool { return len(patterns) > 0 && !covers(patterns, nil) }
