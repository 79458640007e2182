package resourcecmd

import (
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// lostPermissions describes which subjects lose which permissions if the named access rule is deleted. It returns nil
// if it cannot parse every rule, because the server may be newer than this program.
func lostPermissions(rules []client.Resource, name string) []string {
	var deleted authz.Rule
	var remaining []authz.Rule
	for _, r := range rules {
		body, err := resource.Parse(resource.KindAccess, r.Spec)
		if err != nil {
			return nil
		}
		if rule := body.(*resource.Access).Rule(r.Name); r.Name == name {
			deleted = rule
		} else {
			remaining = append(remaining, rule)
		}
	}
	return authz.NewRuleDiff(append(remaining, deleted), remaining).Describe(&deleted, &authz.Rule{})
}
