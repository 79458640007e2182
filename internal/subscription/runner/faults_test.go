package runner

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// batchLimitSink accepts batches up to a limit. It records the batch sizes and the number of concurrent requests.
type batchLimitSink struct {
	mu          sync.Mutex
	limit       int
	fault       subscription.Fault
	unreachable bool
	sizes       []int
	inFlight    int
	maxInFlight map[time.Time]int
}

func (n *batchLimitSink) Deliver(_ context.Context, events []subscription.Event) error {
	began := time.Now()
	n.mu.Lock()
	n.inFlight++
	if n.maxInFlight == nil {
		n.maxInFlight = map[time.Time]int{}
	}
	n.maxInFlight[began] = max(n.maxInFlight[began], n.inFlight)
	n.sizes = append(n.sizes, len(events))
	unreachable, large := n.unreachable, len(events) > n.limit
	n.mu.Unlock()
	<-time.After(100 * time.Millisecond)
	n.mu.Lock()
	n.inFlight--
	n.mu.Unlock()
	switch {
	case unreachable:
		return &subscription.Failure{Fault: subscription.FaultSink, Code: "503"}
	case large:
		return &subscription.Failure{Fault: n.fault, Code: "413"}
	}
	return nil
}

func (n *batchLimitSink) Close() {}

// TestOversizedBatches checks that an oversized batch is split down to single events, and that an event that is
// too large on its own is parked.
func TestOversizedBatches(t *testing.T) {
	for limit, parked := range map[int]int{3: 0, 1: 0, 0: 1} {
		synctest.Test(t, func(t *testing.T) {
			d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &batchLimitSink{limit: limit, fault: subscription.FaultSize}
			d.set(subscriptionResource("mails", 1, false, strings.Replace(subscriptiontest.WebhookSpec, `example"`, `example","batch":40`, 1)))
			log.Add("orders", "a", "Paid", 40)
			m := startSubscriptions(t, d, log, sink)
			<-time.After(10 * time.Minute)
			if s := singleLaneStatus(t, m); len(s.Held) != parked || parked == 0 && s.Lag() != 0 || parked > 0 && !s.Held[0].Parked() {
				t.Errorf("up to %d events: %+v", limit, s)
			}
			if limit > 0 && len(sink.sizes) > 60 || !slices.Equal(sink.sizes[:4], []int{40, 20, 10, 5}) {
				t.Errorf("up to %d events: sizes were %v", limit, sink.sizes)
			}
		})
	}
}

// TestSlowStartAfterOutage checks that a sink gets one request at a time after an outage, and that concurrency then
// increases.
func TestSlowStartAfterOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &batchLimitSink{limit: 1, unreachable: true}
		d.set(subscriptionResource("mails", 1, false, strings.Replace(subscriptiontest.WebhookSpec, "{", `{"concurrency":8,`, 1)))
		startSubscriptions(t, d, log, sink)
		for i := range 2000 {
			log.Add("orders", fmt.Sprint("k", i), "Paid", 1)
		}
		<-time.After(time.Hour)
		sink.mu.Lock()
		sink.unreachable, sink.maxInFlight = false, nil
		sink.mu.Unlock()
		<-time.After(time.Minute)
		synctest.Wait()
		var first time.Time
		for at := range sink.maxInFlight {
			first = subscription.Earliest(first, at)
		}
		for at, n := range sink.maxInFlight {
			if after := at.Sub(first); after < lane.WidenAfter && n > 1 || after < 2*lane.WidenAfter && n > 2 || n > 8 {
				t.Errorf("%d requests at a time after %v", n, after)
			}
		}
		if len(sink.maxInFlight) == 0 || slices.Max(widths(sink.maxInFlight)) != 8 {
			t.Error("concurrency never reached 8")
		}
	})
}

func widths(of map[time.Time]int) (all []int) {
	for _, n := range of {
		all = append(all, n)
	}
	return all
}

// TestSinkPanicIsIsolated checks that a sink's panic stops only its own subscription and appears in the status.
func TestSinkPanicIsIsolated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, well := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
		d.set(subscriptionResource("broken", 1, false, postgresSpec), subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: well}, "postgres": {TxSink: panickingTxSink{}}})
		log.Add("orders", "a", "Paid", 10)
		<-time.After(time.Minute)
		lanes, err := m.Lanes(t.Context(), "")
		if err != nil || len(lanes) != 2 || lanes[0].State != subscription.Stopped || !strings.Contains(lanes[0].Reason, "no such driver") {
			t.Errorf("%+v %v", lanes, err)
		}
		if well.Total() != 10 {
			t.Errorf("the healthy subscription got %d events", well.Total())
		}
	})
}

