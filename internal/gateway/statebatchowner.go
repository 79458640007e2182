package gateway

import (
	"context"

	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
)

// batchOptions describes how an owner serves a batch of states.
type batchOptions struct {
	// Background and ForExpressions are as in StateQuery.
	Background     bool `json:"background,omitempty"`
	ForExpressions bool `json:"for_expressions,omitempty"`
	// Snapshots is set if the reader has not looked for stored snapshots.
	Snapshots bool `json:"snapshots,omitempty"`

	forwarded bool
}

// call returns the call that folds one state of a query.
func (o batchOptions) call(q *statebatch.Query, key []byte) *entity.Call {
	one := StateQuery{
		Kind: q.Kind, Key: string(key), StateVersion: q.Version, Exact: true,
		JSON: true, Background: o.Background, ForExpressions: o.ForExpressions,
	}
	c := one.call()
	c.Forwarded = o.forwarded
	c.InBatch = true
	c.Follows = q.Follows
	return c
}

// serveBatch delivers the states of this node's entities: first the decided ones, then those that need a fold.
func (es *entityService) serveBatch(ctx context.Context, b *statebatch.Batch, o batchOptions) error {
	hasReplica := es.hasReplica(b.Shard)
	end, err := es.router.awaitMark(ctx, &b.Query)
	if err != nil {
		return failBatch(b, err)
	}
	decided, err := es.dispatcher.DecidedStates(b.Query, end, o.Background, o.ForExpressions)
	if err != nil {
		return failBatch(b, err)
	}
	var missing []int
	for i, state := range decided {
		if state == nil {
			missing = append(missing, i)
			continue
		}
		if err := b.Deliver(i, statebatch.Result{State: state}); err != nil {
			return err
		}
	}
	misses := b.Subset(missing)
	misses.Load = func() statebatch.Load { return es.dispatcher.CommandLoad(b.Kind, *b.Version) }
	err = misses.Compute(ctx, func(ctx context.Context, i int) (*event.State, error) {
		wanted := misses.Events[i]
		c := o.call(&b.Query, wanted.Key)
		c.Applied = hasReplica
		if o.Snapshots {
			snapshot, err := es.snapshotFor(ctx, c, wanted.Revision)
			if snapshot != nil || err != nil {
				return snapshot, err
			}
		}
		outcome, err := es.router.foldLocal(ctx, c, wanted.Revision)
		if err != nil {
			return nil, err
		}
		return outcome.State, nil
	})
	b.Window = misses.Window
	return err
}

// failBatch delivers an error for each event.
func failBatch(b *statebatch.Batch, cause error) error {
	for i := range b.Events {
		if err := b.Deliver(i, statebatch.Result{Err: cause}); err != nil {
			return err
		}
	}
	return nil
}

func (es *entityService) hasReplica(shard uint32) bool {
	s, err := es.log.Shard(shard)
	return err == nil && s.IsLocal()
}

// awaitMark returns the end of a query's shard. It takes a read barrier unless the log already includes the query's mark.
func (er *entityRouter) awaitMark(ctx context.Context, q *statebatch.Query) (statebatch.Mark, error) {
	ctx, cancel := q.WithTimeout(ctx)
	defer cancel()
	if q.Mark != nil {
		end, err := er.shardEnd(ctx, q.Shard, true)
		if err != nil || end.Includes(*q.Mark) {
			return end, err
		}
	}
	return er.shardEnd(ctx, q.Shard, false)
}

// snapshotFor returns the snapshot at a revision if it answers a call, and otherwise nil.
func (es *entityService) snapshotFor(ctx context.Context, c *entity.Call, revision uint64) (*event.State, error) {
	spec := event.LoadSpec{Topic: []byte(c.Kind), Key: []byte(c.Key), MaxRevision: revision, SnapshotOnly: true}
	loaded, err := es.log.Load(ctx, spec)
	if err != nil || loaded.Snapshot == nil || loaded.Snapshot.Version != *c.StateVersion {
		return nil, err
	}
	c.Outcome.State = loaded.Snapshot
	es.dispatcher.ConvertToJSON(c)
	return c.Outcome.State, nil
}
