package apply

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// noteRedisPrefixes warns if the prefix of a changed Redis sink overlaps that of another one. It ignores the URLs,
// because different ones can lead to the same database.
func (*subscriptionChecker) noteRedisPrefixes(_ context.Context, p *plan) {
	redisOf := func(r *resource.Resource) *resource.Redis {
		if _, rebuild := subscription.RebuildTarget(r.Name); rebuild {
			return nil
		} else if spec, err := r.Subscription(); err == nil && spec.To != nil {
			return spec.To.Redis
		}
		return nil
	}
	for c := range modified[*resource.Subscription](p) {
		to := redisOf(&c.New)
		if to == nil {
			continue
		}
		for _, r := range p.after.resources(resource.KindSubscription) {
			if other := redisOf(&r); other != nil && r.Name != c.Name && to.Overlaps(other.Prefix) {
				c.note(fmt.Sprintf("warning: the prefix %q overlaps the prefix %q of subscription %s; "+
					"if both use the same Redis database, they can overwrite each other's keys and cannot be rebuilt", to.Prefix, other.Prefix, r.Name))
			}
		}
	}
}
