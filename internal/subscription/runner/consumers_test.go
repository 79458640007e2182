package runner

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestRestartReclaimsEvents checks that a rewind reclaims a consumer's event, so that it is never in flight twice.
func TestRestartReclaimsEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, group := subscriptiontest.NewMemLog(), newTestGroup(t)
		log.Add("orders", "a", "Paid", 1)
		w, stop := start(t, group.source(log), log)
		defer stop()
		synctest.Wait()
		before := group.take(5, time.Minute)
		err := w.execute(t.Context(), func(c *lane.Core) error { return c.Move(time.Now(), lane.Move{}) })
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		after := group.take(5, time.Minute)
		if len(before) != 1 || len(after) != 1 || group.respond(before[0], nil) || !group.respond(after[0], nil) {
			t.Errorf("%d events in flight before the restart, %d after", len(before), len(after))
		}
	})
}

// TestManyConsumers checks that a group keeps all its consumers busy even if some streams always fail.
func TestManyConsumers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const consumers, streams = 50, 2000
		d, log, handled := &fakeResources{}, subscriptiontest.NewMemLog(), atomic.Int64{}
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders"}`))
		m, _ := startWithSinks(t, d, log, nil)
		for i := range streams {
			log.Add("orders", fmt.Sprint(i), "Paid", 1)
		}
		id, began := "mails_1", time.Now()
		ctx, release := context.WithCancel(t.Context())
		defer release()
		for i := range consumers {
			go func() {
				c := m.groups.NewConsumer(ctx, id, time.Minute)
				for ctx.Err() == nil {
					got := c.Take(1)
					if len(got) == 0 {
						select {
						case <-c.Available:
						case <-ctx.Done():
						}
						continue
					}
					v := consumer.Verdict{Attempt: got[0].GetAttempt()}
					if k := got[0].GetEvent().GetKey(); len(k) == 3 && k[1:] == "00" {
						v.Failure = &subscription.Failure{Message: "the handler failed"}
					} else {
						handled.Add(1)
					}
					<-time.After(100 * time.Millisecond)
					if _, err := m.groups.Settle(ctx, id, []consumer.Verdict{v}); err != nil && ctx.Err() == nil {
						t.Error(i, err)
					}
				}
			}()
		}
		for handled.Load() < streams-9 {
			<-time.After(time.Second)
		}
		if elapsed, alone := time.Since(began), streams*100*time.Millisecond; elapsed > alone/consumers*4 {
			t.Errorf("%d consumers took %v; a single consumer takes %v", consumers, elapsed, alone)
		}
	})
}

// TestPoisonEventCrashesConsumer checks that an event that crashes every consumer that takes it is parked, and that the
// other events in the same batches complete.
func TestPoisonEventCrashesConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, handled := &fakeResources{}, subscriptiontest.NewMemLog(), map[string]bool{}
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders"}`))
		m, _ := startWithSinks(t, d, log, nil)
		for i := range 30 {
			log.Add("orders", fmt.Sprint(i), "Paid", 1)
		}
		killed := 0
		for i := range 600 {
			ctx, end := context.WithCancel(t.Context())
			c := m.groups.NewConsumer(ctx, "mails_1", time.Minute)
			<-time.After(time.Second) // all events become available again
			got := c.Take(10)
			lost := slices.ContainsFunc(got, func(e *gestav1.Delivery) bool { return e.GetEvent().GetKey() == "7" })
			for _, e := range got {
				if lost {
					killed++
					break
				}
				if delay, err := m.groups.Settle(ctx, "mails_1", []consumer.Verdict{{Attempt: e.GetAttempt()}}); err != nil || len(delay) > 0 {
					t.Fatal(delay, err)
				}
				handled[e.GetEvent().GetKey()] = true
			}
			c.Leave(lost)
			end()
			if i%20 == 0 {
				log.Add("orders", "another", "Paid", 1)
			}
		}
		// It usually takes 10 crashes. One that overlaps the failures of an earlier batch is not attributed to the event.
		if s := singleLaneStatus(t, m); len(handled) != 30 || len(s.Held) != 1 || s.Held[0].Key != "7" || !s.Held[0].Parked() || killed > 12 {
			t.Errorf("%d streams completed, %d consumers crashed: %+v", len(handled), killed, s)
		}
	})
}

