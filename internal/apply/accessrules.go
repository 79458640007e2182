package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// accessChecker is the checker of access rules.
type accessChecker struct {
	baseChecker
	rules ruleValidator
}

// checkAccessRules validates the access rules that will result from the effects. A rollback never forces a change that
// would lock out the caller.
func (ac *accessChecker) checkAccessRules(ctx context.Context, p *plan) error {
	all, _, _ := ac.rules.store.Resources(resource.KindAccess)
	before := resource.Rules(all)
	var changed []resource.Resource
	for c := range declared[*resource.Access](p) {
		for _, o := range authz.Overgrants(resource.Rules([]resource.Resource{c.New})) {
			c.note("warning: " + o.Message + "; " + o.Remedy)
		}
		if c.isUnchanged() {
			continue
		}
		all = slices.DeleteFunc(all, func(r resource.Resource) bool { return r.Name == c.Name || c.Old != nil && r.Name == c.Old.Name })
		all, changed = append(all, c.New), append(changed, c.New)
	}
	after := resource.Rules(all)
	noteReaders(after, p)
	if len(changed) == 0 {
		return nil
	}
	notePermissionChanges(authz.NewRuleDiff(before, after), p)
	if ac.rules.validate == nil {
		return nil
	}
	notes, err := ac.rules.validate(admin.CallerOf(ctx), after, resource.Rules(changed), p.isForcedByCaller())
	for c := range declared[*resource.Access](p) {
		c.note(notes[c.Name]...)
	}
	return err
}

// notePermissionChanges states for each access rule which subjects gain or lose which permissions.
func notePermissionChanges(diff authz.RuleDiff, p *plan) {
	ruleOf := func(r *resource.Resource) *authz.Rule {
		if r != nil {
			if rules := resource.Rules([]resource.Resource{*r}); len(rules) > 0 {
				return &rules[0]
			}
		}
		return &authz.Rule{}
	}
	for c := range modified[*resource.Access](p) {
		notes := diff.Describe(ruleOf(c.Old), ruleOf(&c.New))
		if len(notes) == 0 {
			notes = []string{"no subject gains or loses a permission"}
		}
		c.note(notes...)
	}
}

// noteReaders names the subjects that can read a derived topic but not all of its input topics.
func noteReaders(rules []authz.Rule, p *plan) {
	for c, s := range modified[*resource.Source](p) {
		if s.Events == nil {
			continue
		}
		if readers := authz.ReadersOf(rules, s.Topic, s.Events.Patterns()); len(readers) > 0 {
			c.note("these subjects can read " + s.Topic + " but not all of its input topics: " + strings.Join(readers, ", "))
		}
	}
}

func (ac *accessChecker) checkDeletion(ctx context.Context, r *resource.Resource, force bool) error {
	remaining := slices.DeleteFunc(ac.rules.current(), func(rule authz.Rule) bool { return rule.Name == r.Name })
	return ac.rules.checkLockout(ctx, remaining, force)
}

func (*accessChecker) delete(ctx context.Context, d *deletion) error { return d.deleteChecked(ctx) }

// ruleValidator validates the access rules that result from a change.
type ruleValidator struct {
	store    StoreReader
	validate func(caller admin.Caller, rules, declared []authz.Rule, force bool) (map[string][]string, error)
}

// current returns the stored rules.
func (v ruleValidator) current() []authz.Rule {
	all, _, _ := v.store.Resources(resource.KindAccess)
	return resource.Rules(all)
}

// checkLockout rejects a deletion if the remaining rules do not grant admin to the caller.
func (v ruleValidator) checkLockout(ctx context.Context, remaining []authz.Rule, force bool) error {
	if v.validate == nil {
		return nil
	}
	_, err := v.validate(admin.CallerOf(ctx), remaining, nil, force)
	return err
}
