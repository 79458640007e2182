package runner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// requestLog is a webhook that records each request as a list of keys, with a dot after the end of a commit.
type requestLog struct {
	mu                 sync.Mutex
	reject             func(request string) error
	accepted, rejected []string
}

func (s *requestLog) Close() {}

func (s *requestLog) Deliver(_ context.Context, events []subscription.Event) error {
	var request strings.Builder
	for _, e := range events {
		if request.Write(e.View.Key); e.EndsCommit {
			request.WriteByte('.')
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.reject(request.String())
	if err != nil {
		s.rejected = append(s.rejected, request.String())
	} else {
		s.accepted = append(s.accepted, request.String())
	}
	return err
}

func (s *requestLog) requests() (accepted, rejected []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.accepted), slices.Clone(s.rejected)
}

// commitKeys writes one commit with an event for each letter, which is the key of its stream.
func commitKeys(t *testing.T, log *subscriptiontest.MemLog, keys string) {
	var c event.Commit
	for _, key := range keys {
		e := &event.Event{ID: fmt.Sprint(rand.Uint64()), Type: "Paid", Data: []byte(`{}`)}
		c.With(event.NewSystem("orders", string(key), event.Expect{}, e, nil))
	}
	if _, err := log.Append(t.Context(), &c); err != nil {
		t.Fatal(err)
	}
}

func perCommit(onError string) string {
	return `{"topic":"orders","order":"strict","on_error":"` + onError + `","to":{"http":{"url":"http://mail.example","per_commit":true}}}`
}

// No kind of failure splits, merges, reorders or loses a commit.
func TestPerCommitSurvivesFailures(t *testing.T) {
	failures := []subscription.Failure{{}, {Lost: true}, {Fault: subscription.FaultSize}, {Fault: subscription.FaultEvent}, {Fault: subscription.FaultSink}, {Fault: subscription.FaultTransient}}
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			random, d, log := rand.New(rand.NewPCG(seed, 1)), &fakeResources{}, subscriptiontest.NewMemLog()
			var want []string
			for range 40 {
				keys := "abcde"[random.IntN(3) : 3+random.IntN(3)]
				commitKeys(t, log, keys)
				want = append(want, keys+".")
			}
			sink := &requestLog{reject: func(string) error {
				if n := random.IntN(3 * len(failures)); n < len(failures) {
					f := failures[n]
					return &f
				}
				return nil
			}}
			d.set(subscriptionResource("mails", 1, false, perCommit("wait")))
			startSubscriptions(t, d, log, sink)
			<-time.After(20 * time.Minute)
			accepted, rejected := sink.requests()
			if !slices.Equal(accepted, want) || slices.ContainsFunc(rejected, func(r string) bool { return !slices.Contains(want, r) }) {
				t.Errorf("seed %d: accepted %v and rejected %v, want %v", seed, accepted, rejected, want)
			}
		})
	}
}

func TestPerCommitSkipsWholeCommit(t *testing.T) {
	for name, c := range map[string]struct {
		onError string
		skip    func(*Subscriptions) error
	}{
		"by policy": {"skip", func(*Subscriptions) error { return nil }},
		"failing":   {"wait", func(m *Subscriptions) error { return m.SkipFailing(context.Background(), "mails", 0) }},
		"by event": {"wait", func(m *Subscriptions) error {
			return m.Skip(context.Background(), "mails", subscription.HoldKey{Topic: "orders", Key: "c"}, 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, log := &fakeResources{}, subscriptiontest.NewMemLog()
				for _, keys := range []string{"ab", "cxd", "ef"} {
					commitKeys(t, log, keys)
				}
				sink := &requestLog{reject: func(request string) error {
					if strings.Contains(request, "x") {
						return &subscription.Failure{Fault: subscription.FaultEvent}
					}
					return nil
				}}
				d.set(subscriptionResource("mails", 1, false, perCommit(c.onError)))
				m := startSubscriptions(t, d, log, sink)
				<-time.After(5*time.Minute + time.Millisecond)
				if err := c.skip(m); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Minute)
				if accepted, _ := sink.requests(); !slices.Equal(accepted, []string{"ab.", "ef."}) {
					t.Errorf("accepted %v", accepted)
				}
			})
		})
	}
}

// A parked commit is one dead letter. It is replayed whole, and stays parked if that fails.
func TestPerCommitParksWholeCommit(t *testing.T) {
	for _, fault := range []subscription.Fault{subscription.FaultPark, subscription.FaultEvent, subscription.FaultSink} {
		synctest.Test(t, func(t *testing.T) {
			d, log := &fakeResources{}, subscriptiontest.NewMemLog()
			for _, keys := range []string{"ab", "cxd", "ef"} {
				commitKeys(t, log, keys)
			}
			var repaired atomic.Bool
			sink := &requestLog{reject: func(request string) error {
				if strings.Contains(request, "x") && !repaired.Load() {
					return &subscription.Failure{Fault: fault}
				}
				return nil
			}}
			d.set(subscriptionResource("mails", 1, false, perCommit("park_event")))
			m := startSubscriptions(t, d, log, sink)
			<-time.After(5*time.Minute + time.Millisecond)
			if err := m.ParkFailing(t.Context(), "mails", 0); (err == nil) != (fault == subscription.FaultSink) {
				t.Fatalf("fault %d: ParkFailing returned %v", fault, err)
			}
			for _, want := range []int{1, 0} {
				repaired.Store(want == 0)
				if err := m.Replay(t.Context(), "mails", subscription.HoldKey{Topic: "orders", Key: "d"}); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Minute)
				lanes, err := m.Lanes(t.Context(), "mails")
				if err != nil || len(lanes[0].Held) != want || want == 1 && !lanes[0].Held[0].Parked() {
					t.Fatalf("fault %d: lanes %+v, error %v; want %d dead letters", fault, lanes, err, want)
				}
			}
			accepted, rejected := sink.requests()
			if got := strings.ReplaceAll(strings.Join(accepted, " "), ".", ""); got != "ab ef cxd" {
				t.Errorf("fault %d: accepted %s", fault, got)
			}
			if slices.ContainsFunc(rejected, func(r string) bool { return !strings.HasPrefix(r, "cxd") }) {
				t.Errorf("fault %d: rejected %v", fault, rejected)
			}
		})
	}
}

// Without strict order, each stream shows where its part of a commit ends, also when it is replayed after a failure.
func TestCommitEndsPerStream(t *testing.T) {
	for _, failures := range []int{0, 2} {
		synctest.Test(t, func(t *testing.T) {
			d, log := &fakeResources{}, subscriptiontest.NewMemLog()
			for _, keys := range []string{"aab", "a", "bbaaa"} {
				commitKeys(t, log, keys)
			}
			sink := &requestLog{reject: func(request string) error {
				if request[0] == 'a' && failures > 0 {
					failures--
					return &subscription.Failure{Fault: subscription.FaultEvent}
				}
				return nil
			}}
			d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
			startSubscriptions(t, d, log, sink)
			<-time.After(5 * time.Minute)
			accepted, _ := sink.requests()
			slices.SortStableFunc(accepted, func(a, b string) int { return int(a[0]) - int(b[0]) })
			if got, want := strings.Join(accepted, ""), "aa.a.aaa.b.bb."; got != want {
				t.Errorf("accepted %s, want %s", got, want)
			}
		})
	}
}
