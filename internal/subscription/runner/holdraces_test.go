package runner

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// These tests change a hold or delete its stream while one of its events is in flight.

// manualGroup is a consumer group whose only consumer is the test.
type manualGroup struct {
	t      *testing.T
	log    *subscriptiontest.MemLog
	group  testGroup
	worker *worker
}

func withManualGroup(t *testing.T, policy lane.ErrorPolicy, test func(g *manualGroup)) {
	synctest.Test(t, func(t *testing.T) {
		set := testSettings
		set.BatchEvents, set.Mode, set.OnError, set.Attempts, set.MinRetryDuration, set.RetryInterval = 1, lane.Consumers, policy, 1, 0, 100*time.Millisecond
		log, group := subscriptiontest.NewMemLog(), newTestGroup(t)
		w, stop := startWithSettings(t, group.source(log), set, log)
		defer stop()
		test(&manualGroup{t, log, group, w})
	})
}

// take leases the next event, which must be want ("key/revision").
func (g *manualGroup) take(want string) *gestav1.Delivery {
	g.t.Helper()
	synctest.Wait()
	taken := g.group.take(1, time.Hour)
	if len(taken) == 0 {
		g.t.Fatalf("no event is available, want %s", want)
	}
	if v := taken[0].GetEvent(); fmt.Sprintf("%s/%d", v.GetKey(), v.GetRevision()) != want {
		g.t.Fatalf("received %s/%d, want %s", v.GetKey(), v.GetRevision(), want)
	}
	return taken[0]
}

func (g *manualGroup) respond(a *gestav1.Delivery, f *subscription.Failure) {
	g.group.respond(a, f)
	synctest.Wait()
}

// wantIdle checks that nothing more is delivered, and that the given number of holds remain.
func (g *manualGroup) wantIdle(validFor int) {
	g.t.Helper()
	<-time.After(time.Minute)
	if left, held := g.group.take(9, time.Hour), g.worker.status(g.t.Context(), 0).Held; len(left) > 0 || len(held) != validFor {
		g.t.Errorf("%d events are available, and the holds are %+v; want none and %d holds", len(left), held, validFor)
	}
}

func TestSkipCancelsRetry(t *testing.T) {
	rejected := &subscription.Failure{Message: "rejected"}
	for name, skip := range map[string]func(*lane.Core) error{
		"by revision": func(c *lane.Core) error {
			return c.Skip(time.Now(), subscription.HoldKey{Topic: "orders", Key: "a"}, 1)
		},
		"by lane": func(c *lane.Core) error { return c.SkipFailing(time.Now()) },
	} {
		for _, leased := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, leased %v", name, leased), func(t *testing.T) {
				withManualGroup(t, lane.ParkStream, func(g *manualGroup) {
					g.log.Add("orders", "a", "Paid", 2)
					g.respond(g.take("a/1"), rejected)
					<-time.After(time.Minute)
					var retry *gestav1.Delivery
					if leased {
						retry = g.take("a/1")
					}
					if err := g.worker.execute(g.t.Context(), skip); err != nil {
						g.t.Fatal(err)
					}
					if leased {
						g.respond(retry, rejected)
					}
					<-time.After(time.Minute)
					g.respond(g.take("a/2"), nil)
					g.wantIdle(0)
				})
			})
		}
	}
}

// A stream keeps its hold until it has caught up, but its next event has not failed.
func TestSkipIgnoresStreamThatIsCatchingUp(t *testing.T) {
	withManualGroup(t, lane.ParkStream, func(g *manualGroup) {
		g.log.Add("orders", "a", "Paid", 2)
		g.respond(g.take("a/1"), &subscription.Failure{Message: "rejected"})
		for i, want := range []errs.Code{"", errs.NotFound} {
			err := g.worker.execute(g.t.Context(), func(c *lane.Core) error { return c.SkipFailing(time.Now()) })
			if errs.CodeOf(err) != want {
				g.t.Fatalf("skip %d returned %v, want code %q", i+1, err, want)
			}
			<-time.After(time.Minute)
		}
		g.respond(g.take("a/2"), nil)
		g.wantIdle(0)
	})
}

// A failure can be attributed to an event after its next retry has been offered. The error policy must wait for that
// retry, which may succeed.
func TestErrorPolicyWaitsForRetry(t *testing.T) {
	for _, policy := range []lane.ErrorPolicy{lane.ParkStream, lane.ParkEvent, lane.SkipEvent} {
		t.Run(fmt.Sprint("policy ", policy), func(t *testing.T) {
			withManualGroup(t, policy, func(g *manualGroup) {
				g.log.Add("orders", "good", "Paid", 1)
				g.respond(g.take("good/1"), nil)
				g.log.Add("orders", "bad", "Paid", 1)
				g.respond(g.take("bad/1"), &subscription.Failure{Message: "rejected"})
				g.log.Add("orders", "good", "Paid", 1)
				witness := g.take("good/2")
				<-time.After(lane.AttributionTimeout / 2)
				g.respond(witness, nil)
				g.respond(g.take("bad/1"), nil)
				g.wantIdle(0)
			})
		})
	}
}

func TestParkedAfterDeletion(t *testing.T) {
	for _, policy := range []lane.ErrorPolicy{lane.ParkStream, lane.ParkEvent} {
		for _, fault := range []subscription.Fault{subscription.FaultPark, subscription.FaultEvent} {
			t.Run(fmt.Sprintf("policy %s, fault %d", policy, fault), func(t *testing.T) {
				withManualGroup(t, policy, func(g *manualGroup) {
					g.log.Add("orders", "a", "Paid", 1)
					inFlight := g.take("a/1")
					g.log.Remove(1)
					if _, err := g.log.Append(g.t.Context(), event.NewErasureTombstone("orders", "a", "gone", event.Expect{}, time.Now())); err != nil {
						g.t.Fatal(err)
					}
					synctest.Wait()
					g.respond(inFlight, &subscription.Failure{Fault: fault, Message: "rejected"})
					<-time.After(time.Minute)
					g.respond(g.take("a/2"), nil)
					g.wantIdle(0)
				})
			})
		}
	}
}
