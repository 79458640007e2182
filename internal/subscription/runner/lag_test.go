package runner

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestLagExcludesOtherTopics checks the lag of a retrying and of a stopped lane.
func TestLagExcludesOtherTopics(t *testing.T) {
	for state, fault := range map[string]subscription.Fault{subscription.Retrying: subscription.FaultSink, subscription.Stopped: subscription.FaultStop} {
		synctest.Test(t, func(t *testing.T) {
			d, log := &fakeResources{}, subscriptiontest.NewMemLog()
			d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
			m := startSubscriptions(t, d, log, &subscriptiontest.RejectingSink{RejectKey: "*", Failure: &subscription.Failure{Fault: fault}})
			for want := range uint64(4) {
				log.Add("orders", "a", "Paid", 1)
				log.Add("clicks", "a", "Clicked", 50)
				<-time.After(time.Minute)
				if s := singleLaneStatus(t, m); s.State != state || s.Lag() != want+1 {
					t.Errorf("lag is %d, want %d: %+v", s.Lag(), want+1, s)
				}
			}
		})
	}
}

// TestRetryAfterIsShown checks that the status shows the end of a delay that the sink has requested.
func TestRetryAfterIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := startSubscriptions(t, d, log, &subscriptiontest.RejectingSink{RejectKey: "*", Failure: &subscription.Failure{Fault: subscription.FaultSink, Code: "429", RetryAfter: 30 * time.Minute}})
		log.Add("orders", "a", "Paid", 1)
		<-time.After(10 * time.Minute)
		if s := singleLaneStatus(t, m); !strings.Contains(s.Reason, "2000-01-01T00:30:00Z (in 20m0s)") {
			t.Error(s.Reason)
		}
	})
}
