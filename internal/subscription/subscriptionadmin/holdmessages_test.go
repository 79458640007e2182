package subscriptionadmin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestHoldMessages checks that every node reports the sink's message about a parked event as a sensitive detail, and
// only while the event exists.
func TestHoldMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "*", Failure: &subscription.Failure{Fault: subscription.FaultPark, Code: "422", Message: "no customer Ada"}}
		leader := inLanes(t, log, sink, `,"on_error":"park_event"`)
		follower := NewServer(runner.NewSubscriptions(webhookOptions(leader.store, log, sink)), leader.store, func(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
			var mux peer.Mux
			leader.ServePeers(&mux)
			resp, err := mux.Serve(ctx, method, body)
			return []peer.Result[peer.Raw]{{Response: resp, Err: err}}
		})
		log.Add("orders", keyIn(1), "Paid", 2)
		<-time.After(time.Minute)
		synctest.Wait() // the search for erased events is due now, and would release the hold of the event that is removed below
		reason := func(s *Server, mayRead bool) string {
			lane := s.lane(t, 1)
			if len(lane.GetHeld()) != 2 {
				t.Fatal(lane)
			}
			return sensitive.Resolve(lane.GetHeld()[0].GetReason(), func(sensitive.Subject) bool { return mayRead })
		}
		for _, s := range []*Server{leader, follower} {
			if shown, hidden := reason(s, true), reason(s, false); shown != "code 422: no customer Ada" || hidden != "code 422" {
				t.Errorf("a reader sees %q, and others see %q", shown, hidden)
			}
		}
		log.Remove(1)
		if shown := reason(leader, true); shown != reason(leader, false) {
			t.Errorf("the event has been erased, but the reason is %q", shown)
		}
	})
}
