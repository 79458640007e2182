package subscription

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/test/testkit"
)

// simConsumers simulates the consumers of both workers. They disconnect while holding events, and respond late or after
// their leases expire.
type simConsumers struct {
	*simulation
	attempts map[*simWorker]*attempts
}

func (c *simConsumers) deliver(s *simWorker, d *Delivery) {
	a := c.attempts[s]
	if a == nil {
		n := newAttempts(fmt.Sprintf("%d-%d-", s.number, len(c.attempts)))
		a = &n
		c.attempts[s] = a
	}
	a.offer(&attempt{event: &d.Events[0], ended: func(err error) { s.core.Delivered(c.now, d.ID, err) }})
	var take func()
	take = func() {
		a.expireLeases(c.now)
		for _, t := range a.take(string(rune('x'+c.r.IntN(3))), 1+c.r.IntN(3), c.now.Add(30*time.Second)) {
			s.ops = append(s.ops, func() { c.finish(a, t) })
		}
		if len(a.due) > 0 { // the remaining events go to another consumer, or later
			s.ops = append(s.ops, take)
		}
	}
	s.ops = append(s.ops, take)
}

func (c *simConsumers) finish(a *attempts, t *attempt) {
	switch {
	case c.chance(10):
		a.leave(t.consumer, c.r.IntN(2) == 0)
		c.late = append(c.late, func() {
			if c.effect(t.event); a.settle(t.name, nil) {
				c.t.Fatalf("step %d: a verdict on %s counted after its consumer was lost", c.steps, t.name)
			}
		})
	case c.poison[t.event.View.Offset]:
		a.settle(t.name, &Failure{Message: "the handler failed"})
	default:
		c.effect(t.event)
		a.settle(t.name, nil)
	}
}

// TestRestartReclaimsEvents checks that a rewind reclaims a consumer's event, so that it is never in flight twice.
func TestRestartReclaimsEvents(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, group := newMemLog(), newTestGroup(t)
		log.append("orders", "a", "Paid", 1)
		w, stop := start(t, group.source(log), log)
		defer stop()
		synctest.Wait()
		before := group.take(5, time.Minute)
		err := w.execute(t.Context(), func(c *Core) error { c.Restart(time.Now(), position.Position{}); return nil })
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

// TestSimulationConsumers checks that no event is lost, that a stream's next event starts only after the previous one
// is complete, and that late verdicts have no effect.
func TestSimulationConsumers(t *testing.T) {
	for n := uint64(1); n <= uint64(seeds()); n++ {
		w := newSimulation(t, cmp.Or(*seed, n), false)
		w.set.Batch, w.set.Strict, w.set.OnError, w.restarted = 1, false, ParkStream, true
		w.consumers = (&simConsumers{w, map[*simWorker]*attempts{}}).deliver
		for range cmp.Or(w.r.IntN(600), 1) {
			w.step()
		}
		w.settle()
		if *seed != 0 {
			break
		}
	}
}

// TestManyConsumers checks that a group keeps all its consumers busy even if some streams always fail.
func TestManyConsumers(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		const consumers, streams = 50, 2000
		d, log, handled := &fakeResources{}, newMemLog(), atomic.Int64{}
		d.set(hook("mails", 1, false, `{"topic":"orders"}`))
		m, _ := observe(t, d, log, nil)
		for i := range streams {
			log.append("orders", fmt.Sprint(i), "Paid", 1)
		}
		id, began := "mails_1", time.Now()
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		for i := range consumers {
			go func() {
				c := m.groups.newConsumer(ctx, id, time.Minute)
				for ctx.Err() == nil {
					got := c.take(1)
					if len(got) == 0 {
						select {
						case <-c.available:
						case <-ctx.Done():
						}
						continue
					}
					v := verdict{Attempt: got[0].GetAttempt()}
					if k := got[0].GetEvent().GetKey(); len(k) == 3 && k[1:] == "00" {
						v.Failure = &Failure{Message: "the handler failed"}
					} else {
						handled.Add(1)
					}
					<-time.After(100 * time.Millisecond)
					if _, err := m.groups.settle(ctx, id, []verdict{v}); err != nil && ctx.Err() == nil {
						t.Error(i, err)
					}
				}
			}()
		}
		for handled.Load() < streams-9 {
			<-time.After(time.Second)
		}
		if took, alone := time.Since(began), streams*100*time.Millisecond; took > alone/consumers*4 {
			t.Errorf("%d consumers took %v; a single consumer takes %v", consumers, took, alone)
		}
	})
}

