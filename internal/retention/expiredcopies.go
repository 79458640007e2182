package retention

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/shard"
)

// Expired events can stay in the files, where their origin cannot be traced. Since they may be copies of erased events,
// an erasure removes all of them from disk. Its own shard does that when the erasure is due (see eraseJob.remove). The
// other shards have no record of the erasure, so they do it when it is requested.

// eraseExpired has the shards that recorded none of the erasures rewrite their files that contain expired events.
func (s *Erasures) eraseExpired(ctx context.Context, erasures []receipt.Record) error {
	var except []uint32
	for i := range erasures {
		if e := &erasures[i]; e.Asked && !e.Dry && !slices.Contains(except, e.Shard) {
			except = append(except, e.Shard)
		}
	}
	if len(except) == 0 {
		return nil
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s.o.Replicas())), func(n uint32) bool { return slices.Contains(except, n) })
	_, missing, err := fanOutToLeaders(ctx, s, methodExpired, except, s.handleExpired, others)
	if len(missing) > 0 {
		err = errs.New(errs.NoLeader, "shard %d has no reachable leader", missing[0])
	}
	if err != nil {
		return fmt.Errorf("the events of %s were erased, but expired copies may remain on other shards; repeat the request: %w", erasures[0].Topic, err)
	}
	return nil
}

// handleExpired serves eraseExpired for the shards that this node leads, except the given ones. Its only result lists
// the shards that it has covered.
func (s *Erasures) handleExpired(ctx context.Context, except []uint32) (_ []receipt.Record, err error) {
	covered := []uint32{}
	for _, w := range s.r.workers.all() {
		x := shard.Selection{Deferred: true} // rollIfOverdue seals the segment, and limits the number of small ones
		if w.Shard.SelectExpiredInFiles(&x); x.Len() > 0 && !slices.Contains(except, w.Number) {
			failed := w.Shard.RemoveSelected(ctx, &x, true)
			if w.wake(); errs.CodeOf(failed) == errs.NoLeader {
				continue
			}
			err = cmp.Or(err, failed)
		}
		covered = append(covered, w.Number)
	}
	return []receipt.Record{{Listed: covered}}, err
}
