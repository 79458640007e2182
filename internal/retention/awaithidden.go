package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// awaitHidden waits until the events of the shard's erasures are hidden from readers, and sets their Removed. offset is
// that of the newest request. If the term ends first, the next leader hides them, and records that in the log.
func (w *Worker) awaitHidden(ctx context.Context, offset uint64, all []receipt.Record) {
	hidden := w.eraseJob.waitHidden(ctx, offset)
	for i := range all {
		e := &all[i]
		if e.Shard != w.Number || e.Removed {
			continue
		}
		e.Removed = hidden || w.awaitRemovedInLog(ctx, e.Name())
	}
}

// awaitRemovedInLog polls the record of an erasure until it is marked as removed. It returns false if the record is
// missing or cannot be read in time.
func (w *Worker) awaitRemovedInLog(ctx context.Context, name string) bool {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Erasures), Key: []byte(name)}
	for ctx.Err() == nil {
		newest, err := logscan.Newest(ctx, w.Shard.Read, spec)
		if err != nil || newest == nil {
			return false
		}
		recorded, err := newest.Decode()
		if err != nil {
			return false
		}
		e, err := event.ParseErasure(name, recorded.Data)
		if err != nil {
			return false
		}
		if e.Removed {
			return true
		}
		_ = retry.Sleep(ctx, leaderRetryInterval)
	}
	return false
}
