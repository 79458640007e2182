package authn

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Applying a rule warns if it grants access to all callers or to a token that does not exist yet.
func TestRuleWarnings(t *testing.T) {
	s, _ := node(t, &memoryStore{})
	create(t, s, "billing", 0)
	enforce(t, s)
	all := map[string]authz.Rule{
		"":                              {Subjects: []string{authz.Anyone}, Actions: []authz.Action{authz.Read}},
		"more than read to all callers": {Subjects: []string{"token:billing", authz.Anyone}, Actions: []authz.Action{authz.Read, authz.Append}},
		"token new does not exist":      {Subjects: []string{"token:new", "token:billing"}, Actions: []authz.Action{authz.Read}},
	}
	for want, rule := range all {
		rule.Name = "r"
		notes, err := s.ValidateRules(admin.Caller{Identity: authz.Server()}, []authz.Rule{rule}, []authz.Rule{rule}, false)
		if got := strings.Join(notes["r"], "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q %v", want, got, err)
		}
	}
}

// All clients may share one proxy, so invalid tokens from an address must never block valid ones.
func TestInvalidTokensDoNotBlockValidOnes(t *testing.T) {
	s, _ := node(t, &memoryStore{})
	right := create(t, s, "billing", 0)
	enforce(t, s)
	for range 3 * maxIdentities {
		if _, err := s.Identify(t.Context(), authz.Credential{Bearer: "gesta_wrong", Addr: "10.0.0.1"}); errs.CodeOf(err) != errs.Unauthenticated {
			t.Fatal(err)
		}
	}
	if caller, err := s.Identify(t.Context(), authz.Credential{Bearer: right, Addr: "10.0.0.1"}); err != nil || caller.Subject != "token:billing" {
		t.Error(caller, err)
	}
	if all, _ := s.Enforcer.Denials(time.Time{}); len(all) != 1 {
		t.Errorf("%d entries for one caller", len(all))
	}
}