// TestEventThatCrashesConsumer checks that an event that crashes every consumer that takes it is parked, and that the
// other events in the same batches complete.
func TestEventThatCrashesConsumer(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log, handled := &fakeResources{}, newMemLog(), map[string]bool{}
		d.set(hook("mails", 1, false, `{"topic":"orders"}`))
		m, _ := observe(t, d, log, nil)
		for i := range 30 {
			log.append("orders", fmt.Sprint(i), "Paid", 1)
		}
		killed := 0
		for i := range 600 {
			ctx, end := context.WithCancel(t.Context())
			c := m.groups.newConsumer(ctx, "mails_1", time.Minute)
			<-time.After(time.Second) // all events become available again
			got := c.take(10)
			lost := slices.ContainsFunc(got, func(e *gestav1.Delivery) bool { return e.GetEvent().GetKey() == "7" })
			for _, e := range got {
				if lost {
					killed++
					break
				}
				if late, err := m.groups.settle(ctx, "mails_1", []verdict{{Attempt: e.GetAttempt()}}); err != nil || len(late) > 0 {
					t.Fatal(late, err)
				}
				handled[e.GetEvent().GetKey()] = true
			}
			c.leave(lost)
			end()
			if i%20 == 0 {
				log.append("orders", "another", "Paid", 1)
			}
		}
		if s := one(t, m); len(handled) != 30 || len(s.Held) != 1 || s.Held[0].Key != "7" || !s.Held[0].Parked() || killed > 10 {
			t.Errorf("%d streams completed, %d consumers crashed: %+v", len(handled), killed, s)
		}
	})
}

// TestParkInStrictOrder checks that a park verdict in strict order stops the lane, unless the error policy skips the
// event.
func TestParkInStrictOrder(t *testing.T) {
	for onError, want := range map[string]string{"wait": Stopped, "stop": Stopped, "skip": Running} {
		testkit.Bubble(t, func(t *testing.T) {
			d, log, sink := &fakeResources{}, newMemLog(), &pickySink{refuses: "bad", with: &Failure{Fault: FaultPark, Reason: "no such customer"}}
			d.set(hook("mails", 1, false, `{"topic":"orders","order":"strict","on_error":"`+onError+`","to":{"http":{"url":"http://mail.example"}}}`))
			m := lead(t, d, log, sink)
			log.append("orders", "bad", "Paid", 1)
			log.append("orders", "good", "Paid", 1)
			<-time.After(time.Second)
			if s := one(t, m); s.State != want || want == Stopped && !strings.Contains(sensitive.Reveal(s.Reason), "revision 1 of orders/bad failed permanently (no such customer)") {
				t.Errorf("%s: %+v", onError, s)
			}
			if err := m.Skip(t.Context(), "mails", HoldKey{Topic: "orders", Key: "bad"}, 1); err != nil && want == Stopped {
				t.Error(err)
			}
			if err := m.Wait(t.Context(), "mails", upTo(2)); err != nil || sink.total() != 1 {
				t.Errorf("%s: %v, %d events", onError, err, sink.total())
			}
		})
	}
}

