package authn

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/bits"
	"slices"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestNoRuleSilentlyExceedsItsScope checks every set of actions with every kind of scope. The model is the naive
// reading of a rule: one that names only "mine" and "my-*" grants nothing on "other".
func TestNoRuleSilentlyExceedsItsScope(t *testing.T) {
	testkit.Slow(t, "checks every combination of rules")
	scopes := [][]string{nil, {"mine"}, {"my-*"}, {"*"}, {"mine", "*"}}
	for set := 1; set < 1<<len(authz.Actions()); set++ {
		if set >= 1<<authz.Admin && bits.OnesCount(uint(set)) > 3 {
			continue // to save time, erase and manage_views are combined with at most two other actions
		}
		var actions []string
		for i, a := range authz.Actions() {
			if set&(1<<i) != 0 {
				actions = append(actions, a)
			}
		}
		for _, topics := range scopes {
			for _, subscriptions := range scopes {
				checkRule(t, resource.Access{Subjects: []string{"cert:a"}, Actions: actions, Topics: topics, Subscriptions: subscriptions})
			}
		}
	}
}

func checkRule(t *testing.T, a resource.Access) {
	spec, _ := json.Marshal(a)
	text := fmt.Appendf(nil, `{"kind":"access","name":"r",%s`, spec[1:])
	if _, err := resource.Read(resource.File{Text: text}); err != nil {
		return // no release could store it
	}
	stored := []resource.Resource{{Kind: resource.KindAccess, Name: "r", Versions: []resource.Version{{Spec: spec}}}}
	s, _ := node(t, &memoryStore{rules: stored})
	narrow := func(scope []string) bool { return scope != nil && !slices.Contains(scope, "*") }
	limited, isAdmin := narrow(a.Topics) || narrow(a.Subscriptions), slices.Contains(a.Actions, "admin")
	exceeds := isAdmin && (a.Topics != nil || a.Subscriptions != nil)
	for _, name := range authz.Actions() {
		action := authz.ParseAction(name)
		stated, target := slices.Contains(a.Actions, name) || isAdmin, "other"
		switch {
		case action == authz.Operate:
			target = authz.SubscriptionTarget + target
			if rule := a.Rule(""); !rule.LimitsOperate() {
				stated = stated && !limited
			} else {
				stated = slices.Contains(a.Topics, "*") || slices.Contains(a.Subscriptions, "*")
			}
		case action.TopicScoped():
			stated = stated && !narrow(a.Topics)
		case action == authz.Consume:
			stated = stated && !narrow(a.Subscriptions)
		default:
			stated = stated && !limited
		}
		granted := s.Enforcer.RulesAllow(authz.NewIdentity("cert:a"), action, []byte(target))
		if exceeds = exceeds || granted && !stated; stated && !granted {
			t.Errorf("%s does not grant %s", spec, name)
		}
	}
	status, err := s.GetAccess(t.Context(), &gestav1.GetAccessRequest{})
	if err != nil || len(status.GetWarnings()) > 0 != exceeds {
		t.Errorf("%s: exceeds its scope: %t; warnings: %v, error %v", spec, exceeds, status.GetWarnings(), err)
	}
	rules := resource.Rules(stored)
	if _, err := s.ValidateRules(admin.Caller{}, rules, rules, true); errs.CodeOf(err) == errs.Invalid != (isAdmin && limited) {
		t.Errorf("%s: apply returned %v", spec, err)
	}
}

func TestOvergrantIsLoggedOnce(t *testing.T) {
	m := &memoryStore{}
	s, _ := node(t, m)
	var log bytes.Buffer
	s.Logger = slog.New(slog.NewTextHandler(&log, nil))
	m.allow(t, "team", "subjects: [token:team]\nactions: [read, admin]\ntopics: [orders]")
	s.Update()
	m.allow(t, "admins", "subjects: [token:ops]\nactions: [admin]")
	s.Update()
	if strings.Count(log.String(), "level=WARN") != 1 || !strings.Contains(log.String(), "rule=team") {
		t.Errorf("log:\n%s", &log)
	}
}
