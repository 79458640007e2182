package authz

import (
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// In permissive mode, a request for a view records one would-be denial, and none if enforced mode allows it.
func TestAllowViewAgreesInBothModes(t *testing.T) {
	shop := []string{"shop-*"}
	for _, c := range []struct {
		rule     Rule
		admitted Action
		topic    string
		denied   string // the action that is reported, if any
	}{
		{Rule{Actions: []Action{Admin}}, ManageResources, "", ""},
		{Rule{Actions: []Action{Operate}}, RebuildViews, "payroll", ""},
		{Rule{Actions: []Action{Operate}}, ManageResources, "payroll", "admin"},
		{Rule{Actions: []Action{Operate}, Topics: shop}, RebuildViews, "shop-a", "operate"},
		{Rule{Actions: []Action{Read, Erase}, Topics: shop}, ManageResources, "shop-a", "admin"},
		{Rule{Actions: []Action{ManageViews}, Topics: shop}, ManageResources, "shop-a", ""},
		{Rule{Actions: []Action{ManageViews}, Topics: shop}, RebuildViews, "shop-a", ""},
		{Rule{Actions: []Action{ManageViews}, Topics: shop}, ManageResources, "payroll", "manage_views"},
		{Rule{Actions: []Action{ManageViews, Operate}, Topics: shop}, RebuildViews, "payroll", "manage_views"},
		{Rule{Actions: []Action{ManageViews}, Topics: []string{"*"}}, ManageResources, "", "admin"},
	} {
		for _, enforced := range []bool{false, true} {
			var j Enforcer
			c.rule.Subjects = []string{"token:a"}
			j.Set(NewPolicy(PolicySpec{Enforced: enforced, Rules: []Rule{c.rule}}))
			j.Tick(time.Now())
			identity := NewIdentity("token:a")
			err := j.Allow(identity, c.admitted, nil)
			if err == nil {
				err = j.AllowView(identity, c.admitted, c.topic)
			}
			var got, want []string
			denials, _ := j.Denials(time.Now().Add(-time.Hour))
			for _, d := range denials {
				got = append(got, d.Action)
			}
			if c.denied != "" {
				want = []string{c.denied}
			}
			if (err != nil) != (enforced && c.denied != "") || !slices.Equal(got, want) {
				t.Errorf("%+v, enforced %t: denials %v, error %v", c, enforced, got, err)
			}
		}
	}
}

func TestDataManagementWaitsForThePolicy(t *testing.T) {
	for _, a := range []Action{Erase, ManageViews, ManageResources, RebuildViews} {
		if err := checkBeforePolicy(anonymous, a); errs.CodeOf(err) != errs.Unavailable {
			t.Errorf("%s: %v", a, err)
		}
	}
}
