package subscription

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/testkit"
)

// funcSink is a Sink that calls a function for each event.
type funcSink func(*Event) error

func (p funcSink) Deliver(_ context.Context, events []Event) error {
	for i := range events {
		if err := p(&events[i]); err != nil {
			return err
		}
	}
	return nil
}

func (funcSink) Close() {}

// TestRemovedWhileParked checks that deleting a parked stream unparks it, so that the sink receives the tombstone and
// later events.
func TestRemovedWhileParked(t *testing.T) {
	for _, policy := range []Policy{ParkStream, ParkEvent} {
		testkit.Bubble(t, func(t *testing.T) {
			log, set := newMemLog(), testSettings
			set.OnError = policy
			var got []string
			sink := funcSink(func(e *Event) error {
				if string(e.View.Type) == "Bad" {
					return &Failure{Fault: FaultEvent, Message: "Ann Example is no number"}
				}
				got = append(got, fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision))
				return nil
			})
			log.append("orders", "a", "Bad", 1)
			log.append("orders", "b", "Paid", 1)
			w, stop := startBy(t, ordersOf(Source{Sink: sink}), set, log)
			defer stop()
			<-time.After(time.Hour)
			if s := w.status(t.Context(), 0); len(s.Held) != 1 || !s.Held[0].Parked() {
				t.Fatalf("%+v", s.Held)
			}
			log.remove(1)
			if _, err := log.Append(t.Context(), event.NewRemoval("orders", "a", "gone", event.Expect{}, time.Now())); err != nil {
				t.Fatal(err)
			}
			log.append("orders", "a", "Paid", 1)
			<-time.After(time.Minute)
			synctest.Wait()
			if s := w.status(t.Context(), 0); len(s.Held) != 0 || !slices.Equal(got, []string{"b/1", "a/2", "a/3"}) || s.LastError != "refused" {
				t.Errorf("delivered %v; holds %+v; last error %q", got, s.Held, s.LastError)
			}
		})
	}
}

// TestRemovedWhileWaiting checks that an event that is deleted while it is buffered is not delivered.
func TestRemovedWhileWaiting(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log := newMemLog()
		var open atomic.Bool
		var got []string
		sink := funcSink(func(e *Event) error {
			if !open.Load() {
				return &Failure{Fault: FaultSink, Message: "sink is unreachable"}
			}
			got = append(got, string(e.View.Key))
			return nil
		})
		h := &hub{attempts: newAttempts("")}
		for _, key := range []string{"a", "b", "c"} {
			log.append("orders", key, "Paid", 1)
		}
		_, stop := start(t, ordersOf(Source{Sink: sink}), log)
		defer stop()
		one := testSettings
		one.Batch, one.Shared = 1, true
		_, end := startBy(t, ordersOf(Source{Sink: &groupSink{hub: h}}), one, log)
		defer end()
		<-time.After(time.Minute)
		log.remove(2)
		open.Store(true)
		<-time.After(time.Hour)
		synctest.Wait()
		if slices.Sort(got); !slices.Equal(got, []string{"a", "c"}) {
			t.Errorf("the sink got %v", got)
		}
		var taken []string
		for range 4 {
			synctest.Wait()
			for _, a := range h.giveRemaining(t.Context(), "program", 1, time.Minute) {
				taken = append(taken, string(a.event.View.Key))
			}
		}
		if slices.Sort(taken); !slices.Equal(taken, []string{"a", "c"}) {
			t.Errorf("the consumer got %v", taken)
		}
	})
}

// failingCondition is a Condition that always fails, as if a field were missing.
type failingCondition struct{}

func (failingCondition) Answer([]byte, *eventwire.View) (bool, error) {
	return false, errors.New("no such field")
}

// TestRemovedPassesConditions checks that tombstones bypass the filter for sinks that want them, and are never counted
// as filter errors.
func TestRemovedPassesConditions(t *testing.T) {
	c := event.NewRemoval("orders", "a", "gone", event.Expect{}, time.Unix(1, 0))
	recorded := eventwire.AppendRecorded(nil, c.Streams[0].Events[0].Bytes, 1, 1, []byte("orders"), []byte("a"), 1)
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		t.Fatal(err)
	}
	for _, wants := range []bool{true, false} {
		is := &condition{all: true, where: failingCondition{}, removals: wants}
		if got, err := is.Match(recorded, &v); got != wants || err != nil || is.filterErrors.Count != 0 {
			t.Errorf("wanted %v: %v, %v, %+v", wants, got, err, is.filterErrors)
		}
	}
}
