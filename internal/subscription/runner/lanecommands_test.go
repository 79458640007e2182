package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// fakeResources is a mutable list of resources.
type fakeResources struct {
	mu      sync.Mutex
	all     []resource.Resource
	changed chan struct{}
}

func (d *fakeResources) list(string) ([]resource.Resource, uint64, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]resource.Resource(nil), d.all...), 1, d.changed
}

func (d *fakeResources) set(all ...resource.Resource) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all = all; d.changed != nil {
		close(d.changed)
	}
	d.changed = make(chan struct{})
}

func subscriptionResource(name string, change uint64, paused bool, spec string) resource.Resource {
	return resource.Resource{Kind: "subscription", Name: name, ID: name + "_1", Paused: paused,
		Versions: []resource.Version{{Change: change, Spec: json.RawMessage(spec)}}}
}

// startSubscriptions runs subscriptions on an in-memory log.
func startSubscriptions(t *testing.T, d *fakeResources, log *subscriptiontest.MemLog, sink subscription.Sink) *Subscriptions {
	return startSubscriptionsWith(t, d, log, subscription.OpenedSink{Sink: sink})
}

func startSubscriptionsWith(t *testing.T, d *fakeResources, log *subscriptiontest.MemLog, to subscription.OpenedSink) *Subscriptions {
	open := func(*resource.Subscription) (subscription.OpenedSink, error) { return to, nil }
	m := NewSubscriptions(Options{
		Resources: d.list, Logger: slog.New(slog.DiscardHandler),
		Factories: map[string]subscription.Factory{"http": open, "postgres": open},
		ShardState: func(uint32) (uint64, bool) {
			_, end, _ := log.Head(context.Background(), nil, nil)
			return end.Offset, false
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); m.Lead(ctx, 1, log) }()
	t.Cleanup(func() { cancel(); <-done })
	return m
}

func upTo(offset uint64) position.List { return position.List{{Shard: 1, Offset: offset}} }

// TestPoisonEventParksStream follows a rejected event: its stream is parked while others continue, Wait reports it, and
// after a fix a replay delivers the whole stream in order.
func TestPoisonEventParksStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad"}
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := startSubscriptions(t, d, log, sink)
		log.Add("orders", "bad", "Paid", 3)
		log.Add("orders", "good", "Paid", 3)
		for range 10 {
			<-time.After(20 * time.Second)
			synctest.Wait()
			log.Add("orders", "good", "Paid", 1)
		}
		synctest.Wait() // until the last event is delivered
		if err := m.Wait(t.Context(), "mails", upTo(5)); errs.CodeOf(err) != errs.Rejected {
			t.Fatal(err)
		}
		lanes, err := m.Lanes(t.Context(), "mails")
		if err != nil || len(lanes[0].Held) != 1 || lanes[0].Lag() != 0 || sink.Count("good") != 13 {
			t.Fatalf("%+v %v, good %d", lanes, err, sink.Count("good"))
		}
		sink.Accept()
		if err := m.Replay(t.Context(), "mails", subscription.HoldKey{}); err != nil {
			t.Fatal(err)
		}
		if err := m.Wait(t.Context(), "mails", upTo(16)); err != nil || sink.Count("bad") != 3 {
			t.Fatalf("%v, bad %d", err, sink.Count("bad"))
		}
	})
}

// TestUnattributedFailureIsNotParked checks that nothing is parked while no other stream can attribute the failure, and that the status
// names the event so that it can be skipped.
func TestUnattributedFailureIsNotParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad"}
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := startSubscriptions(t, d, log, sink)
		log.Add("orders", "bad", "Paid", 2)
		<-time.After(time.Hour)
		synctest.Wait()
		lanes, _ := m.Lanes(t.Context(), "mails")
		if s := lanes[0]; len(s.Held) != 1 || s.Held[0].Parked() || !strings.Contains(s.Reason, "revision 1 of orders/bad") {
			t.Fatalf("%+v", s)
		}
		log.Add("orders", "good", "Paid", 1)
		<-time.After(15 * time.Second)
		synctest.Wait()
		if lanes, _ = m.Lanes(t.Context(), "mails"); !lanes[0].Held[0].Parked() {
			t.Fatalf("another stream succeeded, but nothing is parked: %+v", lanes[0])
		}
		at := subscription.HoldKey{Topic: "orders", Key: "bad"}
		if err := m.Skip(t.Context(), "mails", at, 2); errs.CodeOf(err) != errs.Conflict {
			t.Fatalf("revision 2 does not fail, and was skipped: %v", err)
		}
		sink.Accept()
		if err := m.Skip(t.Context(), "mails", at, 1); err != nil {
			t.Fatal(err)
		}
		if err := m.Wait(t.Context(), "mails", upTo(3)); err != nil || sink.Count("bad") != 1 {
			t.Fatalf("%v, bad %d", err, sink.Count("bad"))
		}
	})
}

// TestSinkOutage checks that hours of sink outage or authentication failures park nothing.
func TestSinkOutage(t *testing.T) {
	for _, f := range []*subscription.Failure{{Fault: subscription.FaultSink, Code: "401"}, {Code: "500"}} {
		synctest.Test(t, func(t *testing.T) {
			d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "*", Failure: f}
			d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
			m := startSubscriptions(t, d, log, sink)
			for i := range 40 {
				log.Add("orders", fmt.Sprint(i%5), "Paid", 1)
			}
			<-time.After(3 * time.Hour)
			synctest.Wait()
			if lanes, _ := m.Lanes(t.Context(), "mails"); lanes[0].Counts.Parked != 0 || lanes[0].State != subscription.Retrying {
				t.Fatalf("%+v", lanes[0])
			}
			if attempts := sink.AttemptCount(); attempts > 3*3600/20 {
				t.Errorf("%d attempts in three hours", attempts)
			}
			sink.Accept()
			if err := m.Wait(t.Context(), "mails", upTo(40)); err != nil || sink.Total() != 40 {
				t.Fatalf("%v %d", err, sink.Total())
			}
		})
	}
}

// TestPauseAndReapply checks that a pause stops delivery, and that a reapplied subscription resumes from its
// checkpoint.
func TestPauseAndReapply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		startSubscriptions(t, d, log, sink)
		log.Add("orders", "a", "Paid", 10)
		synctest.Wait()
		d.set(subscriptionResource("mails", 1, true, subscriptiontest.WebhookSpec))
		synctest.Wait()
		log.Add("orders", "a", "Paid", 10)
		<-time.After(time.Hour)
		synctest.Wait()
		if sink.Total() != 10 {
			t.Fatalf("%d events were delivered", sink.Total())
		}
		d.set(subscriptionResource("mails", 2, false, subscriptiontest.WebhookSpec))
		synctest.Wait()
		if sink.Total() != 20 {
			t.Fatalf("%d events were delivered", sink.Total())
		}
	})
}

// TestRetryAfterInStrictOrder checks that a sink's RetryAfter is honored in strict order too.
func TestRetryAfterInStrictOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "*", Failure: &subscription.Failure{Fault: subscription.FaultEvent, RetryAfter: time.Hour}}
		d.set(subscriptionResource("mails", 1, false, strings.Replace(subscriptiontest.WebhookSpec, "{", `{"order":"strict",`, 1)))
		startSubscriptions(t, d, log, sink)
		log.Add("orders", "a", "Paid", 1)
		<-time.After(90 * time.Minute)
		if n := sink.AttemptCount(); n != 2 {
			t.Errorf("%d attempts in 90 minutes", n)
		}
	})
}
