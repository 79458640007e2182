package authz

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestDescribePermissionChanges(t *testing.T) {
	rule := func(subjects, actions, topics string) Rule {
		r := Rule{Subjects: strings.Fields(subjects), Topics: strings.Fields(topics)}
		for name := range strings.FieldsSeq(actions) {
			r.Actions = append(r.Actions, ParseAction(name))
		}
		return r
	}
	for _, c := range []struct {
		was, now, other Rule
		want            string
	}{
		{now: rule("a b", "read append", "x y-*"), want: "a, b gain read on topics x, y-*; append on topics x, y-*"},
		{was: rule("a", "read", "x"), now: rule("b", "read", "x"), want: "b gains read on topic x|a loses read on topic x"},
		{was: rule("a", "read", "*"), now: rule("a", "read", "x"), want: "a loses read on all topics (retaining read on topic x)"},
		{was: rule("a", "read", "x"), now: rule("a", "admin", ""), want: "a gains admin on the whole cluster"},
		{was: rule("a", "operate", "x"), now: rule("a", "operate read", "x"),
			want: "a gains read on topic x; operate on the whole cluster (already had operate on topic x)"},
		{was: rule("a b", "read", "x"), now: rule("b", "read", "x"), other: rule("a", "read", "x*")},
		{now: rule("a", "read", "x"), other: rule(Anyone, "read", "*")},
	} {
		got := NewRuleDiff([]Rule{c.was, c.other}, []Rule{c.now, c.other}).Describe(&c.was, &c.now)
		if strings.Join(got, "|") != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// A subject is reported as gaining or losing exactly when the policy's decisions about it change in that direction.
func TestPermissionChangesMatchDecisions(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func(from ...string) []string {
		return slices.DeleteFunc(from, func(string) bool { return random.IntN(3) > 0 })
	}
	randomRule := func() Rule {
		r := Rule{Subjects: some("token:a", "token:b"), Topics: some("x", "x*", "y", "*"), Subscriptions: some("x", "*"), Sources: some("y")}
		for _, name := range some(Actions()[:7+random.IntN(4)/3]...) {
			r.Actions = append(r.Actions, ParseAction(name))
		}
		if slices.Contains(r.Actions, Read) {
			r.Cursors = some("x", "*")
		}
		return r
	}
	// gains reports whether rules allow the subject a request that others deny.
	gains := func(subject string, rules, others []Rule) bool {
		p, q := NewPolicy(PolicySpec{Rules: rules}), NewPolicy(PolicySpec{Rules: others})
		inP, inQ := NewIdentity(subject), NewIdentity(subject)
		for _, a := range []Action{Read, Append, Execute, Serve, Consume, Operate, Observe, Admin, ShareCursor} {
			for _, prefix := range []string{"", SubscriptionTarget, SourceTarget, TopicTarget} {
				for _, name := range []string{"x", "xx", "y", "z"} {
					target := []byte(prefix + name)
					if (prefix == "" || a == Operate) && p.Decide(inP, a, target).Allowed && !q.Decide(inQ, a, target).Allowed {
						return true
					}
				}
			}
		}
		return false
	}
	for range 150 {
		was, now, other := randomRule(), randomRule(), randomRule()
		before, after := []Rule{was, other}, []Rule{now, other}
		notes := NewRuleDiff(before, after).Describe(&was, &now)
		for _, subject := range []string{"token:a", "token:b"} {
			for verb, want := range map[string]bool{" gain": gains(subject, after, before), " lose": gains(subject, before, after)} {
				if slices.ContainsFunc(notes, func(n string) bool { return strings.Contains(n, subject) && strings.Contains(n, verb) }) != want {
					t.Fatalf("%s%s: want %t\nwas %+v\nnow %+v\nother %+v\nnotes %q", subject, verb, want, was, now, other, notes)
				}
			}
		}
	}
}
