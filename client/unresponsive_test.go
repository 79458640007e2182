package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// teller says who leads shard 1; empty: nobody.
type teller struct {
	gestav1.UnimplementedClusterServer
	leader string
}

func (s teller) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	return &gestav1.ClusterStatusResponse{Groups: []*gestav1.ClusterGroup{{Shard: 0, Leader: "n2"}, {Shard: 1, Leader: s.leader}}}, nil
}

// A node that waits for a leader is left only when another node knows one. Otherwise its word counts: nothing was written.
func TestANodeIsNotLeftForWantOfALeader(t *testing.T) {
	for _, c := range []struct {
		name, here, there string
		want              Code
	}{
		{"nobody knows a leader", "", "", CodeNoLeader},
		{"the node is cut off from the leader", "", "n2", ""},
		{"the node knows a leader and does not answer", "n2", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			advice := func(leader string) func(*grpc.Server) {
				return func(s *grpc.Server) { gestav1.RegisterClusterServer(s, teller{leader: leader}) }
			}
			waits, other := newFakeWith(t, advice(c.here)), newFakeWith(t, advice(c.there))
			waits.script = func(_ int, call *gestav1.AppendCall) action {
				<-time.After(call.GetTimeout().AsDuration())
				return action{refuse: "no_leader"}
			}
			client := newClient(t, Options{Timeout: 2*appendRPC.silence + time.Second}, waits, other)
			_, err := client.Append(t.Context(), Append{Topic: "t", Events: one("a")})
			if CodeOf(err) != c.want || err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
			if left := len(other.arrivals()) > 0; left != (c.want == "") {
				t.Errorf("left: %v", left)
			}
		})
	}
}
