package apply

import (
	"fmt"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// noteRedisPrefixes warns if the prefix of a changed Redis sink overlaps that of another one. It ignores the URLs,
// because different ones can lead to the same database.
func (s *Server) noteRedisPrefixes(effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	redisOf := func(r *resource.Resource) *resource.Redis {
		if _, rebuild := subscription.RebuildTarget(r.Name); r.Kind != resource.KindSubscription || rebuild {
			return nil
		} else if spec, err := r.Subscription(); err == nil && spec.To != nil {
			return spec.To.Redis
		}
		return nil
	}
	for i := range effects {
		to := redisOf(&effects[i].New)
		if to == nil || effects[i].Action == resource.Unchanged {
			continue
		}
		for _, r := range s.resourcesAfter(resource.KindSubscription, effects) {
			if other := redisOf(&r); other != nil && r.Name != effects[i].New.Name && to.Overlaps(other.Prefix) {
				resp[i].Notes = append(resp[i].Notes, fmt.Sprintf("warning: the prefix %q overlaps the prefix %q of subscription %s; "+
					"if both use the same Redis database, they can overwrite each other's keys and cannot be rebuilt", to.Prefix, other.Prefix, r.Name))
			}
		}
	}
}
