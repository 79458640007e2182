package consumer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// TestShortLeaseWithLongLease checks that a short lease expires on time while another consumer holds a long one.
func TestShortLeaseWithLongLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &hub{Attempts: NewAttempts("0-x-")}
		for range 2 {
			h.put(t.Context(), &Attempt{Event: &subscription.Event{}, OnDone: func(error) {}})
		}
		h.lease("long", 1, time.Hour)
		<-time.After(time.Second)
		var lost error
		h.Queued[0].OnDone = func(err error) { lost = err }
		h.lease("short", 1, streamLease)
		<-time.After(streamLease + 2*expiryInterval)
		synctest.Wait()
		if lost == nil {
			t.Error("the expired lease was not reclaimed")
		}
		h.disconnect("long", false)
	})
}

// offerOne offers an event of a lane, and returns the attempt and the results that are reported for it.
func offerOne(ctx context.Context, lane *Sink, offset uint64) (*Attempt, *[]error) {
	var results []error
	t := &Attempt{Event: &subscription.Event{}, OnDone: func(err error) { results = append(results, err) }}
	t.Event.View.Offset = offset
	lane.Offer(ctx, t)
	return t, &results
}

func TestWithdrawnAttemptsEndOnce(t *testing.T) {
	for name, c := range map[string]struct {
		withdraw     func(lane *Sink, leased, queued *Attempt)
		leasedEnds   bool
		wantCanceled bool
	}{
		"skip":      {func(s *Sink, leased, queued *Attempt) { s.Cancel(leased); s.Cancel(queued) }, true, true},
		"new epoch": {func(s *Sink, _, _ *Attempt) { s.CancelAll() }, true, true},
		"shutdown":  {func(s *Sink, _, _ *Attempt) { s.End() }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := &hub{Attempts: NewAttempts("0-x-")}
			lane := &Sink{hub: h}
			leased, leasedResults := offerOne(t.Context(), lane, 1)
			h.lease("c", 1, time.Minute)
			queued, queuedResults := offerOne(t.Context(), lane, 2)
			other, otherResults := offerOne(t.Context(), &Sink{hub: h}, 2)
			c.withdraw(lane, leased, queued)
			c.withdraw(lane, leased, queued)
			if got := *queuedResults; len(got) != 1 || got[0] == nil || errors.Is(got[0], context.Canceled) != c.wantCanceled {
				t.Errorf("results of the queued attempt: %v", got)
			}
			delay := h.each([]string{leased.Name}, func(int) bool { return h.Settle(leased.Name, nil) })
			if got := *leasedResults; len(got) != 1 || (got[0] != nil) != c.leasedEnds || (len(delay) > 0) != c.leasedEnds {
				t.Errorf("results of the leased attempt: %v; late verdicts: %v", got, delay)
			}
			if left := h.lease("c", 5, time.Minute); len(left) != 1 || left[0] != other || len(*otherResults) > 0 {
				t.Errorf("%d attempts are left, want only that of the other lane", len(left))
			}
			h.disconnect("c", false)
		})
	}
}

func TestNothingIsOfferedAfterCancellationOrShutdown(t *testing.T) {
	h := &hub{Attempts: NewAttempts("0-x-")}
	lane := &Sink{hub: h}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_, first := offerOne(canceled, lane, 1)
	lane.End()
	_, second := offerOne(t.Context(), lane, 1)
	if len(*first) != 1 || len(*second) != 1 || (*first)[0] == nil || (*second)[0] == nil || len(h.Queued) > 0 {
		t.Errorf("results %v and %v with %d attempts queued, want two failures and none", *first, *second, len(h.Queued))
	}
}

// A consumer that is draining in order to take an isolated event must resume if that event is withdrawn.
func TestWithdrawingIsolatedEventWakesConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &hub{Attempts: NewAttempts("0-x-")}
		stopping, running := &Sink{hub: h}, &Sink{hub: h}
		offerOne(t.Context(), running, 1)
		h.lease("c", 1, time.Minute)
		defer h.disconnect("c", false)
		h.isolation.losses[eventRef{stopping, 7}] = isolateAfter
		offerOne(t.Context(), stopping, 7)
		offerOne(t.Context(), running, 2)
		woke := make(chan struct{}, 1)
		go func() {
			h.wait(t.Context(), "c")
			woke <- struct{}{}
		}()
		if synctest.Wait(); len(woke) > 0 {
			t.Fatal("the consumer did not drain for the isolated event")
		}
		stopping.End()
		if synctest.Wait(); len(woke) == 0 {
			t.Error("the consumer is still waiting, although another lane has an event for it")
		}
	})
}
