package subscriptionadmin

import (
	"context"

	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// ActionCheckpoints returns the stored checkpoints of the subscriptions that deliver a shard's actions, by the kind of
// their targets. It works on any node. A checkpoint may lag behind its lane.
func (s *Server) ActionCheckpoints(ctx context.Context, shard uint32, log runner.Log) (map[string]subscription.Checkpoint, error) {
	s.tryRefresh(ctx)
	declared, _, _ := s.store.Resources(resource.KindSubscription)
	all := map[string]subscription.Checkpoint{}
	for i := range declared {
		kind, ok := action.KindOf(declared[i].Name)
		if !ok {
			continue
		}
		c, err := runner.LoadCheckpoint(ctx, log, subscription.Lane{Subscription: declared[i].ID, Shard: shard})
		if err != nil {
			return nil, err
		}
		all[kind] = c
	}
	return all, nil
}
