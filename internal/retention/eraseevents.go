package retention

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// eraseTogether executes the requests for several events of one stream, if this node leads its shard. It looks up each
// event once, and then records all of the erasures, so an event that leaves the files meanwhile cannot fail the request.
func (s *Erasures) eraseTogether(ctx context.Context, info *TopicInfo, requests []eraseRequest) ([]receipt.Record, error) {
	w := s.r.workers.get(info.ShardOf(requests[0].Key))
	if w == nil {
		return nil, nil
	}
	previews := slices.Clone(requests)
	for i := range previews {
		previews[i].Dry = true
	}
	all, err := s.executeLocal(ctx, info, previews)
	if err != nil || len(all) < len(requests) { // the caller retries on the next leader
		return nil, err
	}
	var unrecorded []*receipt.Record
	for i := range all {
		all[i].Dry = false
		if all[i].Written == 0 {
			unrecorded = append(unrecorded, &all[i])
		}
	}
	recorded, err := w.recordEventErasures(ctx, unrecorded, s.o.Limits)
	switch {
	case err == nil:
		return all, nil
	case recorded > 0:
		// The code must not be one that isSilent accepts, or another node would not pass the message on.
		return nil, errs.New(errs.Busy, "only %d of %d events were erased; repeat the request: %v", recorded, len(all), err)
	case errs.CodeOf(err) == errs.NoLeader:
		return nil, nil
	}
	return nil, err
}

// recordEventErasures appends erasures of one stream's events, and sets their offsets. It uses a single commit unless
// that would exceed the limits.
func (w *Worker) recordEventErasures(ctx context.Context, all []*receipt.Record, l *limits.Limits) (recorded int, err error) {
	if len(all) == 0 {
		return 0, nil
	}
	if err := w.eraseJob.checkCapacity(); err != nil {
		return 0, err
	}
	// The events may include the entity's tombstone.
	entity := action.Entity{Kind: all[0].Topic, Key: all[0].Key}
	if err := timers.CancelIfDeleted(ctx, w.timerLog(), w.Log, entity); err != nil {
		return 0, fmt.Errorf("cannot cancel the timers of %s/%s: %w", entity.Kind, entity.Key, err)
	}
	for recorded < len(all) {
		commit := newErasuresCommit(all[recorded:], l)
		o, err := w.Log.Append(ctx, commit)
		if err != nil {
			return recorded, err
		}
		for range commit.Streams {
			all[recorded].Written = o.Position.Offset
			recorded++
		}
	}
	return recorded, nil
}

// newErasuresCommit returns a commit that records the first erasure, and as many of the next ones as fit.
func newErasuresCommit(all []*receipt.Record, l *limits.Limits) *event.Commit {
	commit := event.NewErasure(newID(), &all[0].Erasure)
	names := 0 // they can be longer than the keys for which an entry has room
	for _, e := range all[1:min(len(all), l.CommitEvents)] {
		next := event.NewErasure(newID(), &e.Erasure)
		names += len(e.Name())
		if commit.Bytes+next.Bytes+names > l.CommitBytes {
			break
		}
		commit.With(next)
	}
	return commit
}
