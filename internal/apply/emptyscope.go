package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/resource"
)

// noteEmptyScopes warns about access rules that combine a cluster-wide action with an empty list of topics,
// subscriptions or sources, which reads as "none". It needs the declarations, because a stored rule omits empty lists.
func (*accessChecker) noteEmptyScopes(_ context.Context, p *plan) {
	for c, access := range declared[*resource.Access](p) {
		rule := access.Rule(c.Name)
		empty := c.HasField("topics") && len(rule.Topics) == 0 || c.HasField("subscriptions") && len(rule.Subscriptions) == 0 ||
			c.HasField("sources") && len(rule.Sources) == 0
		if o := rule.ClusterWide(false); empty && o != nil && rule.Overgrant() == nil {
			c.note("warning: " + o.Message + "; " + o.Remedy)
		}
	}
}
