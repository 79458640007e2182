package integration

import (
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

// A node enforces a change of the access rules as soon as its call has returned.
func TestRuleChangeIsEnforcedOnReturn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		g := newEnforcedNode(t)
		authorizer := g.Internals().Authorizer
		initial := len(authorizer.Policy().Rules)
		for range 100 {
			g.applyRule("observers", "subjects: [cert:observer]\nactions: [observe]\n")
			if len(authorizer.Policy().Rules) != initial+1 {
				t.Fatal("the new rule is not enforced")
			}
			g.deleteRule("observers")
			if len(authorizer.Policy().Rules) != initial {
				t.Fatal("the deleted rule is still enforced")
			}
		}
	})
}
