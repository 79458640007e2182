package subscription

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// offerOne offers an event of a lane, and returns the attempt and the results that are reported for it.
func offerOne(ctx context.Context, lane *groupSink, offset uint64) (*attempt, *[]error) {
	var results []error
	t := &attempt{event: &Event{}, ended: func(err error) { results = append(results, err) }}
	t.event.View.Offset = offset
	lane.offer(ctx, t)
	return t, &results
}

func TestWithdrawnAttemptsEndOnce(t *testing.T) {
	for name, c := range map[string]struct {
		withdraw     func(lane *groupSink, leased, queued *attempt)
		leasedEnds   bool
		wantCanceled bool
	}{
		"skip":      {func(s *groupSink, leased, queued *attempt) { s.cancel(leased); s.cancel(queued) }, true, true},
		"new epoch": {func(s *groupSink, _, _ *attempt) { s.cancelAll() }, true, true},
		"shutdown":  {func(s *groupSink, _, _ *attempt) { s.End() }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := &hub{attempts: newAttempts("0-x-")}
			lane := &groupSink{hub: h}
			leased, leasedResults := offerOne(t.Context(), lane, 1)
			h.lease("c", 1, time.Minute)
			queued, queuedResults := offerOne(t.Context(), lane, 2)
			other, otherResults := offerOne(t.Context(), &groupSink{hub: h}, 2)
			c.withdraw(lane, leased, queued)
			c.withdraw(lane, leased, queued)
			if got := *queuedResults; len(got) != 1 || got[0] == nil || errors.Is(got[0], context.Canceled) != c.wantCanceled {
				t.Errorf("results of the queued attempt: %v", got)
			}
			late := h.each([]string{leased.name}, func(int) bool { return h.settle(leased.name, nil) })
			if got := *leasedResults; len(got) != 1 || (got[0] != nil) != c.leasedEnds || (len(late) > 0) != c.leasedEnds {
				t.Errorf("results of the leased attempt: %v; late verdicts: %v", got, late)
			}
			if left := h.lease("c", 5, time.Minute); len(left) != 1 || left[0] != other || len(*otherResults) > 0 {
				t.Errorf("%d attempts are left, want only that of the other lane", len(left))
			}
			h.disconnect("c", false)
		})
	}
}

func TestNothingIsOfferedAfterCancellationOrShutdown(t *testing.T) {
	h := &hub{attempts: newAttempts("0-x-")}
	lane := &groupSink{hub: h}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_, first := offerOne(canceled, lane, 1)
	lane.End()
	_, second := offerOne(t.Context(), lane, 1)
	if len(*first) != 1 || len(*second) != 1 || (*first)[0] == nil || (*second)[0] == nil || len(h.due) > 0 {
		t.Errorf("results %v and %v with %d attempts queued, want two failures and none", *first, *second, len(h.due))
	}
}

// A consumer that is draining in order to take an isolated event must resume if that event is withdrawn.
func TestWithdrawingIsolatedEventWakesConsumer(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		h := &hub{attempts: newAttempts("0-x-")}
		stopping, running := &groupSink{hub: h}, &groupSink{hub: h}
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

// testGroup is a consumer group whose consumers are driven by the test.
type testGroup struct {
	*consumerGroups
	t *testing.T
}

const testGroupID = "group_1"

func newTestGroup(t *testing.T) testGroup {
	g := testGroup{newGroups(nil), t}
	g.setDeclared(map[string]bool{testGroupID: true})
	return g
}

// source returns the Source of a lane that delivers the orders in log to the group.
func (g testGroup) source(log Log) Source {
	return ordersOf(Source{Sink: g.newSink(testGroupID, existsIn(log))})
}

// take leases up to limit events without waiting.
func (g testGroup) take(limit int, lease time.Duration) []*gestav1.Delivery {
	ctx, cancel := context.WithCancel(g.t.Context())
	defer cancel()
	return g.newConsumer(ctx, testGroupID, lease).take(limit)
}

// respond acknowledges a delivery, or fails it if f is not nil. It reports whether the attempt was still in flight.
func (g testGroup) respond(d *gestav1.Delivery, f *Failure) bool {
	late, err := g.settle(g.t.Context(), testGroupID, []verdict{{Attempt: d.GetAttempt(), Failure: f}})
	if err != nil {
		g.t.Fatal(err)
	}
	return len(late) == 0
}

type busyThrottle struct{ noThrottle }

func (busyThrottle) Busy(uint32) bool { return true }

func TestOfferToGroupLeavesDeliveriesThatMayBlock(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		event    Event
		throttle Throttle
		offered  int
	}{
		"fresh":            {Event{readAt: now.Add(time.Hour)}, noThrottle{}, 1},
		"throttled":        {Event{readAt: now.Add(time.Hour)}, busyThrottle{}, 0},
		"failed migration": {Event{readAt: now.Add(time.Hour), migrateErr: errors.New("test")}, noThrottle{}, 0},
		"possibly deleted": {Event{readAt: now.Add(-time.Hour)}, noThrottle{}, 0},
	} {
		group := newTestGroup(t)
		w := &worker{src: Source{Sink: group.newSink(testGroupID, nil)}, throttle: c.throttle}
		left := w.offerToGroup(t.Context(), []*Delivery{{Events: []Event{c.event}}})
		if offered := len(group.take(9, time.Minute)); offered != c.offered || len(left) != 1-c.offered {
			t.Errorf("%s: %d deliveries were offered and %d left, want %d offered", name, offered, len(left), c.offered)
		}
	}
}

func TestOpaqueMessageIsEquivalentOnTheWire(t *testing.T) {
	recorded, err := proto.Marshal(&gestav1.RecordedEvent{Topic: "orders", Key: "a", Offset: 3, Event: &gestav1.Event{Id: "id", Data: []byte("{}")}})
	one := &attempt{name: "0-x-1", event: &Event{Recorded: recorded, Failures: 2}}
	want, decodeErr := one.message(false)
	opaque, opaqueErr := one.message(true)
	encoded, marshalErr := proto.Marshal(opaque)
	var got gestav1.Delivery
	if err := errors.Join(err, decodeErr, opaqueErr, marshalErr, proto.Unmarshal(encoded, &got)); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(&got, want) || got.GetEvent().GetKey() != "a" {
		t.Errorf("got %v, want %v", &got, want)
	}
}
