package feed

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// Location is the position of the last event that a shard has recorded at or before some time.
type Location struct {
	Position position.Position `json:"position"`
	// Final is set if a later event exists, so that the position cannot change.
	Final bool `json:"final"`
}

var methodLocate = peer.NewMethod[request, Location]("views/locate")

// Locate finds a time in a shard. Unless stale is set, it considers everything that was acknowledged before the call.
func (f *Feed) Locate(ctx context.Context, shard uint32, t time.Time, stale bool) (Location, error) {
	return ask(ctx, f, methodLocate, locate, request{Shard: shard, Stale: stale, Time: t.UnixNano()})
}

func locate(ctx context.Context, r Replica, q request) (Location, error) {
	p, final, err := r.Locate(ctx, time.Unix(0, q.Time), q.Stale)
	return Location{p, final}, err
}

// Removed summarizes, for each topic that has any, the events that a shard has removed.
func (f *Feed) Removed(ctx context.Context, shard uint32) ([]event.TopicRemoval, error) {
	if _, err := f.End(ctx, shard, false); err != nil {
		return nil, err
	}
	r, _, err := f.Removals(ctx, shard, 0)
	return r.Topics, err
}
