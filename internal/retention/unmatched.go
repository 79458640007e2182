package retention

import (
	"context"
	"fmt"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A backup may have a stream of which its shard has no trace: a restore has discarded it, or its topic was recreated on
// another shard. A request that names such a stream has nothing to erase, but is recorded so that a restore repeats it.

// recordUnmatched records a request for a stream that does not exist, if the request asks for that.
func (w *Worker) recordUnmatched(ctx context.Context, q *eraseRequest) (recorded bool, _ error) {
	if !q.RecordUnmatched || q.Dry {
		return false, nil
	}
	now := w.Clock.Now().UTC()
	e := event.Erasure{
		Topic: q.Topic, Key: q.Key, First: 1, End: 1, Requested: now, Due: now, Caller: q.Caller,
		Removed: true, Removal: 1, Cause: event.CauseNamed, Unmatched: true,
	}
	commit := event.NewErasure(newID(), &e)
	commit.Caller = q.Caller
	commit.Streams[0].Expect = event.Expect{Kind: event.None}
	newest, err := w.newest(ctx, event.Erasures, e.Name())
	if err != nil {
		return false, err
	}
	if newest != nil {
		before, err := event.ParseErasure(newest.Key, newest.Data)
		if err != nil {
			return false, err
		}
		if !before.Unmatched {
			return false, errs.New(errs.Busy, "%s/%s was created and removed during the request; retry", q.Topic, q.Key)
		}
		commit.Streams[0].Expect = event.Expect{Kind: event.Exact, Revision: newest.Revision}
	}
	_, err = w.Log.Append(ctx, commit)
	return err == nil, err
}

// eraseAlsoInBackups is like erase, for requests whose targets may exist only in a backup.
func (s *Erasures) eraseAlsoInBackups(ctx context.Context, requests []eraseRequest) (*gestav1.EraseResponse, error) {
	for i := range requests {
		requests[i].RecordUnmatched = true
	}
	response, err := s.erase(ctx, requests)
	if errs.CodeOf(err) == errs.NotFound {
		explained := *errs.As(err)
		explained.Message = fmt.Sprintf("%v; if a backup has it, repeat this request after you restore that backup", err)
		return nil, &explained
	}
	return response, err
}
