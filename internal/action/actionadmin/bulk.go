package actionadmin

import (
	"cmp"
	"context"
	"math"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/router"
)

const (
	// maxBulkChanges limits the timers or actions that one call ends, so that it takes seconds.
	maxBulkChanges = 20_000
	// bulkBatch is the number of changes that are in memory, and that can share a write to the log.
	bulkBatch = 256
)

// bulk applies changes in batches. The changes of one stream are applied in order, and those of different streams
// concurrently. Nothing is started after an error.
type bulk struct {
	limit  int  // the number of changes that add accepts
	dryRun bool // only count the changes, without a limit

	accepted  int
	truncated bool                              // add has refused a change because of the limit
	queued    map[string][]func() (bool, error) // by stream

	mu      sync.Mutex
	applied uint64
	err     error
}

// add queues a change, which reports whether it had an effect. It returns false if no more changes are accepted.
func (b *bulk) add(stream string, change func() (bool, error)) bool {
	if b.dryRun {
		b.applied++
		return true
	}
	if b.truncated = b.accepted == b.limit; b.truncated || b.err != nil {
		return false
	}
	if b.queued == nil {
		b.queued = map[string][]func() (bool, error){}
	}
	b.queued[stream] = append(b.queued[stream], change)
	if b.accepted++; b.accepted%bulkBatch == 0 {
		return b.flush() == nil
	}
	return true
}

// flush applies the queued changes, and returns the first error of any change so far.
func (b *bulk) flush() error {
	var running sync.WaitGroup
	for _, changes := range b.queued {
		running.Go(func() {
			var applied uint64
			var err error
			for i := 0; i < len(changes) && err == nil; i++ {
				var ok bool
				if ok, err = changes[i](); ok {
					applied++
				}
			}
			b.mu.Lock()
			defer b.mu.Unlock()
			b.applied, b.err = b.applied+applied, cmp.Or(b.err, err)
		})
	}
	running.Wait()
	clear(b.queued)
	return b.err
}

// partly returns err, or an error that does not claim that nothing was written if some changes have been applied.
func (b *bulk) partly(what string, err error) error {
	if err == nil || b.applied == 0 || b.dryRun {
		return err
	}
	return errs.New(errs.UnknownOutcome, "stopped after %d %s: %s; repeat the request to continue", b.applied, what, errs.As(err).Message)
}

// allows reports whether a filter, which is empty to match everything, matches a value.
func allows(filter, value string) bool { return filter == "" || filter == value }

// CancelTimers cancels the matching timers of a kind.
func (s *Server) CancelTimers(ctx context.Context, q *gestav1.CancelTimersRequest) (*gestav1.CancelTimersResponse, error) {
	from, err := s.locate(ctx, action.Entity{Kind: q.GetKind(), Key: q.GetKey()})
	if err != nil {
		return nil, err
	}
	if err := s.o.Meta.Refresh(ctx); err != nil { // for the test clock
		return nil, err
	}
	before, err := dueBefore(s.o.TimerNow(), q.GetDueWithin())
	if err != nil {
		return nil, err
	}
	b := bulk{limit: maxBulkChanges, dryRun: q.GetDryRun()}
	err = s.eachTimer(ctx, from, timerFilter{before, q.GetName(), q.GetCommand()}, func(log *router.Shard, t *timers.Timer) bool {
		return b.add(t.Stream, func() (bool, error) {
			_, err := log.Append(ctx, t.Cancel())
			if errs.CodeOf(err) == errs.Conflict { // it has fired or been replaced
				return false, nil
			}
			return err == nil, err
		})
	})
	err = cmp.Or(b.flush(), err)
	return &gestav1.CancelTimersResponse{Canceled: b.applied, Truncated: b.truncated}, b.partly("canceled timers", err)
}

// AbandonActions abandons the matching actions of a kind. It resumes their pairs only afterward, so that a matching
// action behind a parked one is not delivered meanwhile. It ignores the actions that are sent after it has started.
func (s *Server) AbandonActions(ctx context.Context, q *gestav1.AbandonActionsRequest) (*gestav1.AbandonActionsResponse, error) {
	from, err := s.locate(ctx, action.Entity{Kind: q.GetKind(), Key: q.GetKey()})
	if err != nil {
		return nil, err
	}
	if kind := q.GetTargetKind(); kind != "" {
		if err := event.CheckTopic(kind); err != nil {
			return nil, errs.As(err).With("field", "target_kind")
		}
	}
	ends, err := s.endOffsets(ctx, from)
	if err != nil {
		return nil, err
	}
	b, result := bulk{limit: maxBulkChanges, dryRun: q.GetDryRun()}, &gestav1.AbandonActionsResponse{}
	changed, kept := map[pair]bool{}, map[string]bool{} // kept has the streams with an action that does not match
	scan, stop := context.WithCancel(ctx)
	defer stop()
	err = s.eachUndelivered(scan, from, math.MaxInt, func(e *outbox.Entry) {
		switch {
		case !allows(q.GetTargetKind(), e.To.Kind), e.Offset > ends[e.Shard]:
		case !allows(q.GetCommand(), e.Command), q.GetParked() && !e.Parked:
			kept[e.Stream] = true
		case q.GetCommand() == "" && !q.GetParked() && e.ReportsAbandoned(): // possibly of the call that this one continues
			kept[e.Stream] = true
		case kept[e.Stream]: // a receipt covers all earlier actions of its pair
			result.Skipped++
		case !b.add(e.Stream, func() (bool, error) { return s.o.Outbox.Abandon(ctx, e) }):
			stop()
		case !b.dryRun:
			changed[pairOf(e)] = true
		}
	})
	if b.truncated {
		err = nil
	}
	err = cmp.Or(b.flush(), err)
	resume := bulk{limit: len(changed)}
	for p := range changed {
		resume.add(p.stream, func() (bool, error) { return true, s.unblock(ctx, p) })
	}
	if blocked := resume.flush(); blocked != nil && err == nil {
		return nil, errs.New(errs.Conflict, "%d actions were abandoned, but %w", b.applied, blocked)
	}
	result.Abandoned, result.Truncated = b.applied, b.truncated
	return result, b.partly("abandoned actions", err)
}

// endOffsets returns the last offset of each selected shard.
func (s *Server) endOffsets(ctx context.Context, from selection) (map[uint32]uint64, error) {
	ends := map[uint32]uint64{}
	for _, number := range from.shards {
		log, err := s.o.Router.Shard(number)
		if err != nil {
			return nil, err
		}
		_, end, err := log.Head(ctx, []byte(event.Outbox), nil)
		if err != nil {
			return nil, err
		}
		ends[number] = end.Offset
	}
	return ends, nil
}
