package subscriptionadmin

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestWaitOnFollower checks that a wait that times out reports the leader's reason, although its response takes time.
func TestWaitOnFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		leader := inLanes(t, log, &subscriptiontest.RejectingSink{RejectKey: "*"}, "")
		log.Add("orders", "a", "Paid", 1)
		callLeader := func(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
			var mux peer.Mux
			leader.ServePeers(&mux)
			resp, err := mux.Serve(ctx, method, body)
			if <-time.After(7 * time.Millisecond); ctx.Err() != nil {
				err = errs.New(errs.UnknownOutcome, "the node did not answer")
			}
			return []peer.Result[peer.Raw]{{Response: resp, Err: err}}
		}
		options := webhookOptions(leader.store, log, nil)
		options.Topics = func() (map[uint32]ordered.Set, <-chan struct{}) {
			return subscriptiontest.ByShard(map[string][]uint32{"orders": {1}}), nil
		}
		follower := NewServer(runner.NewSubscriptions(options), leader.store, callLeader)
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		_, err := follower.WaitForSubscription(ctx, &gestav1.WaitForSubscriptionRequest{Name: "Mails"})
		if errs.CodeOf(err) != errs.Unavailable || !strings.Contains(err.Error(), "has not caught up") {
			t.Error(err)
		}
	})
}

func TestRestartTimesWithFailingPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := inLanes(t, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}, "")
		for _, code := range []errs.Code{errs.Unavailable, errs.Unsupported} {
			failing := func(context.Context, string, []byte) []peer.Result[peer.Raw] {
				return []peer.Result[peer.Raw]{{Err: errs.New(code, "failed")}}
			}
			if _, complete := NewServer(s.local, s.store, failing).RestartTimes(t.Context()); complete {
				t.Errorf("%s: the times are complete, want them incomplete", code)
			}
		}
	})
}