// TestParkInStrictOrder checks that a park verdict in strict order stops the lane, unless the error policy skips the
// event.
func TestParkInStrictOrder(t *testing.T) {
	for onError, want := range map[string]string{"wait": subscription.Stopped, "stop": subscription.Stopped, "skip": subscription.Running} {
		synctest.Test(t, func(t *testing.T) {
			d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad", Failure: &subscription.Failure{Fault: subscription.FaultPark, Reason: "no such customer"}}
			d.set(subscriptionResource("mails", 1, false, `{"topic":"orders","order":"strict","on_error":"`+onError+`","to":{"http":{"url":"http://mail.example"}}}`))
			m := startSubscriptions(t, d, log, sink)
			log.Add("orders", "bad", "Paid", 1)
			log.Add("orders", "good", "Paid", 1)
			<-time.After(time.Second)
			if s := singleLaneStatus(t, m); s.State != want || want == subscription.Stopped && !strings.Contains(sensitive.Reveal(s.Reason), "revision 1 of orders/bad failed permanently (no such customer)") {
				t.Errorf("%s: %+v", onError, s)
			}
			if err := m.Skip(t.Context(), "mails", subscription.HoldKey{Topic: "orders", Key: "bad"}, 1); err != nil && want == subscription.Stopped {
				t.Error(err)
			}
			if err := m.Wait(t.Context(), "mails", upTo(2)); err != nil || sink.Total() != 1 {
				t.Errorf("%s: %v, %d events", onError, err, sink.Total())
			}
		})
	}
}

// TestDeletedSubscriptionIsPruned checks that deleting a subscription frees its counters and its consumer group.
func TestDeletedSubscriptionIsPruned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &fakeResources{}
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders"}`))
		m := startSubscriptions(t, d, subscriptiontest.NewMemLog(), nil)
		for _, want := range []errs.Code{"", errs.NotFound} {
			<-time.After(time.Minute)
			synctest.Wait()
			_, err := m.groups.Extend(t.Context(), "mails_1", []string{"0-x-1"}, time.Minute)
			if errs.CodeOf(err) != want || (len(m.totals) == 0) != (want != "") {
				t.Errorf("%d totals and error %v, want code %q", len(m.totals), err, want)
			}
			d.set()
		}
	})
}

// TestConsumerDisconnect checks that a disconnected consumer's events are available again immediately, and that the
// disconnect is not a failure of the subscription.
func TestConsumerDisconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders"}`))
		m, _ := startWithSinks(t, d, log, nil)
		for i := range 20 {
			log.Add("orders", fmt.Sprint(i), "Paid", 1)
		}
		synctest.Wait()
		for range 2 {
			c := m.groups.NewConsumer(t.Context(), "mails_1", time.Minute)
			if taken := c.Take(20); len(taken) != 20 {
				t.Fatalf("took %d events", len(taken))
			}
			c.Leave(false)
			synctest.Wait()
		}
		<-time.After(time.Hour)
		if s := singleLaneStatus(t, m); s.State != subscription.Running || s.Reason != "no consumer is connected" {
			t.Errorf("%s: %s", s.State, s.Reason)
		}
	})
}

// TestOneConsumerCrash checks that the events of a crashed consumer are redelivered together, and that only a second
// crash isolates them. Neither crash counts against an event.
func TestOneConsumerCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders"}`))
		m, _ := startWithSinks(t, d, log, nil)
		for i := range 100 {
			log.Add("orders", fmt.Sprint(i), "Paid", 1)
		}
		for crashes, want := range []int{100, 100, 1} {
			synctest.Wait()
			c := m.groups.NewConsumer(t.Context(), "mails_1", time.Minute)
			if got, held := len(c.Take(100)), singleLaneStatus(t, m).Held; got != want || len(held) > 0 {
				t.Errorf("after %d crashes: took %d events, want %d; holds: %v", crashes, got, want, held)
			}
			c.Leave(true)
		}
	})
}
