package retention

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/shard"
)

// Expired events can stay in the files, where their origin cannot be traced. Since they may be copies of erased events,
// an erasure removes all of them from disk. Its own shard does that when the erasure is due (see eraseJob.remove). The
// other shards have no record of the erasure, so they do it when it is requested.

// eraseExpired has the shards that recorded none of the erasures rewrite their files that contain expired events.
func (s *Erasures) eraseExpired(ctx context.Context, erasures []eraseResult) error {
	var except []uint32
	for i := range erasures {
		if e := &erasures[i]; e.Asked && !e.Dry && !slices.Contains(except, e.Shard) {
			except = append(except, e.Shard)
		}
	}
	if len(except) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	if _, err := fanOut(ctx, s, methodExpired, except, s.handleExpired); err != nil {
		return fmt.Errorf("the events of %s were erased, but expired copies may remain on other shards; repeat the request: %w", erasures[0].Topic, err)
	}
	return nil
}

// handleExpired serves eraseExpired for the shards that this node leads, except the given ones. It returns no results.
func (s *Erasures) handleExpired(ctx context.Context, except []uint32) (none []eraseResult, err error) {
	for _, w := range s.r.workers.all() {
		x := shard.Selection{Deferred: true} // rollIfOverdue seals the segment, and limits the number of small ones
		if w.Shard.SelectExpiredInFiles(&x); x.Len() == 0 || slices.Contains(except, w.Number) {
			continue
		}
		if failed := w.Shard.RemoveSelected(ctx, &x, true); errs.CodeOf(failed) != errs.NoLeader {
			err = cmp.Or(err, failed)
		}
		w.wake()
	}
	return none, err
}
