package retention

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// listRequest asks for one page of a topic's erasures.
type listRequest struct {
	Topic string
	Keys  []string `json:",omitempty"`
	After string   `json:",omitempty"`
	Limit int
	// Coverage is always sent, because a node of release 0.7 would otherwise omit the shards that it has listed.
	Coverage bool `json:",omitempty"`
	// Reported asks for the erasures that the receipts describe, instead of the newest records.
	Reported bool `json:",omitempty"`
}

const (
	defaultPage = 1_000
	maxPage     = 10_000
)

// ListErasures returns erasure receipts, also those of a deleted topic.
func (s *Erasures) ListErasures(ctx context.Context, q *gestav1.ListErasuresRequest) (*gestav1.ListErasuresResponse, error) {
	_, missing := s.topic(ctx, q.GetTopic())
	if missing != nil && errs.CodeOf(missing) != errs.NotFound {
		return nil, missing
	}
	if q.GetLimit() > maxPage || len(q.GetKeys()) > maxErasuresPerCall {
		return nil, errs.New(errs.TooLarge, "cannot list erasures: limit must be at most %d, and at most %d keys can be given", maxPage, maxErasuresPerCall)
	}
	p := listRequest{Topic: q.GetTopic(), Keys: q.GetKeys(), After: q.GetAfter(), Limit: cmp.Or(int(q.GetLimit()), defaultPage)}
	p.Reported = true
	all, next, err := s.listPage(ctx, p)
	if len(all) == 0 && missing != nil {
		return nil, missing
	}
	if err != nil {
		return nil, err
	}
	facts := s.collectFacts(ctx, s.collectCluster(ctx, all), q.GetTopic(), all, nil)
	s.addIndirectCopies(ctx, q.GetTopic(), facts)
	sinkWarnings := s.SinkWarnings(q.GetTopic())
	list := &gestav1.ListErasuresResponse{Next: next}
	for _, f := range facts {
		f.SinkWarnings = sinkWarnings
		list.Erasures = append(list.Erasures, erasureMessage(&f.Record, receipt.Of(f)))
	}
	return list, nil
}

// listPage returns a page of records in the order of their names, and the token of the next page. The records of a
// deleted topic may be in any shard.
func (s *Erasures) listPage(ctx context.Context, q listRequest) (page []receipt.Record, next string, _ error) {
	info, err := s.o.Topic(ctx, q.Topic)
	if errs.CodeOf(err) == errs.NotFound {
		info.Shards = slices.Sorted(maps.Keys(s.o.Replicas()))
	} else if err != nil {
		return nil, "", err
	}
	page, err = s.listShards(ctx, q, info.Shards)
	slices.SortFunc(page, func(a, b receipt.Record) int {
		return cmp.Or(cmp.Compare(a.Name(), b.Name()), a.Requested.Compare(b.Requested))
	})
	if len(page) > q.Limit {
		page = page[:q.Limit]
		next = page[q.Limit-1].Name()
	}
	return page, next, err
}

// eachRecord visits a topic's records, or those of the given keys, until visit returns false.
func (s *Erasures) eachRecord(ctx context.Context, topic string, keys []string, visit func(*receipt.Record) bool) error {
	q := listRequest{Topic: topic, Keys: keys, Limit: defaultPage}
	for {
		page, next, err := s.listPage(ctx, q)
		for i := range page {
			if !visit(&page[i]) {
				return nil
			}
		}
		if err != nil || next == "" {
			return err
		}
		q.After = next
	}
}

// listShards lists the erasures of all nodes. It needs the leader of each given shard, because a partial list would
// deny that an erasure exists.
func (s *Erasures) listShards(ctx context.Context, q listRequest, shards []uint32) ([]receipt.Record, error) {
	q.Coverage = true
	all, missing, err := fanOutToLeaders(ctx, s, methodList, q, s.handleList, shards)
	if len(missing) > 0 {
		err = errs.New(errs.NoLeader, "cannot list the erasures of topic %s because shard %d has no reachable leader; retry", q.Topic, missing[0])
	}
	return all, err
}

