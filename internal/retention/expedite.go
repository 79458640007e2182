package retention

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// ExpediteTopic sets a deadline for every deletion of a topic that has none. With now, it also makes all pending erasures
// due. It removes no further events.
//
// The result's Last has the erasure of each shard that will complete last. Replicas apply removals in order, so its
// receipt covers all the others. The erasure with each shard's newest tombstone follows, and does the same for readers.
// Further erasures follow if they have recorded other backup repositories.
func (s *Erasures) ExpediteTopic(ctx context.Context, topic string, now bool) (d Deletions, _ error) {
	info, err := s.topic(ctx, topic)
	if err != nil {
		return d, err
	}
	last := map[uint32]event.Erasure{}
	newest := map[uint32]event.Erasure{}
	byRepository := map[string]event.Erasure{}
	q := listRequest{Topic: topic, Limit: maxErasuresPerCall}
	for {
		page, err := s.listShards(ctx, q, info.Shards)
		if err != nil {
			return d, err
		}
		if len(page) == 0 {
			maps.DeleteFunc(newest, func(shard uint32, e event.Erasure) bool { return e.Offset == last[shard].Offset })
			d.Last = slices.AppendSeq(slices.Collect(maps.Values(last)), maps.Values(newest))
			d.Last = addOtherRepositories(d.Last, byRepository)
			return s.addInputDeletions(ctx, d, topic)
		}
		slices.SortFunc(page, func(a, b receipt.Record) int { return cmp.Compare(a.Name(), b.Name()) })
		page = page[:min(len(page), q.Limit)]
		q.After = page[len(page)-1].Name()
		for i := range page {
			d.add(&page[i])
		}
		page, err = s.expedite(ctx, page, now)
		if err != nil {
			return d, err
		}
		for _, e := range page {
			if other, known := last[e.Shard]; !known || completesAfter(&e.Erasure, &other) {
				last[e.Shard] = e.Erasure
			}
			if e.Event == "" && e.Offset > newest[e.Shard].Offset {
				newest[e.Shard] = e.Erasure
			}
			for _, r := range e.Repositories {
				if other, known := byRepository[r.Location]; !known || e.Requested.After(other.Requested) {
					byRepository[r.Location] = e.Erasure
				}
			}
		}
	}
}

// addOtherRepositories adds an erasure to a list for each location that none in the list has recorded.
func addOtherRepositories(all []event.Erasure, byLocation map[string]event.Erasure) []event.Erasure {
	for _, location := range slices.Sorted(maps.Keys(byLocation)) {
		isThere := func(r event.ErasureRepository) bool { return r.Location == location }
		hasRecorded := func(e event.Erasure) bool { return slices.ContainsFunc(e.Repositories, isThere) }
		if !slices.ContainsFunc(all, hasRecorded) {
			all = append(all, byLocation[location])
		}
	}
	return all
}

// expedite implements ExpediteTopic for a page of erasures, and returns them with their new deadlines.
func (s *Erasures) expedite(ctx context.Context, page []receipt.Record, now bool) (all []receipt.Record, err error) {
	var requests []eraseRequest
	for _, e := range page {
		if e.Removal == 0 && (now || e.Due.IsZero()) {
			requests = append(requests, eraseRequest{Topic: e.Topic, Key: e.Key, Event: e.Event, Now: now, Reschedule: true})
		} else {
			all = append(all, e)
		}
	}
	if len(requests) == 0 {
		return all, nil
	}
	changed, err := s.execute(ctx, requests)
	return append(all, changed...), err
}

// completesAfter reports whether a's events leave the files of a shard after b's.
func completesAfter(a, b *event.Erasure) bool {
	byRemoval := cmp.Compare(cmp.Or(a.Removal, math.MaxUint64), cmp.Or(b.Removal, math.MaxUint64))
	return cmp.Or(byRemoval, a.Due.Compare(b.Due)) > 0
}

// reschedule advances the deadline of a recorded erasure, even if its stream has newer events.
func (w *Worker) reschedule(ctx context.Context, q *eraseRequest) (e event.Erasure, offset uint64, err error) {
	e = event.Erasure{Topic: q.Topic, Key: q.Key, Event: q.Event}
	r, err := w.newest(ctx, event.Erasures, e.Name())
	if err != nil || r == nil {
		return e, 0, err
	}
	e, err = event.ParseErasure(r.Key, r.Data)
	if err != nil || e.Removal > 0 {
		return e, 0, err
	}
	if !e.Removed { // the erasure job has yet to complete the record
		return e, 0, errs.New(errs.Busy, "a deletion in topic %s is in progress; retry", q.Topic)
	}
	due := w.Clock.Now().UTC()
	if !q.Now {
		due = w.dueAfter(due, e.Requested)
	}
	if e.Due.IsZero() {
		if err := w.eraseJob.checkCapacity(); err != nil {
			return e, 0, err
		}
	} else if !due.Before(e.Due) {
		return e, 0, nil
	}
	e.RowKeysIncomplete = w.lacksRowKeys(ctx, &e, q.keySearch) // it depends on the original cause
	e.Cause = olddata.CauseOf(&e)
	e.Due = due
	commit := event.NewErasure(newID(), &e)
	commit.Streams[0].Expect = event.Expect{Kind: event.Exact, Revision: r.Revision}
	outcome, err := w.Log.Append(ctx, commit)
	return e, outcome.Position.Offset, err
}
