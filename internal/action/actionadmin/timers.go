package actionadmin

import (
	"cmp"
	"context"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/router"
)

// ListTimers returns the pending timers of the selected senders.
func (s *Server) ListTimers(ctx context.Context, q *gestav1.ListTimersRequest) (*gestav1.ListTimersResponse, error) {
	from, err := s.selectSenders(ctx, q.GetKind(), q.GetKey())
	if err != nil {
		return nil, err
	}
	if err := s.o.Meta.Refresh(ctx); err != nil { // for the pause and the test clock
		return nil, err
	}
	now := s.o.TimerNow()
	before, err := dueBefore(now, q.GetDueWithin())
	if err != nil {
		return nil, err
	}
	if q.GetDueWithin() == nil && q.GetKey() == "" {
		return nil, errs.New(errs.Invalid, "specify an entity with kind and key, or a period with due_within").With("field", "due_within")
	}
	earliest := firstN[*gestav1.PendingTimer]{limit: int(q.GetLimit()), compare: func(a, b *gestav1.PendingTimer) int {
		return cmp.Or(a.GetDue().AsTime().Compare(b.GetDue().AsTime()), cmp.Compare(a.GetKind(), b.GetKind()), cmp.Compare(a.GetKey(), b.GetKey()), cmp.Compare(a.GetName(), b.GetName()))
	}}
	err = s.eachTimer(ctx, from, timerFilter{before: before}, func(_ *router.Shard, t *timers.Timer) bool {
		earliest.add(&gestav1.PendingTimer{
			Kind: t.From.Kind, Key: t.From.Key, Name: cmp.Or(t.Name, t.ID), Due: timestamppb.New(time.Unix(0, t.Due)),
			Created: timestamppb.New(time.Unix(0, t.Recorded)), Command: commandMessage(t.Action),
		})
		return true
	})
	if err != nil {
		return nil, err
	}
	state, _ := s.o.Meta.Timers()
	list := &gestav1.ListTimersResponse{Now: timestamppb.New(now), Paused: state.Reason()}
	found, truncated := earliest.result()
	list.Timers, list.Truncated = fitPayloads(found)
	list.Truncated = list.Truncated || truncated
	return list, nil
}

// dueBefore returns the time in Unix nanoseconds before which the timers of a due_within filter are due. within may be
// nil.
func dueBefore(now time.Time, within *durationpb.Duration) (int64, error) {
	d := within.AsDuration()
	switch {
	case within == nil:
		return math.MaxInt64, nil
	case d < 0:
		return 0, errs.New(errs.Invalid, "due_within must not be negative, got %s", d).With("field", "due_within")
	}
	return now.UnixNano() + min(int64(d), math.MaxInt64-now.UnixNano()-1) + 1, nil
}

// timerFilter selects the timers that are due before a time in Unix nanoseconds. An empty string matches every timer.
type timerFilter struct {
	before        int64
	name, command string
}