type panickingTxSink struct{ subscription.TxSink }

func (panickingTxSink) Load(context.Context, subscription.Lane) (subscription.Row, error) {
	panic("no such driver")
}
func (panickingTxSink) Close() {}

// TestOpenFailureIsIsolated checks that a subscription whose sink cannot be opened does not block others.
func TestOpenFailureIsIsolated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, well := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
		d.set(subscriptionResource("broken", 1, false, postgresSpec), subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := NewSubscriptions(Options{
			Resources: d.list, Logger: slog.New(slog.DiscardHandler), ShardState: func(uint32) (uint64, bool) { return 0, false },
			Factories: map[string]subscription.Factory{"http": func(*resource.Subscription) (subscription.OpenedSink, error) {
				return subscription.OpenedSink{Sink: well}, nil
			}},
		})
		go m.Lead(t.Context(), 1, log)
		log.Add("orders", "a", "Paid", 10)
		<-time.After(time.Minute)
		if lanes, _ := m.Lanes(t.Context(), "broken"); len(lanes) != 1 || lanes[0].State != subscription.Retrying || !strings.Contains(lanes[0].Reason, "postgres") || well.Total() != 10 {
			t.Errorf("%+v; the healthy subscription got %d events", lanes, well.Total())
		}
	})
}

// TestChangedWhileParked checks that a changed subscription keeps its parked streams, and that applying an identical
// definition restarts nothing.
func TestChangedWhileParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad", Failure: &subscription.Failure{Fault: subscription.FaultPark, Reason: "no such customer"}}
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := startSubscriptions(t, d, log, sink)
		log.Add("orders", "bad", "Paid", 2)
		<-time.After(time.Minute)
		before, _ := m.localLanes("mails", nil)[0].state()
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		synctest.Wait()
		if after, _ := m.localLanes("mails", nil)[0].state(); after != before {
			t.Error("an identical definition restarted the worker")
		}
		d.set(subscriptionResource("mails", 2, false, strings.Replace(subscriptiontest.WebhookSpec, "{", `{"concurrency":2,`, 1)))
		<-time.After(time.Minute)
		if s := singleLaneStatus(t, m); len(s.Held) != 1 || !s.Held[0].Parked() || s.Held[0].Revision != 1 || sensitive.Reveal(s.Held[0].Reason) != "no such customer" {
			t.Errorf("%+v", s)
		}
	})
}

// TestFaultStopHaltsUntilResume checks that a sink that responds with FaultStop is not called again until the subscription is resumed, and
// that delivery then continues from the checkpoint.
func TestFaultStopHaltsUntilResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "*", Failure: &subscription.Failure{Fault: subscription.FaultStop, Code: "410"}}
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := startSubscriptions(t, d, log, sink)
		log.Add("orders", "a", "Paid", 10)
		<-time.After(24 * time.Hour)
		if s := singleLaneStatus(t, m); s.State != subscription.Stopped || !strings.Contains(s.Reason, "410") || sink.AttemptCount() > 8 {
			t.Errorf("%d tries, %+v", sink.AttemptCount(), s)
		}
		sink.Accept()
		if err := m.Resume(t.Context(), "mails", nil); err != nil {
			t.Fatal(err)
		}
		if err := m.Wait(t.Context(), "mails", upTo(10)); err != nil || sink.Total() != 10 {
			t.Errorf("%v, %d events", err, sink.Total())
		}
	})
}

// TestEventTerminatesSession checks that an event that always terminates the database session blocks only its own stream, like
// a rejected one, and that retries back off.
func TestEventTerminatesSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, db := &fakeResources{}, subscriptiontest.NewMemLog(), &fatalTable{MemTable: subscriptiontest.MemTable{Counts: map[string]int{}}}
		d.set(subscriptionResource("mails", 1, false, postgresSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"postgres": {TxSink: db}})
		log.Add("orders", "bad", "Paid", 2)
		for range 10 {
			log.Add("orders", "good", "Paid", 1)
			<-time.After(20 * time.Second)
		}
		if s := singleLaneStatus(t, m); len(s.Held) != 1 || !s.Held[0].Parked() || db.Len() != 10 || db.tries.Load() > 60 {
			t.Errorf("%d events, %d tries, %+v", db.Len(), db.tries.Load(), s)
		}
	})
}

// fatalTable is a TxSink whose session ends on every event with the key "bad".
type fatalTable struct {
	subscriptiontest.MemTable
	tries atomic.Int64
}