// TestDeletedGroupIsDropped checks that the hub of a deleted subscription is dropped, and that a late request does not
// recreate it.
func TestDeletedGroupIsDropped(t *testing.T) {
	g := newGroups(nil)
	g.setDeclared(map[string]bool{"mails_1": true})
	if _, err := g.extend(t.Context(), "mails_1", []string{"0-x-1"}, time.Minute); err != nil || len(g.hubs) != 1 {
		t.Fatalf("%d hubs, error %v", len(g.hubs), err)
	}
	g.setDeclared(nil)
	if _, err := g.extend(t.Context(), "mails_1", []string{"0-x-1"}, time.Minute); errs.CodeOf(err) != errs.NotFound || len(g.hubs) != 0 {
		t.Errorf("%d hubs are left, error %v", len(g.hubs), err)
	}
}

// TestDeletedSubscriptionIsPruned checks that deleting a subscription frees its counters and its consumer group.
func TestDeletedSubscriptionIsPruned(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d := &fakeResources{}
		d.set(hook("mails", 1, false, `{"topic":"orders"}`))
		m := lead(t, d, newMemLog(), nil)
		for _, want := range []errs.Code{"", errs.NotFound} {
			<-time.After(time.Minute)
			synctest.Wait()
			_, err := m.groups.extend(t.Context(), "mails_1", []string{"0-x-1"}, time.Minute)
			if errs.CodeOf(err) != want || (len(m.totals) == 0) != (want != "") {
				t.Errorf("%d totals and error %v, want code %q", len(m.totals), err, want)
			}
			d.set()
		}
	})
}

// TestDeletedWithConsumers checks that deleting a subscription notifies its consumers.
func TestDeletedWithConsumers(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store, topics := newMemStore(), &fakeTopics{}
		topics.set(map[string][]uint32{"orders": {1}})
		s, lead := placed(t, store, topics)
		declare(store, "mails", `{"topic":"orders"}`)
		lead(1)
		frames := &memFrames{ctx: t.Context(), asks: make(chan *gestav1.ConsumeRequest, 1)}
		frames.asks <- &gestav1.ConsumeRequest{Name: "mails", Max: proto.Uint32(1)}
		ended := make(chan error)
		go func() { ended <- s.ServeConsumer(frames) }()
		synctest.Wait()
		if err := store.Withdraw(t.Context(), "subscription", "mails", nil); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; errs.CodeOf(err) != errs.NotFound {
			t.Errorf("the consumer got %v", err)
		}
	})
}

// memFrames is an in-memory consumer stream.
type memFrames struct {
	ctx  context.Context
	asks chan *gestav1.ConsumeRequest
}

func (f *memFrames) Context() context.Context            { return f.ctx }
func (f *memFrames) Send(*gestav1.ConsumeResponse) error { return nil }
func (f *memFrames) Draining() <-chan struct{}           { return nil }

func (f *memFrames) Recv() (*gestav1.ConsumeRequest, error) {
	select {
	case q := <-f.asks:
		return q, nil
	case <-f.ctx.Done():
		return nil, io.EOF
	}
}

// TestIsolation checks that a suspect event goes to an idle consumer, even if all are busy at first, and that the other
// consumers continue.
func TestIsolation(t *testing.T) {
	a, until := newAttempts("0-x-"), time.Now()
	offer := func(offsets ...uint64) {
		for _, o := range offsets {
			e := Event{}
			e.View.Offset = o
			a.offer(&attempt{event: &e, ended: func(error) {}})
		}
	}
	took := func(consumer string, want ...uint64) (all []*attempt) {
		t.Helper()
		due := a.isDue(consumer)
		all = a.take(consumer, 10, until)
		var got []uint64
		for _, one := range all {
			got = append(got, one.event.View.Offset)
		}
		if !slices.Equal(got, want) || due != (len(want) > 0) {
			t.Fatalf("%s took %v, want %v; it was due: %v", consumer, got, want, due)
		}
		return all
	}
	offer(1, 2)
	took("crashed", 1, 2)
	a.leave("crashed", true)
	offer(1, 2)
	took("lost", 1, 2) // the first loss isolates nothing
	offer(3)
	busy := took("busy", 3)
	offer(4)
	other := took("other", 4)
	a.leave("lost", true)
	offer(1, 2, 5)
	took("busy")     // must drain its events first
	took("other", 5) // other consumers continue
	a.settle(busy[0].name, nil)
	first := took("busy", 1)
	offer(6)
	took("busy")
	a.settle(first[0].name, nil)
	took("busy", 2)
	took("other", 6)
	a.settle(other[0].name, nil)
	a.leave("busy", true)
	offer(2, 7)
	took("new", 2)
	a.leave("new", false)
	offer(2)
	took("newer", 2)
}