// eachTimer calls visit for each matching timer of the selected senders that can still fire, in any order, until visit
// returns false.
func (s *Server) eachTimer(ctx context.Context, from selection, f timerFilter, visit func(*router.Shard, *timers.Timer) bool) error {
	matches := func(t *timers.Timer) bool {
		return from.includes(t.From.Kind) && t.Due < f.before && allows(f.name, cmp.Or(t.Name, t.ID)) && allows(f.command, t.Command)
	}
	more := true
	for _, number := range from.shards {
		log, err := s.o.Router.Shard(number)
		if err != nil {
			return err
		}
		next := func(t *timers.Timer) bool {
			more = more && visit(log, t)
			return more
		}
		if from.sender.Key == "" {
			err = timers.Pending(ctx, log, f.before, matches, next)
		} else if _, _, err = log.Head(ctx, []byte(event.Timers), nil); err == nil { // waits until the replica is current
			err = timers.OfSender(ctx, log, log, from.sender, func(page []*timers.Timer) error {
				live, err := timers.Live(ctx, log, page)
				for _, t := range live {
					if matches(t) && !next(t) {
						break
					}
				}
				return err
			})
		}
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// FireTimer fires a pending timer, unless its sender has been deleted.
func (s *Server) FireTimer(ctx context.Context, q *gestav1.FireTimerRequest) (*gestav1.FireTimerResponse, error) {
	log, t, err := s.findTimer(ctx, q.GetKind(), q.GetKey(), q.GetName())
	if err != nil {
		return nil, err
	}
	if live, err := timers.Live(ctx, log, []*timers.Timer{t}); len(live) == 0 {
		return nil, cmp.Or(err, error(errs.New(errs.NotFound, "timer %.300q cannot fire, because %s/%s was deleted after it set it", q.GetName(), q.GetKind(), q.GetKey())))
	}
	return &gestav1.FireTimerResponse{}, endTimer(ctx, log, t, t.Fire())
}

// CancelTimer cancels a pending timer.
func (s *Server) CancelTimer(ctx context.Context, q *gestav1.CancelTimerRequest) (*gestav1.CancelTimerResponse, error) {
	log, t, err := s.findTimer(ctx, q.GetKind(), q.GetKey(), q.GetName())
	if err != nil {
		return nil, err
	}
	return &gestav1.CancelTimerResponse{}, endTimer(ctx, log, t, t.Cancel())
}

// findTimer returns a pending timer and its shard. A timer without a name is identified by its ID.
func (s *Server) findTimer(ctx context.Context, kind, key, name string) (*router.Shard, *timers.Timer, error) {
	from, err := s.locateEntity(ctx, kind, key)
	if err != nil {
		return nil, nil, err
	}
	unnamed := action.Action{From: from.sender, ID: name}
	for _, number := range from.shards {
		log, err := s.o.Router.Shard(number)
		if err != nil {
			return nil, nil, err
		}
		for _, stream := range []string{action.TimerKey(from.sender, name), unnamed.TimerKey()} {
			if t, err := timers.Newest(ctx, log, []byte(stream)); t != nil || err != nil {
				return log, t, err
			}
		}
	}
	return nil, nil, errs.New(errs.NotFound, "%s/%s has no pending timer %.300q; see gesta timers list", kind, key, name)
}

// endTimer appends the commit that fires or cancels a timer.
func endTimer(ctx context.Context, log *router.Shard, t *timers.Timer, end *event.Commit) error {
	_, err := log.Append(ctx, end)
	if errs.CodeOf(err) == errs.Conflict {
		return errs.New(errs.Conflict, "timer %q of %s/%s has just fired or changed; see gesta timers list", cmp.Or(t.Name, t.ID), t.From.Kind, t.From.Key)
	}
	return err
}

// PauseTimers pauses or resumes all timers.
func (s *Server) PauseTimers(ctx context.Context, q *gestav1.PauseTimersRequest) (*gestav1.PauseTimersResponse, error) {
	if q.GetPaused() {
		return &gestav1.PauseTimersResponse{}, s.o.Meta.PauseTimers(ctx)
	}
	return &gestav1.PauseTimersResponse{}, s.o.Meta.ResumeTimers(ctx, s.o.Now())
}

// AdvanceTime advances the test clock.
func (s *Server) AdvanceTime(ctx context.Context, q *gestav1.AdvanceTimeRequest) (*gestav1.AdvanceTimeResponse, error) {
	d := q.GetDuration().AsDuration()
	if d < 0 {
		return nil, errs.New(errs.Invalid, "cannot move the clock back: duration is %s", d).With("field", "duration")
	}
	now, err := s.o.Advance(ctx, d, s.inDelivery)
	if code := errs.CodeOf(err); code == errs.Unavailable || code == errs.NoLeader || code == errs.Busy { // a retry would advance it again
		err = errs.New(errs.UnknownOutcome, "the clock may have advanced partly: %s", errs.As(err).Message)
	}
	return &gestav1.AdvanceTimeResponse{Now: timestamppb.New(now)}, err
}