func (f *fatalTable) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	<-time.After(time.Millisecond)
	f.tries.Add(1)
	for _, e := range events {
		if string(e.View.Key) == "bad" {
			return &subscription.UnknownOutcomeError{Reason: "the session has ended"}
		}
	}
	return f.MemTable.Commit(ctx, lane, known, next, events)
}

// TestLongHeldLock checks that a lane waits for another session's lock, reports it in the status and parks nothing.
func TestLongHeldLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, locked := &fakeResources{}, subscriptiontest.NewMemLog(), subscriptiontest.NewMemTable()
		attempts := 0
		locked.Reject = func(*subscription.Event) error {
			attempts++
			return &subscription.Failure{Fault: subscription.FaultTransient, Code: "55P03"}
		}
		d.set(subscriptionResource("mails", 1, false, postgresSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"postgres": {TxSink: locked}})
		log.Add("orders", "a", "Paid", 10)
		<-time.After(time.Hour)
		if s := singleLaneStatus(t, m); s.State != subscription.Retrying || !strings.Contains(s.Reason, "55P03") || len(s.Held) > 0 || attempts > 3700 {
			t.Errorf("%d tries, %+v", attempts, s)
		}
		locked.Mu.Lock()
		locked.Reject = nil
		locked.Mu.Unlock()
		<-time.After(time.Minute)
		if s := singleLaneStatus(t, m); s.State != subscription.Running || locked.Len() != 10 {
			t.Errorf("%d events, %+v", locked.Len(), s)
		}
	})
}

// TestParkedEventsAreBounded checks that individually parked events cannot grow the checkpoint without limit, and that
// other streams continue.

func TestParkedEventsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad", Failure: &subscription.Failure{Fault: subscription.FaultPark, Reason: "no such customer"}}
		d.set(subscriptionResource("mails", 1, false, strings.Replace(subscriptiontest.WebhookSpec, "{", `{"on_error":"park_event",`, 1)))
		before := subscription.Checkpoint{Holds: map[subscription.HoldKey]subscription.Hold{}}
		for i := range uint64(lane.MaxHolds - 10) {
			before.Holds[subscription.HoldKey{Topic: "orders", Key: "earlier", EventRevision: i + 1}] = subscription.Hold{Revision: i + 1}
		}
		k := checkpointsOf(log, subscription.Lane{Subscription: "mails_1"})
		if err := k.write(t.Context(), before); err != nil {
			t.Fatal(err)
		}
		m := startSubscriptions(t, d, log, sink)
		log.Add("orders", "bad", "Paid", 50)
		log.Add("orders", "good", "Paid", 10)
		<-time.After(time.Hour)
		s := singleLaneStatus(t, m)
		if len(s.Held) != lane.MaxHolds || s.State != subscription.Retrying || !strings.Contains(s.Reason, "which is the maximum") {
			t.Errorf("%d holds; state %s: %s", len(s.Held), s.State, s.Reason)
		}
		if sink.Count("good") != 10 {
			t.Errorf("%d events of the other stream were delivered", sink.Count("good"))
		}
	})
}

// TestParkedActionsAtTheLimit checks that the status reports the limit even between failures, with a remedy that applies
// to actions, and that other pairs continue.
func TestParkedActionsAtTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad", Failure: &subscription.Failure{Fault: subscription.FaultPark}}
		d.set(subscriptionResource("@actions.payment", 1, false, subscriptiontest.WebhookSpec))
		before := subscription.Checkpoint{Holds: map[subscription.HoldKey]subscription.Hold{}}
		for i := range lane.MaxHolds {
			before.Holds[subscription.HoldKey{Topic: "orders", Key: fmt.Sprint(i)}] = subscription.Hold{Revision: 1}
		}
		k := checkpointsOf(log, subscription.Lane{Subscription: "@actions.payment_1"})
		if err := k.write(t.Context(), before); err != nil {
			t.Fatal(err)
		}
		m := startSubscriptions(t, d, log, sink)
		for _, key := range []string{"good", "bad", "later"} {
			log.Add("orders", key, "Paid", 1)
			<-time.After(time.Minute)
			if s := singleLaneStatus(t, m); s.State != subscription.Retrying || !strings.Contains(s.Reason, "replay or abandon") {
				t.Errorf("after %s, the state is %s: %s", key, s.State, s.Reason)
			}
		}
		if sink.Count("good") != 1 || sink.Count("later") != 1 {
			t.Error("other pairs were not delivered")
		}
	})
}
