package apply

import (
	"context"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkAccessRules validates the access rules that will result from the effects. A rollback never forces a change that
// would lock out the caller.
func (s *Server) checkAccessRules(ctx context.Context, effects []resource.Effect, resp []*gestav1.ResourceEffect, opts applyOptions) error {
	force := opts.force && !opts.rollback
	all, _, _ := s.store.Resources(resource.KindAccess)
	before := resource.Rules(all)
	var changed []resource.Resource
	for i := range effects {
		e := &effects[i]
		if e.New.Kind != resource.KindAccess {
			continue
		}
		for _, o := range authz.Overgrants(resource.Rules([]resource.Resource{e.New})) {
			resp[i].Notes = append(resp[i].Notes, "warning: "+o.Message+"; "+o.Remedy)
		}
		if e.Action == resource.Unchanged {
			continue
		}
		all = slices.DeleteFunc(all, func(r resource.Resource) bool { return r.Name == e.New.Name || e.Old != nil && r.Name == e.Old.Name })
		all, changed = append(all, e.New), append(changed, e.New)
	}
	noteReaders(resource.Rules(all), effects, resp)
	if len(changed) > 0 {
		notePermissionChanges(authz.NewRuleDiff(before, resource.Rules(all)), effects, resp)
	}
	if len(changed) == 0 || s.CheckRules == nil {
		return nil
	}
	notes, err := s.CheckRules(admin.CallerOf(ctx), resource.Rules(all), resource.Rules(changed), force)
	for _, a := range resp {
		if a.GetKind() == resource.KindAccess {
			a.Notes = append(a.Notes, notes[a.GetName()]...)
		}
	}
	return err
}

// notePermissionChanges states for each access rule which subjects gain or lose which permissions.
func notePermissionChanges(diff authz.RuleDiff, effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	ruleOf := func(r *resource.Resource) *authz.Rule {
		if r != nil {
			if rules := resource.Rules([]resource.Resource{*r}); len(rules) > 0 {
				return &rules[0]
			}
		}
		return &authz.Rule{}
	}
	for i := range effects {
		if e := &effects[i]; e.New.Kind == resource.KindAccess && e.Action != resource.Unchanged {
			notes := diff.Describe(ruleOf(e.Old), ruleOf(&e.New))
			if len(notes) == 0 {
				notes = []string{"no subject gains or loses a permission"}
			}
			resp[i].Notes = append(resp[i].Notes, notes...)
		}
	}
}

// noteReaders names the subjects that can read a derived topic but not all of its input topics.
func noteReaders(rules []authz.Rule, effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	for i := range effects {
		e := &effects[i]
		if e.New.Kind != resource.KindSource || e.Action == resource.Unchanged {
			continue
		}
		s, err := e.New.Source()
		if err != nil || s.Events == nil {
			continue
		}
		if readers := authz.ReadersOf(rules, s.Topic, s.Events.Patterns()); len(readers) > 0 {
			resp[i].Notes = append(resp[i].Notes, "these subjects can read "+s.Topic+" but not all of its input topics: "+strings.Join(readers, ", "))
		}
	}
}

// checkAdminLockout rejects deleting a rule or an issuer on which the caller's admin permission depends.
func (s *Server) checkAdminLockout(ctx context.Context, q *gestav1.DeleteResourceRequest) error {
	if q.GetKind() != resource.KindAccess && q.GetKind() != resource.KindIssuer || s.CheckRules == nil {
		return nil
	}
	all, _, _ := s.store.Resources(resource.KindAccess)
	rules := resource.Rules(all)
	if q.GetKind() == resource.KindAccess {
		rules = slices.DeleteFunc(rules, func(r authz.Rule) bool { return r.Name == q.GetName() })
	} else { // the issuer's subjects can no longer authenticate
		of := func(s string) bool {
			return strings.HasPrefix(s, "user:"+q.GetName()+"/") || strings.HasPrefix(s, "group:"+q.GetName()+"/")
		}
		for i := range rules {
			rules[i].Subjects = slices.DeleteFunc(slices.Clone(rules[i].Subjects), of)
		}
	}
	_, err := s.CheckRules(admin.CallerOf(ctx), rules, nil, q.GetForce())
	return err
}
