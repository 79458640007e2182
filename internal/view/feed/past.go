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

// Removed summarizes, for each topic that has any, the events that a shard has removed. term is the Raft term of the
// newest removal, or 0 if there is none.
func (f *Feed) Removed(ctx context.Context, shard uint32) (topics []event.TopicRemoval, term uint64, err error) {
	if _, err := f.End(ctx, shard, false); err != nil {
		return nil, 0, err
	}
	next, err := ask(ctx, f, methodRemovals, nextRemovals, request{Shard: shard})
	if err != nil {
		return nil, 0, err
	}
	r, err := event.DecodeRemoval(next.Record)
	return r.Topics, next.Term, err
}

// RemovalTerm returns the term that Removed does, but as any replica has it.
func (f *Feed) RemovalTerm(ctx context.Context, shard uint32) (uint64, error) {
	next, err := ask(ctx, f, methodRemovals, nextRemovals, request{Shard: shard})
	return next.Term, err
}
