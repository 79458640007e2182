package subscriptionadmin

import (
	"context"
	"encoding/json"
	"log/slog"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// webhookOptions returns the options of a node whose webhooks deliver to sink.
func webhookOptions(store runner.Store, log runner.Log, sink subscription.Sink) runner.Options {
	open := func(*resource.Subscription) (subscription.OpenedSink, error) {
		return subscription.OpenedSink{Sink: sink}, nil
	}
	return runner.Options{
		Resources: store.Resources, Logger: slog.New(slog.DiscardHandler), Factories: map[string]subscription.Factory{"http": open},
		ShardState: func(uint32) (uint64, bool) {
			_, end, _ := log.Head(context.Background(), nil, nil)
			return end.Offset, false
		},
	}
}

// inLanes serves a subscription with strict order and four lanes. more holds additional JSON fields.
func inLanes(t *testing.T, log runner.Log, sink subscription.Sink, more string) *Server {
	store := subscriptiontest.NewMemStore()
	spec := `{"topic":"orders","lanes":4,"order":"strict","from":"start","to":{"http":{"url":"http://mail.example"}}` + more + "}"
	item := resource.Item{Kind: "subscription", Name: "Mails", Spec: json.RawMessage(spec)}
	if _, _, err := store.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{item}}); err != nil {
		t.Fatal(err)
	}
	m := runner.NewSubscriptions(webhookOptions(store, log, sink))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); m.Lead(ctx, 1, log) }()
	t.Cleanup(func() { cancel(); <-done })
	return NewServer(m, store, func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil })
}

func (s *Server) lane(t *testing.T, number uint32) *gestav1.SubscriptionLane {
	t.Helper()
	list, err := s.ListSubscriptions(t.Context(), &gestav1.ListSubscriptionsRequest{Name: "Mails", Lane: &number})
	if err != nil || len(list.GetLanes()) != 1 || list.GetLanes()[0].GetLane() != number {
		t.Fatalf("%v %v", list, err)
	}
	return list.GetLanes()[0]
}

// keyIn returns a key that maps to the given lane out of four.
func keyIn(lane int) string {
	for i := 0; ; i++ {
		if key := "k" + strconv.Itoa(i); subscription.LaneOf([]byte(key), 4) == lane {
			return key
		}
	}
}

// TestErrorPoliciesInStrictOrder checks each error policy in strict order. Only the failing event's lane is affected, and a parked
// event is listed and can be replayed.
func TestErrorPoliciesInStrictOrder(t *testing.T) {
	for policy, want := range map[string]struct {
		state          string
		tries, good    int
		held, replayed int
	}{
		`,"on_error":"park_event","retry":{"attempts":1,"every":"5s"}`: {state: subscription.Running, tries: 1, good: 2, held: 1, replayed: 1},
		`,"on_error":"park_event","retry":{"attempts":6,"every":"5s"}`: {state: subscription.Running, tries: 6, good: 2, held: 1, replayed: 1},
		`,"on_error":"skip","retry":{"attempts":6,"every":"5s"}`:       {state: subscription.Running, tries: 6, good: 2},
		`,"on_error":"stop","retry":{"attempts":1,"every":"5s"}`:       {state: subscription.Stopped, tries: 1},
		`,"on_error":"stop","retry":{"attempts":6,"every":"5s"}`:       {state: subscription.Stopped, tries: 6},
		`,"retry":{"attempts":6,"every":"5s"}`:                         {state: subscription.Retrying, tries: 13},
	} {
		t.Run(policy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				bad, next, other := keyIn(1), keyIn(1)+"0", keyIn(2)
				for subscription.LaneOf([]byte(next), 4) != 1 {
					next += "0"
				}
				log, sink := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: bad}
				s := inLanes(t, log, sink, policy)
				log.Add("orders", bad, "Paid", 1)
				log.Add("orders", next, "Paid", 2)
				log.Add("orders", other, "Paid", 3)
				<-time.After(62 * time.Second)
				lane := s.lane(t, 1)
				if lane.GetState() != want.state || len(lane.GetHeld()) != want.held || sink.Count(next) != want.good || sink.Count(other) != 3 {
					t.Errorf("%v; %d and %d were delivered", lane, sink.Count(next), sink.Count(other))
				}
				if attempts := sink.AttemptCount() - sink.Total(); attempts != want.tries {
					t.Errorf("%d attempts", attempts)
				}
				sink.Accept()
				if _, err := s.ReplaySubscription(t.Context(), &gestav1.ReplaySubscriptionRequest{Name: "Mails"}); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Second)
				if want.held > 0 && (sink.Count(bad) != want.replayed || len(s.lane(t, 1).GetHeld()) > 0) {
					t.Errorf("the replay delivered %d; %v", sink.Count(bad), s.lane(t, 1))
				}
			})
		})
	}
}

