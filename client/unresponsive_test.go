package client

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeCluster reports the leader of shard 1, or none if leader is empty.
type fakeCluster struct {
	gestav1.UnimplementedClusterServer
	leader string
}

func (s fakeCluster) Status(context.Context, *gestav1.ClusterStatusRequest) (*gestav1.ClusterStatusResponse, error) {
	return &gestav1.ClusterStatusResponse{Groups: []*gestav1.ClusterGroup{{Shard: 0, Leader: "n2"}, {Shard: 1, Leader: s.leader}}}, nil
}

// The client leaves a node that is waiting for a leader only if a leader is known. Otherwise it waits for the node to
// confirm that nothing was written.
func TestNoFailoverWhileLeaderless(t *testing.T) {
	for _, c := range []struct {
		name, here, there string
		want              Code
	}{
		{"no node knows a leader", "", "", CodeNoLeader},
		{"the node is cut off from the leader", "", "n2", ""},
		{"the node knows a leader and does not answer", "n2", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				withLeader := func(leader string) func(*grpc.Server) {
					return func(s *grpc.Server) { gestav1.RegisterClusterServer(s, fakeCluster{leader: leader}) }
				}
				waits, other := newFakeWith(t, withLeader(c.here)), newFakeWith(t, withLeader(c.there))
				waits.script = func(_ int, call *gestav1.AppendCall) action {
					<-time.After(call.GetTimeout().AsDuration() + replyLatency)
					return action{reject: "no_leader"}
				}
				client := newClient(t, Options{Timeout: 2*appendRPC.silence + time.Second}, waits, other)
				_, err := client.Append(t.Context(), Append{Topic: "t", Events: oneEvent("a")})
				if CodeOf(err) != c.want || err != nil && !errors.Is(err, context.DeadlineExceeded) {
					t.Error(err)
				}
				if left := len(other.receivedIDs()) > 0; left != (c.want == "") {
					t.Errorf("left: %v", left)
				}
			})
		})
	}
}

// handlerlessEntities reports a missing handler, after waiting for one as long as a node does.
type handlerlessEntities struct {
	gestav1.UnimplementedEntitiesServer
}

func (handlerlessEntities) ExecuteStream(s grpc.BidiStreamingServer[gestav1.ExecuteStreamRequest, gestav1.ExecuteStreamResponse]) error {
	const wait = 5*time.Second + 250*time.Millisecond // includes the node's tick and the round trip
	for {
		in, err := s.Recv()
		if err != nil {
			return nil
		}
		call := in.GetCalls()[0]
		<-time.After(min(wait, call.GetTimeout().AsDuration()))
		failure := &gestav1.Error{Code: "unavailable", Message: "no handler is attached"}
		reply := &gestav1.ExecuteReply{CallId: call.GetCallId(), Outcome: &gestav1.ExecuteReply_Error{Error: failure}}
		if err := s.Send(&gestav1.ExecuteStreamResponse{Replies: []*gestav1.ExecuteReply{reply}}); err != nil {
			return err
		}
	}
}

// The client does not leave a node that is waiting for a handler, which would make the outcome unknown.
func TestNoFailoverWhileWaitingForHandler(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		register := func(s *grpc.Server) {
			gestav1.RegisterClusterServer(s, fakeCluster{leader: "n2"})
			gestav1.RegisterEntitiesServer(s, handlerlessEntities{})
		}
		// The timeout allows a second attempt, by which time the client has connected to the other node.
		c := newClient(t, Options{Timeout: 14 * time.Second}, newFakeWith(t, register), newFakeWith(t, register))
		if _, err := c.Execute(t.Context(), Command{Kind: "account", Key: "a", Name: "Open"}); CodeOf(err) != CodeUnavailable {
			t.Errorf("got %v, want unavailable", err)
		}
	})
}
