package actionadmin

import (
	"cmp"
	"context"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/action"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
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
	now, before := s.o.TimerNow(), int64(math.MaxInt64)
	switch within := q.GetDueWithin().AsDuration(); {
	case within < 0:
		return nil, errs.New(errs.Invalid, "due_within must not be negative, got %s", within).With("field", "due_within")
	case q.GetDueWithin() != nil:
		before = now.UnixNano() + min(int64(within), math.MaxInt64-now.UnixNano()-1) + 1
	case q.GetKey() == "":
		return nil, errs.New(errs.Invalid, "specify an entity with kind and key, or a period with due_within").With("field", "due_within")
	}
	earliest := firstN[*gestav1.PendingTimer]{limit: int(q.GetLimit()), compare: func(a, b *gestav1.PendingTimer) int {
		return cmp.Or(a.GetDue().AsTime().Compare(b.GetDue().AsTime()), cmp.Compare(a.GetKind(), b.GetKind()), cmp.Compare(a.GetKey(), b.GetKey()), cmp.Compare(a.GetName(), b.GetName()))
	}}
	if err := s.eachTimer(ctx, from, before, earliest.add); err != nil {
		return nil, err
	}
	state, _ := s.o.Meta.Timers()
	list := &gestav1.ListTimersResponse{Now: timestamppb.New(now), Paused: state.Reason()}
	found, truncated := earliest.result()
	list.Timers, list.Truncated = fitPayloads(found)
	list.Truncated = list.Truncated || truncated
	return list, nil
}

// eachTimer calls visit for each pending timer of the selected senders that is due before a time in Unix
// nanoseconds, in any order.
func (s *Server) eachTimer(ctx context.Context, from selection, before int64, visit func(*gestav1.PendingTimer)) error {
	add := func(t *timers.Timer) bool {
		if t != nil && from.includes(t.From.Kind) && t.Due < before {
			visit(&gestav1.PendingTimer{
				Kind: t.From.Kind, Key: t.From.Key, Name: cmp.Or(t.Name, t.ID), Due: timestamppb.New(time.Unix(0, t.Due)),
				Created: timestamppb.New(time.Unix(0, t.Recorded)), Command: commandMessage(t.Action),
			})
		}
		return true
	}
	for _, number := range from.shards {
		log, err := s.o.Router.Shard(number)
		if err != nil {
			return err
		}
		if from.sender.Key == "" {
			err = timers.Pending(ctx, log, before, add)
		} else if _, _, err = log.Head(ctx, []byte(event.Timers), nil); err == nil { // waits until the replica is current
			err = eachStream(log, event.Timers, from.sender, func(key []byte) error {
				t, err := pendingTimer(ctx, log, key)
				add(t)
				return err
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pendingTimer returns the timer of a stream, or nil if it has none that is pending.
func pendingTimer(ctx context.Context, log *router.Shard, key []byte) (t *timers.Timer, err error) {
	newest := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Timers), Key: key, From: event.Point{Kind: event.End}, Backwards: true, Limit: 1}
	err = eachEvent(ctx, log, newest, func(recorded []byte, _ *eventwire.View) (err error) {
		t, err = timers.Decode(recorded)
		return err
	})
	return t, err
}

// FireTimer fires a pending timer.
func (s *Server) FireTimer(ctx context.Context, q *gestav1.FireTimerRequest) (*gestav1.FireTimerResponse, error) {
	return &gestav1.FireTimerResponse{}, s.endTimer(ctx, q.GetKind(), q.GetKey(), q.GetName(), (*timers.Timer).Fire)
}

// CancelTimer cancels a pending timer.
func (s *Server) CancelTimer(ctx context.Context, q *gestav1.CancelTimerRequest) (*gestav1.CancelTimerResponse, error) {
	return &gestav1.CancelTimerResponse{}, s.endTimer(ctx, q.GetKind(), q.GetKey(), q.GetName(), (*timers.Timer).Cancel)
}

// endTimer appends the commit that end returns for a pending timer. A timer without a name is identified by its ID.
func (s *Server) endTimer(ctx context.Context, kind, key, name string, end func(*timers.Timer) *event.Commit) error {
	from, err := s.locateEntity(ctx, kind, key)
	if err != nil {
		return err
	}
	unnamed := action.Action{From: from.sender, ID: name}
	for _, number := range from.shards {
		log, err := s.o.Router.Shard(number)
		if err != nil {
			return err
		}
		t, err := pendingTimer(ctx, log, []byte(action.TimerKey(from.sender, name)))
		if t == nil && err == nil {
			t, err = pendingTimer(ctx, log, []byte(unnamed.TimerKey()))
		}
		if t != nil {
			if _, err = log.Append(ctx, end(t)); errs.CodeOf(err) == errs.Conflict {
				return errs.New(errs.Conflict, "timer %q of %s/%s has just fired or changed; see gesta timers list", name, kind, key)
			}
		}
		if t != nil || err != nil {
			return err
		}
	}
	return errs.New(errs.NotFound, "%s/%s has no pending timer %.300q; see gesta timers list", kind, key, name)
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
