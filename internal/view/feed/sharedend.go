package feed

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// sharedEnd lets concurrent callers share the requests for the end of one shard's log. One request is in flight at a time.
// A caller uses only a request that started after it arrived, because an earlier one may miss an acknowledged write.
type sharedEnd struct {
	started atomic.Uint64 // the number of requests so far
	turn    chan struct{} // a lock that a caller can stop waiting for; guards the fields below

	answered uint64 // the number of the request that returned mark and err
	mark     Mark
	err      error
}

// sharedEndOf returns the sharedEnd of a shard.
func (f *Feed) sharedEndOf(shard uint32) *sharedEnd {
	s, ok := f.ends.Load(shard)
	if !ok {
		s, _ = f.ends.LoadOrStore(shard, &sharedEnd{turn: make(chan struct{}, 1)})
	}
	return s.(*sharedEnd)
}

// get returns the result of a request that started after the call. It calls send if no other caller has made one.
func (s *sharedEnd) get(ctx context.Context, send func() (Mark, error)) (Mark, error) {
	before := s.started.Load()
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return Mark{}, errs.New(errs.Unavailable, "request canceled: %w", ctx.Err())
	}
	if s.answered <= before {
		number := s.started.Add(1)
		mark, err := send()
		if err != nil && isDone(ctx) {
			return mark, err // the other callers are not canceled, so the next one sends a request
		}
		s.answered, s.mark, s.err = number, mark, err
	}
	return s.mark, s.err
}

// isDone reports whether ctx is canceled or past its deadline. A peer may report the deadline before the local timer fires.
func isDone(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}
