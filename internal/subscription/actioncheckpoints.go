package subscription

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/action"
	"github.com/gesta-db/gesta/internal/resource"
)

// ActionCheckpoints returns the stored checkpoints of the subscriptions that deliver a shard's actions, by the kind of
// their targets. It works on any node. A checkpoint may lag behind its lane.
func (s *Server) ActionCheckpoints(ctx context.Context, shard uint32, log Log) (map[string]Cursor, error) {
	s.tryRefresh(ctx)
	declared, _, _ := s.store.Declared(resource.KindSubscription)
	all := map[string]Cursor{}
	for i := range declared {
		kind, ok := action.KindOf(declared[i].Name)
		if !ok {
			continue
		}
		c, err := LoadCheckpoint(ctx, log, Lane{Subscription: declared[i].ID, Shard: shard})
		if err != nil {
			return nil, err
		}
		all[kind] = c
	}
	return all, nil
}

// actionsAtHoldLimit reports whether the lane delivers actions and cannot hold another pair until an operator resolves
// the parked ones.
func (c *Core) actionsAtHoldLimit() bool {
	if _, ok := action.KindOf(c.set.Name); !ok || len(c.cursor.Holds) < maxHolds {
		return false
	}
	for _, h := range c.cursor.Holds {
		if h.Parked() {
			return true
		}
	}
	return false
}

// limitRestart returns the position from which a subscription restarts if the given one is requested. A subscription
// that delivers actions never moves past an undelivered one, which would leave it without an outcome.
func (c *Core) limitRestart(at position.Position) position.Position {
	if _, ok := action.KindOf(c.set.Name); !ok {
		return at
	}
	at.Offset = min(at.Offset, c.cursor.Position.Offset)
	for _, h := range c.cursor.Holds {
		at.Offset = min(at.Offset, max(h.Offset, 1)-1)
	}
	return at
}