// handleList lists the erasures of the shards that this node leads, after a first result that names those shards. It
// returns at least one more than the limit if there is a next page.
func (s *Erasures) handleList(ctx context.Context, q listRequest) (all []receipt.Record, err error) {
	all = []receipt.Record{{Listed: []uint32{}}}
	for _, w := range s.r.workers.all() {
		all[0].Listed = append(all[0].Listed, w.Number)
		some, err := w.list(ctx, &q)
		if err != nil {
			return nil, err
		}
		if len(some) == 0 {
			continue
		}
		record, err := loadCoverage(ctx, w.Log, coverage.TopicKey(q.Topic))
		if err != nil {
			return nil, err
		}
		end, _, err := w.Shard.End(ctx, true)
		if err != nil {
			return nil, err
		}
		tracer := w.newTracer()
		search := &keySearch{}
		for i := range some {
			f := &some[i]
			if f.End == 0 {
				if err := tracer.inheritInCopy(ctx, w.Log, &f.Erasure); err != nil {
					return nil, err
				}
			}
			f.History = end.History
			f.Unread = record.Unread
			f.NextBatch = w.eraseJob.pauseEnd()
			f.Deleted = w.tombstoneTime(ctx, &f.Erasure)
			if q.Reported {
				f.Erasure, _ = tracer.reported(ctx, &f.Erasure)
				f.HasSnapshot = w.hasSnapshot(&f.Erasure)
			}
			f.RowKeysIncomplete = w.lacksRowKeys(ctx, &f.Erasure, search)
		}
		all = append(all, some...)
	}
	return all, nil
}

// tombstoneTime returns the recorded time of an erasure's tombstone, or zero if it has none that can be read.
func (w *Worker) tombstoneTime(ctx context.Context, e *event.Erasure) time.Time {
	if e.Event != "" || e.End == 0 {
		return time.Time{}
	}
	r, err := w.readOne(ctx, event.ReadSpec{Topic: []byte(e.Topic), Key: []byte(e.Key), From: event.Point{Kind: event.Number, Number: e.End}})
	if err != nil || r == nil || r.Revision != e.End {
		return time.Time{}
	}
	return r.RecordedTime
}

// list returns a page of a shard's erasures, followed by the next erasure if there is one.
func (w *Worker) list(ctx context.Context, q *listRequest) (all []receipt.Record, err error) {
	if len(q.Keys) == 0 {
		for _, prefix := range []string{q.Topic + "/", q.Topic + ":"} {
			if all, err = w.listFrom(ctx, q, prefix, all); err != nil {
				return nil, err
			}
		}
		return all, nil
	}
	var events []string
	for _, key := range q.Keys {
		whole := event.Erasure{Topic: q.Topic, Key: key}
		events = append(events, whole.EventsName())
		e, at, err := w.erasure(ctx, whole.Name())
		if err != nil {
			return nil, err
		}
		if e != nil && !e.Unmatched && whole.Name() > q.After {
			all = append(all, receipt.Record{Erasure: *e, Shard: w.Number, Asked: true, Recorded: at})
		}
	}
	slices.Sort(events) // pages must be contiguous in name order
	for _, prefix := range slices.Compact(events) {
		if all, err = w.listFrom(ctx, q, prefix, all); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// listFrom appends the erasures whose names start with prefix.
func (w *Worker) listFrom(ctx context.Context, q *listRequest, prefix string, all []receipt.Record) ([]receipt.Record, error) {
	after := q.After
	if after > prefix && !strings.HasPrefix(after, prefix) {
		return all, nil
	}
	for more := true; more && len(all) <= q.Limit; {
		var some []event.StreamHead
		var err error
		some, more, err = w.Log.Streams([]byte(event.Erasures), []byte(prefix), []byte(after), after != "", q.Limit+1)
		if err != nil {
			return nil, err
		}
		for _, one := range some {
			after = string(one.Key)
			e, at, err := w.erasure(ctx, after)
			if err != nil {
				return nil, err
			}
			if e != nil && !e.Unmatched {
				all = append(all, receipt.Record{Erasure: *e, Shard: w.Number, Asked: true, Recorded: at})
			}
		}
	}
	return all, nil
}

// all returns the workers, sorted by shard.
func (a *workers) all() (all []*Worker) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(a.by)) {
		all = append(all, a.by[number])
	}
	return all
}
