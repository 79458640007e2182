package subscriptionadmin

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// connect makes the nodes peers of each other.
func connect(nodes ...*Server) {
	muxes := make([]peer.Mux, len(nodes))
	for i, s := range nodes {
		s.ServePeers(&muxes[i])
		s.callPeers = func(ctx context.Context, method string, body []byte) (results []peer.Result[peer.Raw]) {
			for other := range muxes {
				if other != i {
					response, err := muxes[other].Serve(ctx, method, body)
					results = append(results, peer.Result[peer.Raw]{Response: response, Err: err})
				}
			}
			return results
		}
	}
}

// TestResultIsTheSameOnEveryNode sends requests to a node that leads one of two shards, the other one, and none.
func TestResultIsTheSameOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1, 2}})
		subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
		var nodes [3]*Server
		var stepDown func()
		for i := range nodes {
			s, lead := newPlacementServer(t, store, topics)
			if nodes[i] = s; i > 0 {
				stepDown = lead(uint32(i))
			}
		}
		connect(nodes[:]...)
		ctx, lane := t.Context(), uint32(0)
		calls := map[string]func(*Server) (any, error){
			"skip a lane": func(s *Server) (any, error) {
				return s.SkipEvent(ctx, &gestav1.SkipEventRequest{Name: "mails", Lane: &lane})
			},
			"skip a stream": func(s *Server) (any, error) {
				return s.SkipEvent(ctx, &gestav1.SkipEventRequest{Name: "mails", Topic: "orders", Key: "a", Revision: 1})
			},
			"replay a stream": func(s *Server) (any, error) {
				return s.ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: "mails", Topic: "orders", Key: "a"})
			},
		}
		for _, want := range []errs.Code{errs.NotFound, errs.NoLeader} {
			for name, call := range calls {
				_, onLeader := call(nodes[1])
				for i, s := range nodes {
					if _, err := call(s); errs.CodeOf(err) != want || fmt.Sprint(err) != fmt.Sprint(onLeader) {
						t.Errorf("%s on node %d: %v; want %s: %v", name, i, err, want, onLeader)
					}
				}
			}
			stepDown()
		}
	})
}

// A node that loses a shard during a request does not answer for it, although the request succeeds on its other shard.
func TestLostShardIsNotCovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1, 2}})
		subscriptiontest.ApplySubscription(store, "mails", subscriptiontest.WebhookSpec)
		s, lead := newPlacementServer(t, store, topics)
		lead(1)
		stepDown := lead(2)
		serve := func(ctx context.Context, q *gestav1.PauseSubscriptionRequest) (*gestav1.PauseSubscriptionResponse, error) {
			stepDown()
			return s.pause(ctx, q)
		}
		_, err := broadcast(t.Context(), s, methodPause, &gestav1.PauseSubscriptionRequest{Name: "mails"}, serve)
		if errs.CodeOf(err) != errs.NoLeader {
			t.Errorf("got %v, want %s", err, errs.NoLeader)
		}
	})
}