// TestFailedReplayInStrictOrder checks that an event whose replay fails is parked again and blocks nothing.
func TestFailedReplayInStrictOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: keyIn(1)}
		s := inLanes(t, log, sink, `,"on_error":"park_event","retry":{"attempts":1,"every":"5s"}`)
		log.Add("orders", keyIn(1), "Paid", 1)
		<-time.After(time.Second)
		for range 2 {
			if _, err := s.ReplaySubscription(t.Context(), &gestav1.ReplaySubscriptionRequest{Name: "Mails"}); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
		}
		if l := s.lane(t, 1); sink.AttemptCount() != 3 || l.GetState() != subscription.Running || len(l.GetHeld()) != 1 || !l.GetHeld()[0].GetParked() {
			t.Errorf("%d tries, %v", sink.AttemptCount(), l)
		}
	})
}

// TestOneLane pauses, resumes, restarts and skips in one lane while the others continue.
func TestOneLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
		s := inLanes(t, log, sink, "")
		one, other, number := keyIn(1), keyIn(2), uint32(1)
		pause := func(paused bool) {
			t.Helper()
			q := &gestav1.PauseSubscriptionRequest{Name: "Mails", Lane: &number, Paused: paused}
			if _, err := s.PauseSubscription(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		pause(true)
		log.Add("orders", one, "Paid", 1)
		log.Add("orders", other, "Paid", 1)
		<-time.After(time.Second)
		if sink.Count(one) != 0 || sink.Count(other) != 1 || s.lane(t, 1).GetState() != subscription.Paused || s.lane(t, 2).GetState() != subscription.Running {
			t.Fatalf("%v %v, %d %d", s.lane(t, 1), s.lane(t, 2), sink.Count(one), sink.Count(other))
		}
		pause(false)
		<-time.After(time.Second)
		if sink.Count(one) != 1 {
			t.Fatal(s.lane(t, 1))
		}
		if _, err := s.RestartSubscription(t.Context(), &gestav1.RestartSubscriptionRequest{Name: "Mails", Lane: &number, From: "start"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		if sink.Count(one) != 2 || sink.Count(other) != 1 {
			t.Errorf("after a restart of one lane: %d %d", sink.Count(one), sink.Count(other))
		}
		number = 4
		if _, err := s.SkipEvent(t.Context(), &gestav1.SkipEventRequest{Name: "Mails", Lane: &number}); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("lane 4 of four: %v", err)
		}
	})
}

// TestSkipFailing checks that a skip affects only the failing event, even during a retry.
func TestSkipFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: keyIn(1)}
		s := inLanes(t, log, sink, "")
		skip := func(lane uint32) errs.Code {
			_, err := s.SkipEvent(t.Context(), &gestav1.SkipEventRequest{Name: "Mails", Lane: &lane})
			return errs.CodeOf(err)
		}
		log.Add("orders", keyIn(1), "Paid", 2)
		log.Add("orders", keyIn(2), "Paid", 1)
		<-time.After(3 * time.Second)
		if code := skip(2); code != errs.NotFound {
			t.Errorf("a skip without a failing event returned %s", code)
		}
		if code := skip(1); code != "" {
			t.Fatal(code)
		}
		sink.Accept()
		<-time.After(time.Minute)
		if sink.Count(keyIn(1)) != 1 || s.lane(t, 1).GetSkipped() != 1 {
			t.Errorf("%d were delivered; %v", sink.Count(keyIn(1)), s.lane(t, 1))
		}
	})
}

