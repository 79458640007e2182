package authz

import (
	"slices"
	"testing"
)

// The scopes of every pair of rules agree with the policy's decisions.
func TestScopesAgreeWithDecisions(t *testing.T) {
	rules := []Rule{
		{},
		{Actions: []Action{Admin}},
		{Actions: []Action{Read, Append}, Topics: []string{"orders*"}},
		{Actions: []Action{Execute, Serve, Observe}, Topics: []string{"*"}},
		{Actions: []Action{Consume}, Subscriptions: []string{"mail"}},
		{Actions: []Action{Query}, Views: []string{"orders*"}},
		{Actions: []Action{Operate}},
		{Actions: []Action{Erase, ManageViews, Operate}, Topics: []string{"orders*"}},
		{Actions: []Action{Operate, Read}, Topics: []string{"orders"}},
		{Actions: []Action{Operate}, Topics: []string{"orders*"}},
		{Actions: []Action{Operate}, Topics: []string{"*"}},
		{Actions: []Action{Operate}, Subscriptions: []string{"t*"}, Sources: []string{"hr"}},
	}
	workers := map[string][]string{
		SubscriptionTarget + "mail": {"orders"}, SubscriptionTarget + "table": {"orders", "payroll"},
		SourceTarget + "shop": {"orders.*"}, SourceTarget + "hr": {"payroll"},
	}
	for i, first := range rules {
		for j, second := range rules {
			first.Subjects, second.Subjects = []string{"cert:ann"}, []string{"cert:ann"}
			p, ann := NewPolicy(PolicySpec{Enforced: true, Rules: []Rule{first, second}, Workers: workers}), &Identity{Subject: "cert:ann"}
			scopes := map[Action]Scope{}
			for _, s := range p.ScopesOf(ann) {
				scopes[s.Action] = s
			}
			check := func(a Action, target string, listed bool) {
				if allowed := p.Decide(ann, a, []byte(target)).Allowed; allowed != listed {
					t.Errorf("rules %d and %d: %s %q is allowed: %v, but the scope is %+v", i, j, a, target, allowed, scopes[a])
				}
			}
			for _, name := range []string{"orders", "orders.eu", "payroll", "mail", "table", "shop", "hr"} {
				for _, a := range []Action{Read, Append, Execute, Serve, Erase, ManageViews} {
					check(a, name, covers(scopes[a].Topics, []byte(name)))
				}
				check(Query, name, covers(scopes[Query].Views, []byte(name)))
				check(Consume, name, covers(scopes[Consume].Subscriptions, []byte(name)))
				check(Operate, SubscriptionTarget+name, covers(scopes[Operate].Subscriptions, []byte(name)))
				check(Operate, SubscriptionTarget+"@actions."+name, covers(scopes[Operate].Subscriptions, []byte("@actions."+name)))
				check(Operate, SourceTarget+name, covers(scopes[Operate].Sources, []byte(name)))
			}
			for _, a := range []Action{Operate, Observe, Admin} {
				check(a, "", scopes[a].Cluster)
			}
		}
	}
}

func TestScopesWithoutRules(t *testing.T) {
	rule := Rule{Subjects: []string{"cert:ann"}, Actions: []Action{Admin}}
	blocked := NewPolicy(PolicySpec{Enforced: true, Rules: []Rule{rule}, Blocked: []string{"cert:ann"}})
	if got := blocked.ScopesOf(&Identity{Subject: "cert:ann"}); got != nil {
		t.Errorf("a blocked subject has scopes %+v", got)
	}
	if got := NewPolicy(PolicySpec{}).ScopesOf(&Identity{}); len(got) != len(actionNames) || !slices.Equal(got[0].Topics, []string{"*"}) {
		t.Errorf("in permissive mode: %+v", got)
	}
}
