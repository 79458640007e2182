package apply

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// noteEmptyScopes warns about access rules that combine a cluster-wide action with an empty list of topics,
// subscriptions or sources, which reads as "none". It needs the declarations, because a stored rule omits empty lists.
func noteEmptyScopes(all []*resource.Declaration, resp []*gestav1.ResourceEffect) {
	for i, d := range all {
		access, ok := d.Body.(*resource.Access)
		if !ok {
			continue
		}
		rule := access.Rule(d.Name)
		empty := d.HasField("topics") && len(rule.Topics) == 0 || d.HasField("subscriptions") && len(rule.Subscriptions) == 0 ||
			d.HasField("sources") && len(rule.Sources) == 0
		if o := rule.ClusterWide(false); empty && o != nil && rule.Overgrant() == nil {
			resp[i].Notes = append(resp[i].Notes, "warning: "+o.Message+"; "+o.Remedy)
		}
	}
}