// hangingSink blocks on a stream's first event until the delivery is canceled.
type hangingSink struct {
	subscriptiontest.RejectingSink
	hung chan struct{}
}

func (h *hangingSink) Deliver(ctx context.Context, events []subscription.Event) error {
	if events[0].View.Revision == 1 {
		<-ctx.Done()
		close(h.hung)
		return ctx.Err()
	}
	return h.RejectingSink.Deliver(ctx, events)
}

// TestSkipUnresponsive checks that an event can be skipped while the sink is not responding to it.
func TestSkipUnresponsive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink, lane := subscriptiontest.NewMemLog(), &hangingSink{hung: make(chan struct{})}, uint32(1)
		s := inLanes(t, log, sink, "")
		log.Add("orders", keyIn(1), "Paid", 2)
		<-time.After(time.Minute)
		if _, err := s.SkipEvent(t.Context(), &gestav1.SkipEventRequest{Name: "Mails", Lane: &lane}); err != nil {
			t.Fatal(err)
		}
		<-sink.hung
		<-time.After(time.Second)
		if sink.Count(keyIn(1)) != 1 {
			t.Error(s.lane(t, 1))
		}
	})
}

// TestPolicySuspended checks that a suspended error policy does not apply until the subscription is resumed with it.
func TestPolicySuspended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink, no, yes := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "*"}, false, true
		s := inLanes(t, log, sink, `,"on_error":"stop","retry":{"attempts":1,"every":"5s"}`)
		for _, q := range []*gestav1.PauseSubscriptionRequest{{Paused: true, WithPolicy: &no}, {}} {
			q.Name = "Mails"
			if _, err := s.PauseSubscription(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		log.Add("orders", keyIn(1), "Paid", 1)
		<-time.After(time.Minute)
		if l := s.lane(t, 1); l.GetState() != subscription.Retrying || !l.GetPolicyHeld() || sink.AttemptCount() < 5 {
			t.Fatal(l)
		}
		if _, err := s.PauseSubscription(t.Context(), &gestav1.PauseSubscriptionRequest{Name: "Mails", WithPolicy: &yes}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if l := s.lane(t, 1); l.GetState() != subscription.Stopped || l.GetPolicyHeld() {
			t.Error(l)
		}
	})
}

// TestDisabled checks that a disabled subscription delivers nothing and cannot be resumed.
func TestDisabled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
		s := inLanes(t, log, sink, `,"disabled":true`)
		log.Add("orders", keyIn(1), "Paid", 1)
		<-time.After(time.Second)
		_, err := s.PauseSubscription(t.Context(), &gestav1.PauseSubscriptionRequest{Name: "Mails"})
		if l := s.lane(t, 1); errs.CodeOf(err) != errs.Conflict || sink.AttemptCount() != 0 || l.GetState() != subscription.Paused {
			t.Errorf("%v %v", l, err)
		}
	})
}

// watchedLog counts the calls to a log.
type watchedLog struct {
	*subscriptiontest.MemLog
	calls atomic.Int64
}

func (l *watchedLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	l.calls.Add(1)
	r, err := l.MemLog.Read(ctx, spec)
	return &watchedReader{r, l}, err
}

func (l *watchedLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	l.calls.Add(1)
	return l.MemLog.Append(ctx, c)
}

type watchedReader struct {
	event.Reader
	log *watchedLog
}

func (r *watchedReader) Next(ctx context.Context) (event.Batch, error) {
	r.log.calls.Add(1)
	return r.Reader.Next(ctx)
}

// TestIdleLanesPerformNoIO checks that lanes without events neither read nor write.
func TestIdleLanesPerformNoIO(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := &watchedLog{MemLog: subscriptiontest.NewMemLog()}, &subscriptiontest.RejectingSink{}
		inLanes(t, log, sink, "")
		log.Add("orders", keyIn(1), "Paid", 3)
		<-time.After(time.Minute)
		before := log.calls.Load()
		if <-time.After(24 * time.Hour); sink.Total() != 3 || log.calls.Load() != before {
			t.Errorf("%d events arrived, and a day without any took %d calls", sink.Total(), log.calls.Load()-before)
		}
	})
}