// TestFramesOfConsumers checks that a response stays within frameBytes, and that a larger event is sent on its own.

func TestFramesOfConsumers(t *testing.T) {
	a := newAttempts("0-x-")
	for i, size := range []int{frameBytes / 2, frameBytes / 4, frameBytes / 2, 3 * frameBytes, 10} {
		e := Event{Recorded: make([]byte, size)}
		e.View.Offset = uint64(i + 1)
		a.offer(&attempt{event: &e, ended: func(error) {}})
	}
	var got []int
	for len(a.due) > 0 {
		got = append(got, len(a.take("c", 10, time.Now())))
	}
	if fmt.Sprint(got) != "[2 1 1 1]" {
		t.Errorf("frames of %v events", got)
	}
}

// TestConsumerThatLeaves checks that a disconnected consumer's events are available again immediately, and that the
// disconnect is not a failure of the subscription.
func TestConsumerThatLeaves(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, newMemLog()
		d.set(hook("mails", 1, false, `{"topic":"orders"}`))
		m, _ := observe(t, d, log, nil)
		for i := range 20 {
			log.append("orders", fmt.Sprint(i), "Paid", 1)
		}
		synctest.Wait()
		for range 2 {
			c := m.groups.newConsumer(t.Context(), "mails_1", time.Minute)
			if taken := c.take(20); len(taken) != 20 {
				t.Fatalf("took %d events", len(taken))
			}
			c.leave(false)
			synctest.Wait()
		}
		<-time.After(time.Hour)
		if s := one(t, m); s.State != Running || s.Reason != "no consumer is connected" {
			t.Errorf("%s: %s", s.State, s.Reason)
		}
	})
}

// TestShortLeaseWithLongLease checks that a short lease expires on time while another consumer holds a long one.
func TestShortLeaseWithLongLease(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		h := &hub{attempts: newAttempts("0-x-")}
		for range 2 {
			h.put(t.Context(), &attempt{event: &Event{}, ended: func(error) {}})
		}
		h.lease("long", 1, time.Hour)
		<-time.After(time.Second)
		var lost error
		h.due[0].ended = func(err error) { lost = err }
		h.lease("short", 1, streamLease)
		<-time.After(streamLease + 2*expiryInterval)
		synctest.Wait()
		if lost == nil {
			t.Error("the expired lease was not reclaimed")
		}
		h.disconnect("long", false)
	})
}

// TestOneConsumerCrash checks that the events of a crashed consumer are redelivered together, and that only a second
// crash isolates them. Neither crash counts against an event.
func TestOneConsumerCrash(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, newMemLog()
		d.set(hook("mails", 1, false, `{"topic":"orders"}`))
		m, _ := observe(t, d, log, nil)
		for i := range 100 {
			log.append("orders", fmt.Sprint(i), "Paid", 1)
		}
		for crashes, want := range []int{100, 100, 1} {
			synctest.Wait()
			c := m.groups.newConsumer(t.Context(), "mails_1", time.Minute)
			if got, held := len(c.take(100)), one(t, m).Held; got != want || len(held) > 0 {
				t.Errorf("after %d crashes: took %d events, want %d; holds: %v", crashes, got, want, held)
			}
			c.leave(true)
		}
	})
}
